/** Draws a platform and a cluster's life from a seed, and checks the rules. */

import assert from "node:assert/strict";
import { seededRandom } from "../../../rigs/random.ts";
import {
  initialMemoryMiB,
  labelCluster,
  labelZone,
} from "../../../src/operator/cluster/objects/index.ts";
import { harm, votersOf } from "../recovery/losses.ts";
import { drivers } from "./driver.ts";
import {
  blockades,
  changes,
  type Events,
  hasLoss,
  makeRoom,
  type Pick,
  squeezes,
} from "./events.ts";
import { Operator } from "./operator.ts";
import { largeNodeMiB, Platform } from "./platform.ts";
import { fewerServing, serving, silentWait, unevenSpread, waits } from "./rules.ts";

const episodes = 5;

/** That of the example for production, without `minDomains`, so that it fits any number of zones. */
const hardSpread = {
  maxSkew: 1,
  topologyKey: labelZone,
  whenUnsatisfiable: "DoNotSchedule",
  labelSelector: { matchLabels: { [labelCluster]: "a" } },
};

function drawPlatform(pick: Pick): Platform {
  const world = new Platform("a", {
    replicas: pick([1, 3, 3, 5, 5]),
    storage: pick([
      { size: "1Gi" },
      { size: "1Gi", maxSize: "20Gi" },
      { size: "2Gi", maxSize: "20Gi" },
      { size: "10Gi" },
    ]),
    ...pick([{}, { pod: { topologySpreadConstraints: [hardSpread] } }]),
  });
  const zones = [...pick(["x", "xyz", "xyz", "xxyyzz"])];
  world.machines = zones.map((zone, i) => ({ name: `node${i}`, zone, memoryMiB: largeNodeMiB }));
  world.breakTie = pick;
  world.driver = pick(["online", "online", ...drivers]);
  world.resize = pick(["possible", "possible", "unsupported"]);
  world.autoscalerMs = pick([120_000, 600_000, Infinity, Infinity]);
  return world;
}

/** A hard spread can keep a member out of a zone that the scheduler has crowded. The user then deletes the claim that status names. */
function followAdvice(world: Platform): boolean {
  const [, member = ""] =
    /delete pvc data-([\w-]+)/.exec(JSON.stringify(world.cluster.status?.problems)) ?? [];
  const zone = world.volumeZones.get(member);
  const isCrowded = [...world.boundByForce].some((it) => world.volumeZones.get(it) === zone);
  const isSkewed = world.pods.get(member)?.stuck?.includes("topology spread");
  if (!isCrowded || !isSkewed || world.volumes.get(member)?.deleting !== false) return false;
  harm(world, member, "volume-deleted");
  return true;
}

/** Whether the scheduler has given the member's room to a new member, whose volume it bound in that zone. */
function isDisplaced(world: Platform, member: string, settled: readonly string[]): boolean {
  const rivals = [...world.boundByForce].filter((it) => !settled.includes(it));
  return (
    world.pods.get(member)?.memory?.insufficientMemory !== undefined &&
    rivals.some((it) => world.volumeZones.get(it) === world.volumeZones.get(member))
  );
}

const largestRequestMiB = (world: Platform): number =>
  Math.max(...world.podMemories.map((it) => it.requests));

/** Begins and ends at rest. Returns the kinds of waits that have lasted. */
function playEpisode(world: Platform, operator: Operator, pick: Pick): string[] {
  const evicted: string[] = [];
  const happen = (events: Events): void => {
    const [name, event] = pick(Object.entries(events));
    const before = serving(world);
    event(world, pick);
    if (name === "an eviction") evicted.push(...before.filter((it) => !world.runs(it)));
    operator.log.push(
      `${name}: ${JSON.stringify([world.cluster.spec.replicas, world.policy, world.machines.map((it) => it.memoryMiB)])}`,
    );
  };
  let owed = serving(world).length;
  const requestMiB = largestRequestMiB(world);
  const wasEven = unevenSpread(world) === undefined;
  const settled = votersOf(world);
  let fewest = owed;
  // Such a member gets no successor, even if the user then stops the shrinking halfway.
  let isLostInShrinking = false;
  let wereTwoDown = false;
  happen(squeezes);
  for (let left = pick([1, 2, 3]); left > 0; left--) {
    happen(changes);
    isLostInShrinking ||= hasLoss(world) && world.cluster.spec.replicas < settled.length;
    wereTwoDown ||= serving(world).length < votersOf(world).length - 1;
    for (let passes = pick([0, 2, 5, 11, 30]); passes > 0; passes--) operator.pass();
    fewest = Math.min(fewest, world.cluster.spec.replicas);
    if (pick([true, false, false])) operator.kill(pick([3, 30, 600]));
  }
  operator.settle();
  // The members that stay after a scale-down may take the freed memory for their data. They keep it
  // if the user scales up again, and the status asks for room.
  if (largestRequestMiB(world) > requestMiB) owed = fewest;
  // Of two members that start at once, the first may take the second's memory for a larger request.
  // Without resizing, only a restart of the first would free it. The operator restarts no member
  // while another is down, so the status asks for room.
  if (wereTwoDown && world.resize === "unsupported" && largestRequestMiB(world) > initialMemoryMiB)
    owed = Math.min(owed, world.cluster.spec.replicas - 1);
  // The operator cannot reserve the room of an evicted member, so a joining one may take it. The
  // status asks for room.
  if (evicted.some((it) => isDisplaced(world, it, settled)))
    owed = Math.min(owed, world.cluster.spec.replicas - 1);
  while (fewerServing(world, owed) && followAdvice(world)) operator.settle();
  assert.ifError(fewerServing(world, owed));
  const isWhole = serving(world).length === world.cluster.spec.replicas;
  const wasForced = votersOf(world).some(
    (it) => world.boundByForce.has(it) && !settled.includes(it),
  );
  if (wasEven && isWhole && !wasForced && !isLostInShrinking) assert.ifError(unevenSpread(world));
  assert.ifError(silentWait(world));
  const lasting = waits(world);
  if (pick([true, false, false, false])) {
    // A member on a deleted claim would be lost by its eviction.
    if (![...world.volumes.values()].some((it) => it.deleting)) happen(blockades);
    operator.settle();
    assert.ifError(silentWait(world));
    lasting.push(...waits(world));
    happen({ "room is made": makeRoom });
    operator.settle();
    while (followAdvice(world)) operator.settle();
    assert.ifError(fewerServing(world, world.cluster.spec.replicas));
  }
  return lasting.map(([kind]) => kind);
}

/** Returns the kinds of waits that the seed has met. An error has the whole story. */
export function playSeed(seed: number): string[] {
  const random = seededRandom(seed);
  const pick: Pick = <T>(choices: readonly T[]) => choices[random.below(choices.length)] as T;
  const world = drawPlatform(pick);
  // An image that is too old must cost no repair. "A new version" upgrades it.
  if (seed % 10 === 7) world.versionsByTag.set("1.0.0", "0.15.0");
  const operator = new Operator(world);
  try {
    operator.settle();
    return Array.from({ length: episodes }, () => playEpisode(world, operator, pick)).flat();
  } catch (cause) {
    const { driver, resize, autoscalerMs, cluster } = world;
    const story = [
      `seed ${seed}: ${(cause as Error).message}`,
      ...operator.log,
      JSON.stringify({ driver, resize, autoscalerMs, ...cluster.spec }),
      [...world.volumeZones].join(" "),
      ...(cluster.status?.problems ?? []).map((it) => `${it.reason}: ${it.message}`),
    ];
    throw new Error(story.join("\n"), { cause });
  }
}
