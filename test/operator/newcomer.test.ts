// Tests when the operator calls a member that has started before it was added.

import assert from "node:assert/strict";
import { test } from "node:test";
import { memberLabels, peerUrl, podName } from "../../src/operator/cluster/objects/index.ts";
import type { ObserveContext } from "../../src/operator/cluster/observe/index.ts";
import { observeIncarnation } from "../../src/operator/cluster/observe/members.ts";
import type { Pod } from "../../src/operator/types/index.ts";
import * as records from "./backup/records.ts";
import { ManualClock } from "./runtime/manual-clock.ts";

const first = "demo-a";
const second = "demo-b";
const third = "demo-c";
const names = [first, second, third];

interface Scene {
  /** The members that have an id in status. */
  readonly recorded: readonly string[];
  /** The member list. Undefined without a quorum. */
  readonly listed: readonly string[] | undefined;
  /** The members whose calls time out. */
  readonly silent?: readonly string[];
}

/** Observes three running pods, of which the third is joining. A member's id and endpoint are its name. */
async function observed({ recorded, listed, silent = [] }: Scene) {
  const members = names.map((name) => ({
    name,
    leader: false,
    learner: false,
    healthy: false,
    ...(recorded.includes(name) ? { id: name } : {}),
  }));
  const cluster = records.cluster({ joining: third, members });
  const pods = names.map((name): Pod => {
    const labels = { ...memberLabels(cluster, name), "quoin.dev/component": "member" };
    return { apiVersion: "v1", kind: "Pod", metadata: { name: podName(name), labels } };
  });
  const status = (name: string) =>
    silent.includes(name)
      ? Promise.reject(new Error("timeout"))
      : Promise.resolve({ clusterId: "c1", memberId: name, leader: first, learner: false });
  const peers = listed?.map((name) => ({ id: name, name, peerUrls: [peerUrl(cluster, name)] }));
  const memberList = () =>
    peers ? Promise.resolve({ clusterId: "c1", members: peers }) : Promise.reject(new Error("no"));
  const context = {
    etcd: { status, memberList },
    clock: new ManualClock(),
    signal: new AbortController().signal,
  } as unknown as ObserveContext;
  const endpoints = new Map(names.map((name) => [name, name]));
  const objects = { pods, sets: [], volumes: [], jobs: [] };
  const found = await observeIncarnation(cluster, objects, endpoints, context);
  const outcomes = found.members.map((m) => (m.probe ? "answer" : (m.probeError ?? "no call")));
  return { outcomes, hasQuorum: found.live !== undefined };
}

test("no reconcile waits for a member that the list lacks", async () => {
  const two = [first, second];
  const { outcomes } = await observed({ recorded: two, listed: two, silent: [third] });
  assert.deepEqual(outcomes, ["answer", "answer", "no call"]);
});

test("the first reconcile after the addition has the member's answer or its error", async () => {
  const scene = { recorded: [first, second], listed: names };
  assert.deepEqual((await observed(scene)).outcomes, ["answer", "answer", "answer"]);
  assert.equal((await observed({ ...scene, silent: [third] })).outcomes[2], "timeout");
});

test("without a list the member is asked, because it may have been added", async () => {
  const { outcomes } = await observed({ recorded: [first, second], listed: undefined });
  assert.equal(outcomes[2], "answer");
});

test("a joining member that was listed before can give the list", async () => {
  assert.deepEqual(await observed({ recorded: names, listed: names, silent: [first, second] }), {
    outcomes: ["timeout", "timeout", "answer"],
    hasQuorum: true,
  });
});
