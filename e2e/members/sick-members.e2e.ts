// Under write load, a member's volume is frozen, a zone is cut off, and the storage class changes.
// No acknowledged write is lost.

import assert from "node:assert/strict";
import { after, type TestContext, test } from "node:test";
import { type Pod, resources, type Volume } from "../../src/operator/types/index.ts";
import {
  type Access,
  api,
  condition,
  cutOff,
  kubectl,
  leadingOperator,
  MemberDisk,
  on,
  secondsSince,
  TestCluster,
  until,
  useNamespace,
  Writers,
} from "../rig/index.ts";

const zoneLabel = "topology.kubernetes.io/zone";
const zoneOf = (node: string): string => `zone-of-${node}`;
const root = { name: "root", password: crypto.randomUUID() };

const namespace = useNamespace("sick", async () => {
  for (const node of ["node1", "node2", "node3"]) {
    await kubectl(["label", "--overwrite", "node", node, `${zoneLabel}=${zoneOf(node)}`]);
  }
  const secret = {
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name: "root", namespace },
    stringData: { username: root.name, password: root.password },
  };
  await kubectl(["apply", "--server-side", "-f", "-"], JSON.stringify(secret));
});
after(() => kubectl(["label", "node", "--all", `${zoneLabel}-`]));

const cluster = new TestCluster(namespace, "ward");
const single = new TestCluster(namespace, "single");

const memberOf = (pod: Pod): string => pod.metadata.labels?.["quoin.dev/member"] ?? "";
const asRoot = async (): Promise<Access> => ({ ...(await cluster.access()), user: root });

/** Runs `body` under load, then checks that no acknowledged write was lost. */
async function underLoad(
  t: TestContext,
  access: Access,
  body: (writers: Writers) => Promise<void>,
): Promise<void> {
  await using writers = new Writers(access, `${t.name}/`);
  await writers.progress(50);
  await body(writers);
  await writers.progress(50);
  t.diagnostic(await writers.stop());
  await writers.assertNothingLost();
}

/** The pod of the leader in status. The rig's `leader` has no password. */
const leadingPod = (): Promise<Pod> =>
  until("a leader", async () => {
    const { status } = await cluster.get();
    return (await cluster.pods()).find((pod) => memberOf(pod) === status?.leader);
  });

async function assertSpread(): Promise<void> {
  const { status } = await cluster.settled(3);
  const pods = (await cluster.pods()).filter((pod) =>
    status?.members?.some(({ name }) => name === memberOf(pod)),
  );
  assert.equal(new Set(pods.map((pod) => pod.spec?.nodeName)).size, 3);
  assert.equal(condition(await cluster.get(), "Concentrated"), "absent");
}

async function changeClass(of: TestCluster, storageClassName: string): Promise<void> {
  const { spec } = await of.get();
  await of.patch({ storage: { storageClassName } });
  await of.reaches("Ready", "True");
  await of.settled(spec.replicas);
  const classes = (await of.volumes()).map((volume) => volume.spec?.storageClassName);
  assert.deepEqual(classes, Array(spec.replicas).fill(storageClassName));
}

test(
  "a leader on a frozen volume is reported, returns after a thaw, and is replaced without one",
  on(cluster, async (t) => {
    await cluster.apply({
      replicas: 3,
      storage: { size: "1Gi", storageClassName: "sized" },
      tls: { client: { mode: "Operator" }, peer: { mode: "Operator" } },
      auth: { enabled: true, secretRef: { name: "root" } },
    });
    await cluster.reaches("Ready", "True");
    await assertSpread();
    await underLoad(t, await asRoot(), async (writers) => {
      const pod = await leadingPod();
      const member = memberOf(pod);
      const disk = await MemberDisk.of(pod);
      const isHung = () =>
        cluster.statusReaches(`${member} to be sick`, ({ members = [] }) =>
          members.some((it) => it.name === member && it.sick?.cause === "DiskHung"),
        );
      {
        const started = performance.now();
        await using _frozen = await disk.freeze();
        await isHung();
        t.diagnostic(`frozen: in the status after ${secondsSince(started)}`);
        await until(
          "MemberSick",
          async () => {
            return condition(await cluster.get(), "Degraded") === "True MemberSick";
          },
          60,
        );
        await writers.progress(200);
      }
      const thawed = await cluster.settled(3);
      assert.ok(thawed.status?.members?.some((it) => it.name === member));

      await cluster.patch({ repair: { gracePeriod: "20s" } });
      const started = performance.now();
      await using _frozen = await disk.freeze();
      await cluster.statusReaches(`${member} to be replaced`, ({ members = [], replacing }) => {
        return replacing === undefined && members.every((it) => it.name !== member);
      });
      t.diagnostic(`frozen for good: replaced after ${secondsSince(started)}`);
      await assertSpread();
      const kept = await api.get<Volume>(resources.volumes, namespace, `data-${member}`);
      assert.equal(kept.metadata.labels?.["quoin.dev/lost"], "Sick");
      await cluster.patch({ repair: null });
    });
    await until("the old pod to end", async () => (await cluster.pods()).length === 3, 180);
  }),
);

test(
  "the preferred zone is cut off, and gets the leadership back when it returns",
  on(cluster, async (t) => {
    // node1 carries the control plane, and the operator has to see what happens.
    const node = (await leadingOperator()).spec?.nodeName === "node2" ? "node3" : "node2";
    const member = (await cluster.pods())
      .filter((it) => it.spec?.nodeName === node)
      .map(memberOf)[0];
    const leads = () =>
      cluster.statusReaches(`${member} to lead`, ({ leader }) => leader === member);
    await underLoad(t, await asRoot(), async (writers) => {
      await cluster.patch({ preferredLeaderZone: zoneOf(node) });
      await leads();
      {
        await using _cut = await cutOff(node);
        const cutMs = performance.now();
        t.diagnostic(`cut off: a write after ${Math.round(await writers.nextAccepted(cutMs))} ms`);
        await cluster.statusReaches("another leader", ({ leader = member }) => leader !== member);
        await writers.progress(100, 120);
      }
      await cluster.statusReaches(`${member} to be healthy`, ({ members = [] }) =>
        members.some((it) => it.name === member && it.healthy),
      );
      const started = performance.now();
      await leads();
      t.diagnostic(`healthy again: it leads after ${secondsSince(started)}`);
      assert.ok(performance.now() - started < 30_000);
    });
    await cluster.patch({ preferredLeaderZone: null });
  }),
);

test(
  "three members change their class, and stay in three zones",
  on(cluster, async (t) => {
    await underLoad(t, await asRoot(), async () => {
      const started = performance.now();
      await changeClass(cluster, "standard");
      t.diagnostic(`three members: ${secondsSince(started)}`);
    });
    await assertSpread();
  }),
);

test(
  "a single member outlives a class that does not exist, and then changes to one that does",
  on(single, async (t) => {
    await single.apply({ replicas: 1, storage: { size: "1Gi", storageClassName: "standard" } });
    await single.settled(1);
    await underLoad(t, await single.access(), async (writers) => {
      await single.patch({ storage: { storageClassName: "misspelt" } });
      await single.reaches("Degraded", "True");
      await writers.progress(50);
      await changeClass(single, "sized");
    });
  }),
);
