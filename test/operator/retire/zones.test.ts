// Tests the spread over zones, condition Concentrated and the leader's preferred zone.

import assert from "node:assert/strict";
import { test } from "node:test";
import { NodeReader } from "../../../src/operator/cluster/observe/index.ts";
import { KubeError } from "../../../src/operator/runtime/index.ts";
import type { EtcdClusterSpec } from "../../../src/operator/types/index.ts";
import { harm, votersOf } from "../recovery/losses.ts";
import { ManualClock } from "../runtime/manual-clock.ts";
import { run } from "../story.ts";
import type { World } from "../world.ts";
import { after, formed, makeOlder, place, told } from "./rig.ts";

const templates = (world: World): string[] =>
  [...world.sets.values()].map(({ template }) => JSON.stringify(template));

test("only new clusters without a placement of their own prefer other zones", () => {
  const prefers = (spec: Partial<EtcdClusterSpec>, isNew = true): boolean => {
    const world = formed(spec);
    if (!isNew) makeOlder(world);
    assert.deepEqual(run(world), [], "no member restarts for the default");
    world.edit({ etcdOptions: { snapshotCount: 5 } });
    run(world);
    return templates(world).every((it) => it.includes("topology.kubernetes.io/zone"));
  };
  assert.equal(prefers({}), true);
  assert.equal(prefers({ pod: { affinity: { nodeAffinity: {} } } }), true);
  assert.equal(prefers({}, false), false);
  assert.equal(prefers({ pod: { topologySpreadConstraints: [] } }), false);
  assert.equal(prefers({ pod: { affinity: { podAntiAffinity: {} } } }), false);
});

test("a replacement is scheduled as if the member that it replaces had left", () => {
  const labelSelector = { matchLabels: { "quoin.dev/cluster": "a" } };
  const own = { weight: 1, podAffinityTerm: { topologyKey: "rack", labelSelector } };
  const pod = {
    affinity: { podAntiAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [own] } },
    topologySpreadConstraints: [
      { maxSkew: 1, topologyKey: "rack", whenUnsatisfiable: "DoNotSchedule", labelSelector },
    ],
  };
  const causes: ((world: World) => void)[] = [
    (world) => world.edit({ storage: { size: "1Gi", storageClassName: "fast" } }),
    (world) => harm(world, "leader", "volume-deleted"),
  ];
  for (const cause of causes) {
    for (const world of [formed(), formed({ pod })]) {
      world.podsMax = 3;
      cause(world);
      run(world);
      const { replacing, joining = "" } = world.cluster.status ?? {};
      const { affinity, topologySpreadConstraints } = world.sets.get(joining)?.template ?? {};
      const [term] =
        affinity?.podAntiAffinity?.preferredDuringSchedulingIgnoredDuringExecution ?? [];
      const others = [{ key: "quoin.dev/member", operator: "NotIn", values: [replacing?.member] }];
      assert.deepEqual(term?.podAffinityTerm.labelSelector?.matchExpressions, others);
      assert.deepEqual(topologySpreadConstraints?.[0]?.labelSelector?.matchExpressions, others);
    }
  }
});

test("a majority in one zone or on one node is a condition, unless there is no other", () => {
  const warning = (nodes: readonly string[], hasOthers = true): string => {
    const world = formed({ replicas: nodes.length });
    place(world, nodes, hasOthers);
    assert.match(told(world, "Degraded"), /^False/);
    return told(world, "Concentrated");
  };
  assert.equal(warning(["a1", "b1", "c1"]), "absent");
  assert.equal(warning(["a1", "a2", "b1", "b1", "c1"]), "absent");
  assert.equal(warning(["a1"]), "absent");
  assert.match(warning(["a1", "a2", "b1"]), /^True MajorityInZone: zone a .*\b2 of 3/);
  assert.match(warning(["a1", "b1", "b1"]), /^True MajorityOnNode: node b1 has 2 of 3 members/);
  assert.equal(warning(["a1", "a1", "a1"], false), "absent");
});

test("the leadership returns to the preferred zone, but not to a sick or lagging member", () => {
  const world = formed({ preferredLeaderZone: "c", repair: { sickMembers: false } });
  world.present.revision = 100_000;
  const [first, , preferred = ""] = place(world, ["a1", "b1", "c1"]);
  assert.deepEqual(after(world, 9), []);
  assert.deepEqual(after(world, 1), [`  moveLeader ${first} -> ${preferred}`]);
  assert.deepEqual(after(world, 60), []);
  harm(world, preferred, "sick", "DiskSlow");
  assert.deepEqual(after(world, 60), []);
  harm(world, preferred, "well");
  world.behind.set(preferred, 2);
  world.gated.add(preferred); // It counts as healthy, so only its lag holds it back.
  assert.deepEqual(after(world, 60), []);
  world.behind.clear();
  run(world);
  assert.equal(votersOf(world)[0], preferred);
  world.edit({ preferredLeaderZone: "x" });
  world.gated.clear();
  assert.deepEqual(after(world, 60), []);
  assert.match(told(world, "Degraded"), /^False .*no member.*preferred zone x/);
});

test("a member that falls sick whenever it leads does not get the leadership again and again", () => {
  const world = formed({ preferredLeaderZone: "c" });
  const [, , preferred = ""] = place(world, ["a1", "b1", "c1"]);
  let returns = 0;
  for (let seconds = 0; seconds < 800; seconds += 10) {
    if (after(world, 10).length === 0) continue;
    returns += 1;
    harm(world, preferred, "sick", "DiskSlow");
    run(world);
    harm(world, preferred, "well");
  }
  assert.equal(returns, 3);
  assert.match(told(world, "Degraded"), /changed too often/);
  assert.equal(after(world, 200).length, 1);
});

test("NodeReader prefers a pod's label, asks once in five minutes, and tolerates a refusal", async () => {
  const pod = {
    uid: "",
    ready: true,
    deleting: false,
    digest: "",
    justCreatedOrDeleted: false,
    restarts: 0,
  };
  const members = [
    { name: "m1", pod: { ...pod, node: "n1", zone: "a" } },
    { name: "m2", pod: { ...pod, node: "n1", zone: "a" } },
    { name: "m3", pod: { ...pod, node: "n2" } },
  ];
  const clock = new ManualClock();
  let requests = 0;
  let status = 403;
  const list = async <T>() => {
    requests += 1;
    if (status !== 200) throw new KubeError(status, "Refused", "cannot list nodes");
    const metadata = { name: "n2", labels: { "topology.kubernetes.io/zone": "b" } };
    return { resourceVersion: "1", items: [{ metadata } as T] };
  };
  const reader = new NodeReader();
  const read = () =>
    reader.observe(members, { api: { list }, clock, signal: new AbortController().signal });
  await read();
  const refused = await read();
  assert.deepEqual(
    [[...refused.zones.values()], refused.hasOtherZone, requests],
    [["a", "a"], undefined, 2],
  );
  assert.equal(refused.failure, undefined);
  clock.advance(300_000);
  status = 429;
  assert.match((await read()).failure ?? "", /m3 .*node n2/);
  status = 200;
  const allowed = await read();
  assert.deepEqual([[...allowed.zones.values()], allowed.hasOtherZone], [["a", "a", "b"], true]);
});
