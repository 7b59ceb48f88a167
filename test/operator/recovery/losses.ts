/** Injects and undoes member failures in the model. */
import type { World } from "../world.ts";

/** Resolves "leader" or "learner" to a member's name. Other names are returned unchanged. */
function named(world: World, who: string): string {
  if (who === "seed") return world.cluster.status?.transition?.seed ?? who;
  const wanted = world.peers.find((p) =>
    who === "leader" ? p.id === world.leader : who === "learner" && p.learner,
  );
  return wanted === undefined ? who : world.nameOf(wanted);
}

/**
 * Applies the fault `how`, and throws if it is unknown. Members that no longer exist are skipped.
 */
export function harm(world: World, who: string, how: string, argument = ""): void {
  const member = named(world, who);
  const volume = world.volumes.get(member);
  const pod = world.pods.get(member);
  const stop = (): void => {
    if (pod) pod.running = false;
  };
  switch (how) {
    case "volume-deleted": // kubectl delete pvc, the pod goes on
      if (volume) volume.deleting = true;
      break;
    case "volume-gone": // and the pod, too
      world.volumes.delete(member);
      if (pod) pod.deleting = true;
      break;
    case "emptied":
      if (volume) delete volume.data;
      stop();
      break;
    case "ends-with":
      if (volume) volume.damage = Number(argument);
      stop();
      break;
    case "healed":
      if (volume) delete volume.damage;
      break;
    case "log": {
      const [lastLogTerm = 0, lastLogIndex = 0] = argument.split(" ").map(Number);
      if (volume) volume.log = { lastLogTerm, lastLogIndex };
      break;
    }
    case "out-of-reach": // neither its pod nor a Job can have it
      if (volume) volume.detachedFromNodes = true;
      break;
    case "node-off": // silent for this many seconds
      stop();
      if (pod) pod.unreachable = { since: "2025-12-31T23:00:00Z", ms: Number(argument) * 1000 };
      break;
    case "evicted": // by the node controller, or kubectl delete: the dead node cannot obey
      if (pod) pod.deleting = true;
      break;
    case "sick": // with this cause
      if (volume)
        volume.sick = { cause: argument, out: argument !== "DiskSlow", sinceMs: world.nowMs };
      break;
    case "well":
      if (volume) volume.sick = undefined;
      break;
    case "node-on":
      if (pod) delete pod.unreachable;
      break;
    default:
      throw new Error(`unknown harm ${how}`);
  }
  world.elect();
}

/** The voters' names, the leader first. */
export const votersOf = (world: World): string[] =>
  world.peers
    .filter((p) => !p.learner)
    .sort((a, b) => Number(b.id === world.leader) - Number(a.id === world.leader))
    .map((p) => world.nameOf(p));
