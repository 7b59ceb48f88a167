// Each of the three nodes is a zone. The members are spread by the runbook, and stay spread when one
// is replaced and when the cluster shrinks. The file cordons nodes, so it runs alone.

import assert from "node:assert/strict";
import { after, test } from "node:test";
import { condition, kubectl, on, TestCluster, until, useNamespace } from "../rig/index.ts";

const zoneLabel = "topology.kubernetes.io/zone";
const nodes = ["node1", "node2", "node3"];

const namespace = useNamespace("zones", async () => {
  for (const node of nodes) {
    await kubectl(["label", "--overwrite", "node", node, `${zoneLabel}=zone-of-${node}`]);
  }
});
after(() => kubectl(["label", "node", "--all", `${zoneLabel}-`]));

const cluster = new TestCluster(namespace, "spread");

interface Placed {
  readonly name: string;
  readonly node: string;
  readonly isSeed: boolean;
}

async function settled(replicas: number): Promise<Placed[]> {
  const { status } = await cluster.settled(replicas);
  return (await cluster.pods()).map(({ metadata, spec }) => {
    const name = metadata.labels?.["quoin.dev/member"] ?? "";
    return { name, node: spec?.nodeName ?? "", isSeed: name === status?.seed };
  });
}

async function assertSpread(): Promise<void> {
  assert.deepEqual((await settled(3)).map(({ node }) => node).sort(), nodes);
  assert.equal(condition(await cluster.get(), "Concentrated"), "absent");
  assert.equal((await cluster.etcdctl("get", "--print-value-only", "key")).trim(), "value");
}

async function cordon(node: string): Promise<AsyncDisposable> {
  await kubectl(["cordon", node]);
  return { [Symbol.asyncDispose]: async () => void (await kubectl(["uncordon", node])) };
}

const deleteClaim = ({ name }: Placed): Promise<string> =>
  cluster.kubectl("delete", "pvc", `data-${name}`, "--wait=false");

const hasLeft = ({ name }: Placed): Promise<unknown> =>
  cluster.statusReaches(`${name} to leave`, ({ members = [] }) =>
    members.every((it) => it.name !== name),
  );

test(
  "the runbook for Concentrated spreads the members, and its constraint then strands none",
  on(cluster, async () => {
    {
      await using _full = await cordon("node3");
      await cluster.apply({ replicas: 3, storage: { size: "1Gi" } });
      await cluster.settled(3);
    }
    await cluster.reaches("Concentrated", "True");
    await cluster.etcdctl("put", "key", "value");
    const members = await settled(3);
    const crowded = members.find(
      (m) => !m.isSeed && members.some((it) => it !== m && it.node === m.node),
    );
    assert.ok(crowded);
    await deleteClaim(crowded);
    await hasLeft(crowded);
    await assertSpread();

    const constraint = {
      maxSkew: 1,
      topologyKey: zoneLabel,
      whenUnsatisfiable: "DoNotSchedule",
      labelSelector: { matchLabels: { "quoin.dev/cluster": cluster.name } },
    };
    await cluster.patch({ pod: { topologySpreadConstraints: [constraint] } });
    await assertSpread();
    const keys = (await cluster.pods()).map(
      ({ spec }) => spec?.topologySpreadConstraints?.[0]?.topologyKey,
    );
    assert.deepEqual(keys, Array(3).fill(zoneLabel));
  }),
);

test(
  "the successor for a deleted claim waits for room in that claim's zone",
  on(cluster, async () => {
    const leaving = (await settled(3)).find(({ isSeed }) => !isSeed);
    assert.ok(leaving);
    {
      // A successor that counted the leaving member would start in another zone now.
      await using _full = await cordon(leaving.node);
      await deleteClaim(leaving);
      const isHeld = async (): Promise<boolean> =>
        (await cluster.pods()).some(({ status }) =>
          status?.conditions?.some(({ message }) => message?.includes("topology spread")),
        );
      await until("the scheduler to refuse the other zones", isHeld, 120);
    }
    await hasLeft(leaving);
    await assertSpread();
  }),
);

test(
  "five members shrink to one in each zone, although the seed and the leader share one",
  on(cluster, async () => {
    const three = await settled(3);
    const seed = three.find((m) => m.isSeed);
    const lone = three.find((m) => !m.isSeed);
    assert.ok(seed && lone);
    {
      await using _full = await cordon(lone.node);
      await cluster.scale(5);
      await cluster.settled(5);
    }
    // A choice without zones keeps the leader and the seed.
    const member = (await settled(5)).find((m) => m.node === seed.node && !m.isSeed)?.name;
    assert.ok(member);
    await cluster.patch({ leaderChange: { requestedAt: new Date().toISOString(), member } });
    await cluster.statusReaches(`${member} to lead`, ({ leader }) => leader === member);
    await cluster.scale(3);
    await assertSpread();
  }),
);
