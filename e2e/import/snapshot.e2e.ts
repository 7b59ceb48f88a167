// Mode Snapshot copies a cluster whose clients go on writing.

import assert from "node:assert/strict";
import { Client } from "../../src/client/index.ts";
import { TestCluster } from "../rig/index.ts";
import { withApplication } from "./application.ts";
import { rootUser } from "./bitnami.ts";
import type { OldCluster } from "./old-cluster.ts";
import { scenario } from "./scenario.ts";

/** Leaves a NetworkPolicy on the old pod, which the plugin's import then has to carry over. */
async function assertNeedsPolicy(old: OldCluster): Promise<void> {
  const podSelector = { matchLabels: { "statefulset.kubernetes.io/pod-name": "etcd-0" } };
  const policy = { apiVersion: "networking.k8s.io/v1", kind: "NetworkPolicy" };
  await old.apply([{ ...policy, metadata: { name: "closed" }, spec: { podSelector } }]);
  const byHand = new TestCluster(old.namespace, "by-hand");
  const bootstrap = { import: { mode: "Snapshot", endpoints: old.endpoints } };
  await byHand.apply({ replicas: 1, storage: { size: "1Gi" }, bootstrap });
  await byHand.statusShows("the refusal", ({ problems = [] }) =>
    problems.some(({ message }) => message.includes("NetworkPolicy closed")),
  );
  await byHand.delete();
}

scenario(
  "a snapshot is copied, and later writes are reported",
  { name: "snapshot", version: "3.6", replicas: 1 },
  async ({ t, old, cluster }) => {
    const before = await old.members();
    await assertNeedsPolicy(old);
    await withApplication(t, old, async () => {
      await cluster.plugin("--yes", "--snapshot");
      await cluster.waitFor(
        "movedRevision",
        (it) => it?.status?.import?.movedRevision !== undefined,
      );
    });
    assert.deepEqual(await old.members(), before);

    const { snapshotRevision = 0, movedRevision = 0 } =
      (await cluster.settled(1)).status?.import ?? {};
    assert.ok(snapshotRevision > 0 && movedRevision > snapshotRevision);
    using source = old.client();
    using copy = new Client({ ...(await cluster.access()), user: rootUser });
    const copied = await copy.kv.get("app/writes/", { prefix: true });
    const wanted = await source.kv.get("app/writes/", { prefix: true, revision: snapshotRevision });
    assert.deepEqual(copied.kvs, wanted.kvs);
    assert.ok((copied.header?.revision ?? 0) > movedRevision);
    assert.deepEqual(await old.contents(copy), await old.contents());
  },
);
