// Tests which voters leave a cluster that shrinks, and removals that an older operator has begun.

import assert from "node:assert/strict";
import { test } from "node:test";
import { harm, votersOf } from "../recovery/losses.ts";
import { reconcile, run, stepText } from "../story.ts";
import type { World } from "../world.ts";
import { after, changes, formed, place, told } from "./rig.ts";

/** A cluster whose members, the leader first, run on these nodes. */
function placed(nodes: string): { world: World; names: string[] } {
  const world = formed({ replicas: nodes.split(" ").length });
  return { world, names: place(world, nodes.split(" ")) };
}

const nodesOf = (world: World): string =>
  votersOf(world)
    .map((name) => world.nodeOf.get(name))
    .sort()
    .join(" ");
const zonesOf = (world: World): string => nodesOf(world).replaceAll(/[\d ]/g, "");

function shrunk(world: World, replicas = 3): World {
  world.edit({ replicas });
  run(world, [], 600);
  return world;
}

const orders = (zones: readonly string[]): string[][] =>
  zones.length === 0
    ? [[]]
    : [...new Set(zones)].flatMap((zone) =>
        orders(zones.toSpliced(zones.indexOf(zone), 1)).map((rest) => [zone, ...rest]),
      );

/** Every way to put members into these zones, each on a node of its own. */
const placements = (zones: string): string[] =>
  orders([...zones]).map((order) => order.map((zone, i) => zone + i).join(" "));

test("five or seven members shrink to one in each zone, and keep their leader", () => {
  assert.equal(placements("aabbc").length, 30);
  const ofSeven = placements("aaaabbc").filter((_, i) => i % 10 === 0);
  for (const nodes of [...placements("aabbc"), ...ofSeven]) {
    const { world, names } = placed(nodes);
    assert.deepEqual([zonesOf(shrunk(world)), votersOf(world)[0]], ["abc", names[0]], nodes);
  }
});

test("the choice holds during a rolling change, although a member that restarts has no zone", () => {
  for (const nodes of placements("aabbc")) {
    const { world, names } = placed(nodes);
    const all = [...world.nodeOf];
    world.edit({ replicas: 3, etcdOptions: { snapshotCount: 5 } });
    const restarted: string[] = [];
    for (let i = 0; i < 60; i++) {
      const running = all.filter(([name]) => world.runs(name));
      world.nodes &&= {
        ...world.nodes,
        zones: new Map(running.map(([name, node]) => [name, node.charAt(0)])),
      };
      const { step } = reconcile(world).plan;
      if (step === undefined) world.tick();
      else restarted.push(...names.filter((name) => stepText(step) === `delete Pod ${name}-0`));
    }
    assert.deepEqual([zonesOf(world), restarted.sort()], ["abc", votersOf(world).sort()], nodes);
  }
});

test("nodes decide within a zone, and where no zone is known", () => {
  assert.equal(nodesOf(shrunk(placed("a1 a1 a2 a3 a1").world)), "a1 a2 a3");
  assert.equal(nodesOf(shrunk(placed("?1 ?1 ?2 ?3 ?1").world)), "?1 ?2 ?3");
  assert.equal(zonesOf(shrunk(placed("?1 ?2 a1 b1 c1").world)), "abc");
});

test("the preferred zone keeps its member", () => {
  const { world } = placed("a1 b1 c1");
  world.edit({ preferredLeaderZone: "c" });
  assert.equal(zonesOf(shrunk(world, 1)), "c");
});

test("a zone's only member leaves if it is lost or stays down, but not for a restart", () => {
  const left = (how: string, then: (world: World, member: string) => unknown): string => {
    const { world, names } = placed("c1 a1 a2 b1 b2");
    const [member = ""] = names;
    harm(world, member, how, "1");
    then(shrunk(world), member);
    run(world);
    return zonesOf(world);
  };
  assert.equal(
    left("ends-with", (world, member) => harm(world, member, "healed")),
    "abc",
  );
  assert.match(
    left("ends-with", (world) => after(world, 30)),
    /^a[ab]b$/,
  );
  assert.match(
    left("emptied", () => {}),
    /^a[ab]b$/,
  );
});

test("zones that cannot be read hold up scaling, but not the removal of a lost voter", () => {
  const { world, names } = placed("a1 a2 b1 b2 c1");
  const { nodes } = world;
  world.nodes = nodes && { ...nodes, zones: new Map(), failure: "the API server is busy" };
  assert.equal(zonesOf(shrunk(world)), "aabbc");
  assert.match(told(world, "Progressing"), /^True ScalingDown.*busy/);
  harm(world, names[1] ?? "", "emptied");
  assert.equal(zonesOf(shrunk(world)), "abbc");
  world.nodes = nodes;
  assert.equal(zonesOf(shrunk(world)), "abc");
});

test("a change of storage empties no zone if the cluster shrinks meanwhile", () => {
  const { world } = placed("a1 a2 b1 b2 c1");
  world.missingClasses.add("late");
  world.edit({ storage: { size: "1Gi", storageClassName: "late" } });
  run(world);
  assert.equal(world.nodeOf.get(world.cluster.status?.replacing?.member ?? ""), "c1");
  assert.equal(zonesOf(shrunk(world)), "abc");
});

test("a removal that an older operator has latched goes on, whatever the zones say", () => {
  for (const cause of [undefined, "Sick", "StorageChanged", "VolumeDeleted"]) {
    const { world, names } = placed("c1 a1 a2 b1");
    const [member = ""] = names;
    if (cause === "VolumeDeleted") harm(world, member, "volume-deleted");
    const replacing = cause && { replacing: { member, cause, message: "", since: world.now } };
    world.setStatus({ ...world.cluster.status, removing: member, ...replacing });
    assert.equal(zonesOf(shrunk(world)), "aab", cause);
    assert.match(told(world, "Ready"), /^True/, cause);
  }
});

/** Deletes the leader's claim, and stops while the successor copies the data. */
function copying(): { world: World; leaving: string; successor: string } {
  const world = formed();
  const [leaving = ""] = votersOf(world);
  world.learnerCopy = { step: "Receiving", doneBytes: 1, totalBytes: 9, seconds: 1 };
  harm(world, leaving, "volume-deleted");
  run(world);
  world.learnerCopy = undefined;
  return { world, leaving, successor: world.cluster.status?.joining ?? "" };
}

test("a replacement that an older operator has added without a latch keeps its copy", () => {
  const { world, successor } = copying();
  const { replacing: _, ...status } = world.cluster.status ?? {};
  world.setStatus(status);
  assert.deepEqual(changes(run(world)), ["memberPromote", "memberRemove"]);
  assert.ok(votersOf(world).includes(successor));
});

test("a voter or replacement that fails beside a deleted claim leaves first, and its volume is kept", () => {
  for (const who of ["voter", "successor"]) {
    const { world, leaving, successor } = copying();
    const failed = who === "voter" ? (votersOf(world)[1] ?? "") : successor;
    harm(world, failed, "ends-with", "78");
    const removals = run(world, [], 600).flatMap((it) => /memberRemove (.*)/.exec(it)?.[1] ?? []);
    assert.deepEqual(removals, [failed, leaving]);
    assert.deepEqual([world.volumes.get(failed)?.lost, votersOf(world).length], ["DataForeign", 3]);
  }
});
