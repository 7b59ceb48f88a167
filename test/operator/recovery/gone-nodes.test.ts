// Tests when the Node of a local volume counts as gone, and since when.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { V1NodeSelectorTerm } from "@kubernetes/client-node";
import { GoneNodes } from "../../../src/operator/cluster/observe/index.ts";
import { KubeError, type Resource } from "../../../src/operator/runtime/index.ts";
import type { ListOptions } from "../../../src/operator/runtime/kube-api.ts";
import { ManualClock } from "../runtime/manual-clock.ts";
import { localVolume, pendingMember } from "./local-volumes.ts";

const hostname = "kubernetes.io/hostname";
const among = (key: string, ...values: string[]) => ({ key, operator: "In", values });
const onHost = { matchExpressions: [among(hostname, "h")] };

class Kubernetes {
  readonly clock = new ManualClock();
  readonly #goneNodes = new GoneNodes();
  volume = localVolume([onHost]);
  /** The selector that finds a Node. */
  node: string | undefined;
  readonly errors: { get?: number; list?: number } = {};
  requests = 0;

  async get<T>(): Promise<T> {
    this.#answer("get");
    return this.volume as T;
  }

  async list<T>(_: Resource, { labelSelector, fieldSelector }: ListOptions = {}) {
    this.#answer("list");
    const items = (labelSelector ?? fieldSelector) === this.node ? [{} as T] : [];
    return { resourceVersion: "1", items };
  }

  #answer(verb: "get" | "list"): void {
    this.requests += 1;
    const status = this.errors[verb];
    if (status !== undefined) throw new KubeError(status, "", "no answer");
  }

  /** For how many minutes the Node has been gone, a minute later. */
  async minutesGone(member = pendingMember()): Promise<number | undefined> {
    this.clock.advance(60_000);
    const c = { api: this, clock: this.clock, signal: new AbortController().signal };
    const [observed] = await this.#goneNodes.observe([member], c);
    return observed?.goneNode && observed.goneNode.ms / 60_000;
  }
}

test("only an affinity for exactly one host can show that a Node is gone", async () => {
  const zone = among("topology.kubernetes.io/zone", "x");
  const cases: [V1NodeSelectorTerm[], boolean][] = [
    [[onHost], true],
    [[{ matchExpressions: [zone, among(hostname, "h")] }], true],
    [[{ matchFields: [among("metadata.name", "h")] }], true],
    [[], false],
    [[{ matchExpressions: [zone] }], false],
    [[{ matchExpressions: [among(hostname, "h", "i")] }], false],
    [[{ matchExpressions: [{ ...among(hostname, "h"), operator: "NotIn" }] }], false],
    [[onHost, { matchExpressions: [zone] }], false],
  ];
  for (const [terms, isGone] of cases) {
    const kubernetes = new Kubernetes();
    kubernetes.volume = localVolume(terms);
    assert.equal(await kubernetes.minutesGone(), isGone ? 0 : undefined, JSON.stringify(terms));
  }
});

test("an affinity by name finds its Node, and another claim's volume proves nothing", async () => {
  const kubernetes = new Kubernetes();
  kubernetes.volume = localVolume([{ matchFields: [among("metadata.name", "h")] }]);
  kubernetes.node = "metadata.name=h";
  assert.equal(await kubernetes.minutesGone(), undefined);
  kubernetes.volume = localVolume([onHost], { uid: "other" });
  assert.equal(await kubernetes.minutesGone(), undefined);
});

test("a driver's topology key counts only if its value is known to be a Node's name", async () => {
  const cases: [string, boolean][] = [
    ["topology.topolvm.io/node", true],
    ["topology.topolvm.cybozu.com/node", true],
    ["openebs.io/nodename", true],
    ["openebs.io/nodeid", false],
    ["topology.example.com/node", false],
  ];
  for (const [key, isGone] of cases) {
    const kubernetes = new Kubernetes();
    kubernetes.volume = localVolume([{ matchExpressions: [among(key, "h")] }]);
    assert.equal(await kubernetes.minutesGone(), isGone ? 0 : undefined, key);
    kubernetes.node = `${key}=h`;
    assert.equal(await kubernetes.minutesGone(), undefined, key);
    // The Node is back, and its driver has not registered yet.
    kubernetes.node = "metadata.name=h";
    assert.equal(await kubernetes.minutesGone(), undefined, key);
  }
});

test("the absence counts from the first read, and anew after a Node or the member was back", async () => {
  const kubernetes = new Kubernetes();
  for (let i = 0; i < 2; i++) {
    kubernetes.node = `${hostname}=h`;
    assert.equal(await kubernetes.minutesGone(), undefined);
    kubernetes.node = undefined;
    assert.equal(await kubernetes.minutesGone(), 0);
    assert.equal(await kubernetes.minutesGone(), 1);
  }
  assert.equal(await kubernetes.minutesGone(pendingMember("next")), 0);
});

test("after an error no Node is gone, whatever the last read showed", async () => {
  for (const verb of ["get", "list"] as const) {
    for (const status of [0, 404, 429, 500]) {
      const kubernetes = new Kubernetes();
      assert.equal(await kubernetes.minutesGone(), 0);
      kubernetes.errors[verb] = status;
      assert.equal(await kubernetes.minutesGone(), undefined);
      delete kubernetes.errors[verb];
      assert.equal(await kubernetes.minutesGone(), 2);
    }
  }
});

test("after a refusal nothing is asked for five minutes, and then a new right takes effect", async () => {
  for (const verb of ["get", "list"] as const) {
    const kubernetes = new Kubernetes();
    assert.equal(await kubernetes.minutesGone(), 0);
    kubernetes.errors[verb] = 403;
    assert.equal(await kubernetes.minutesGone(), undefined);
    delete kubernetes.errors[verb];
    const { requests } = kubernetes;
    for (let minute = 1; minute < 5; minute++)
      assert.equal(await kubernetes.minutesGone(), undefined);
    assert.equal(kubernetes.requests, requests);
    assert.equal(await kubernetes.minutesGone(), 6);
  }
});

test("a member that does not wait for a node costs no request", async () => {
  const kubernetes = new Kubernetes();
  const { pod: _, ...member } = pendingMember();
  assert.equal(await kubernetes.minutesGone(member), undefined);
  assert.equal(kubernetes.requests, 0);
});
