/** Helpers for the tests of sick members, other storage and zones. */
import { LastAnswers } from "../../../src/operator/cluster/last-answers.ts";
import type { ConditionType, EtcdClusterSpec } from "../../../src/operator/types/index.ts";
import { votersOf } from "../recovery/losses.ts";
import { run } from "../story.ts";
import { World } from "../world.ts";

/** A cluster of three that has formed. */
export function formed(spec: Partial<EtcdClusterSpec> = {}): World {
  const world = new World("a", { replicas: 3, storage: { size: "1Gi" }, ...spec });
  run(world, [], 400);
  return world;
}

/** Puts the voters, the leader first, on nodes such as "a1", whose letter is the zone. That of "?1" is unknown. */
export function place(world: World, nodes: readonly string[], hasOthers = true): string[] {
  const names = votersOf(world);
  for (const [i, name] of names.entries()) world.nodeOf.set(name, nodes[i] ?? "");
  const known = [...world.nodeOf].filter(([, node]) => !node.startsWith("?"));
  const zones = new Map(known.map(([name, node]) => [name, node.charAt(0)]));
  world.nodes = { zones, hasOtherZone: hasOthers, hasOtherNode: hasOthers };
  world.sightings = new LastAnswers();
  run(world);
  return names;
}

/** Lets the operator work, then the time pass, and the operator work again. Returns the steps. */
export function after(world: World, seconds: number): string[] {
  const steps = run(world, [], 600);
  world.nowMs += seconds * 1000;
  return run(world, steps, 600);
}

export function told(world: World, type: ConditionType): string {
  const found = world.cluster.status?.conditions?.find((c) => c.type === type);
  return found === undefined ? "absent" : `${found.status} ${found.reason}: ${found.message}`;
}

/** The kinds of the steps that change the member list or restart a member. */
export const changes = (steps: readonly string[]): string[] =>
  steps.flatMap((step) => /member(Add|Promote|Remove)|delete Pod/.exec(step)?.[0] ?? []);

/** Makes it a cluster that an operator before 0.6 has created. */
export function makeOlder(world: World): void {
  const { resilienceDefaults: _, ...status } = world.cluster.status ?? {};
  world.setStatus(status);
}
