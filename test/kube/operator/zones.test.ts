// Tests reading nodes from a real API server, with and without the right to.

import assert from "node:assert/strict";
import { test } from "node:test";
import { operatorToken, scopedToken } from "../../../rigs/kube/api-server.ts";
import { api, server, skip } from "../../../rigs/kube/environment.ts";
import { createClock } from "../../../src/io/index.ts";
import { labelZone } from "../../../src/operator/cluster/objects/index.ts";
import { GoneNodes, NodeReader } from "../../../src/operator/cluster/observe/index.ts";
import { resource } from "../../../src/operator/runtime/resource.ts";
import { localVolume, pendingMember } from "../../operator/recovery/local-volumes.ts";
import "../rig/server.ts";

const nodes = resource("v1", "Node", "nodes");

test("the ClusterRole shows the zones of nodes, and a Role shows none", { skip }, async () => {
  await using stack = new AsyncDisposableStack();
  const addNode = async (name: string, zone: string): Promise<void> => {
    const metadata = { name, labels: { [labelZone]: zone } };
    await api.create(nodes, { apiVersion: "v1", kind: "Node", metadata });
    stack.defer(async () => void (await api.delete(nodes, undefined, name)));
  };
  const pod = {
    uid: "",
    ready: true,
    deleting: false,
    digest: "",
    justCreatedOrDeleted: false,
    restarts: 0,
  };
  const members = ["a", "b", "c"].map((name) => ({ name, pod: { ...pod, node: "n1" } }));
  const read = async (token: string): Promise<unknown[]> => {
    const c = { api: server.api(token), clock: createClock(), signal: AbortSignal.timeout(60_000) };
    const { zones, hasOtherNode, hasOtherZone } = await new NodeReader().observe(members, c);
    return [zones.get("a"), hasOtherNode, hasOtherZone];
  };
  await addNode("n1", "east");
  assert.deepEqual(await read(operatorToken), ["east", false, false]);
  await addNode("n2", "east");
  assert.deepEqual(await read(operatorToken), ["east", true, false]);
  await addNode("n3", "west");
  assert.deepEqual(await read(operatorToken), ["east", true, true]);
  assert.deepEqual(await read(scopedToken), [undefined, undefined, undefined]);
});

test("the ClusterRole shows that a local volume's Node is gone, and a Role does not", {
  skip,
}, async () => {
  await using stack = new AsyncDisposableStack();
  const volumes = resource("v1", "PersistentVolume", "persistentvolumes");
  const key = "kubernetes.io/hostname";
  await api.create(
    volumes,
    localVolume([{ matchExpressions: [{ key, operator: "In", values: ["host"] }] }]),
  );
  stack.defer(async () => void (await api.delete(volumes, undefined, "disk")));
  const goneHost = async (token: string): Promise<string | undefined> => {
    const c = { api: server.api(token), clock: createClock(), signal: AbortSignal.timeout(60_000) };
    const [member] = await new GoneNodes().observe([pendingMember()], c);
    return member?.goneNode?.host;
  };
  const metadata = { name: "host.example.com", labels: { [key]: "host" } };
  await api.create(nodes, { apiVersion: "v1", kind: "Node", metadata });
  const before = await goneHost(operatorToken);
  await api.delete(nodes, undefined, metadata.name);
  assert.equal(before, undefined);
  assert.equal(await goneHost(operatorToken), "host");
  assert.equal(await goneHost(scopedToken), undefined);
});
