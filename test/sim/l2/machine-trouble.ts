/** Troubles of a member's machine: engines that stall or fail, full disks, and wrong time. */
import type { World2 } from "./cluster.ts";
import type { Host } from "./host.ts";
import { sickenDisks } from "./sick-disks.ts";

/** Starts the troubles that the seed names. They end when the cluster is calm. */
export function troubleMachines(w: World2): void {
  if (w.swarm.faults.has("engine")) troubleEngines(w);
  if (w.swarm.faults.has("space")) fillDisks(w);
  if (w.swarm.faults.has("time")) troubleTime(w);
  if (w.swarm.faults.has("sick")) sickenDisks(w);
}

function troubleEngines(w: World2): void {
  w.repeat("engine trouble", w.swarm.nemesisUs, (random) => {
    const { faults } = random.pick(w.list).engines;
    const untilUs = w.world.nowUs + random.below(random.pick([100_000, 3_000_000]));
    const dice = random.below(10);
    if (dice < 4) faults.writesStallUntilUs = untilUs;
    else if (dice < 6) faults.readsStallUntilUs = untilUs;
    else faults.failNext = random.pick(["write", "flush", "read"] as const);
  });
  w.onCalm.push(() => {
    for (const { engines } of w.list) engines.faults.failNext = undefined;
  });
}

/** Another program fills the disk, and frees the space a little later. */
function fillDisks(w: World2): void {
  const free = ({ disk }: Host): void => {
    disk.faults.roomBytes = Number.POSITIVE_INFINITY;
    disk.faults.freeBytes = Number.MAX_SAFE_INTEGER;
  };
  // The other hosts have a file system without fallocate.
  for (const { disk } of w.list.filter(({ slot }) => slot % 2 === 0))
    disk.faults.onAllocated = () => w.happened("the log allocates ahead");
  w.repeat("space trouble", w.swarm.nemesisUs, (random) => {
    const host = random.pick(w.list);
    const { faults } = host.disk;
    faults.roomBytes = random.below(random.pick([1, 2_000, 50_000, 500_000]));
    // A user's quota does not show in the free space of the file system.
    if (random.chance(30)) faults.freeBytes = faults.roomBytes;
    faults.onFull = (path) => w.happened(`no space: ${kindOfFile(path)}`);
    w.world.after(random.below(1_500_000), undefined, "space is freed", () => free(host));
  });
  w.onCalm.push(() => w.list.forEach(free));
}

/** Wall clocks jump, and one process at a time stands still for about half a minute. */
function troubleTime(w: World2): void {
  const { world } = w;
  w.repeat("clock jump", 1_000_000, (random) => {
    const mostMs = random.pick([2_000, 3_600_000, 400 * 86_400_000]);
    random.pick(w.list).skewClock(random.between(-mostMs, mostMs));
    w.happened("wall clock jumps");
  });
  let isPausing = false;
  w.repeat("long pause", 1_000_000, (random) => {
    const host = (random.chance(50) ? w.leader() : undefined) ?? random.pick(w.list);
    const { actor } = host;
    if (isPausing || actor.dead) return;
    isPausing = true;
    const who = host.member?.isLeader ? "leader" : "follower";
    world.note("long pause", actor);
    world.pause(actor);
    world.after(random.between(25_000_000, 35_000_000), undefined, "resume", () => {
      isPausing = false;
      if (actor.paused) w.happened(`long pause of a ${who}`);
      world.resume(actor);
    });
  });
}

function kindOfFile(path: string): string {
  if (path.includes("/wal")) return "log";
  if (path.includes(".snap.db")) return "received snapshot";
  if (path.includes(".snap")) return ".snap file";
  if (path.includes("CURRENT")) return "CURRENT";
  return path.includes("engine") || path.includes("/snap/db") ? "engine" : "other file";
}
