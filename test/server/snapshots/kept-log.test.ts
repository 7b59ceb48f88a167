import assert from "node:assert/strict";
import { test } from "node:test";
import type { ProgressStatus, Status } from "../../../src/core/raft/index.ts";
import type { Index, MemberId } from "../../../src/core/types.ts";
import type { Clock } from "../../../src/ports/index.ts";
import { diskBudgetOf } from "../../../src/server/disk-budget.ts";
import { KeptLog } from "../../../src/server/snapshots/kept-log.ts";
import { silent } from "../rig.ts";

const mib = 2 ** 20;
const two = 2n as MemberId;

/** A leader with one follower. Every entry is one byte long. */
function leader(diskBytes?: number, catchupEntries = 10) {
  const world = {
    nowMs: 0,
    last: 0,
    /** So many of the last entries are not applied. */
    unapplied: 0,
    firstIndex: 1,
    hasPeers: true,
    stateBytes: 100 * mib,
    /** The WAL has no earlier entry. */
    walFirst: 1,
    free: 2 ** 50,
    isLeader: true,
    warnings: [] as string[],
    follower: { state: "replicate", match: 0, next: 1, pendingSnapshot: 0, recentActive: true },
  };
  const status = (): Status => {
    const follower = { ...world.follower, id: two } as unknown as ProgressStatus;
    const own = { ...follower, id: 1n as MemberId, match: world.last as Index };
    const id = own.id;
    const { firstIndex } = world;
    const applied = world.last - world.unapplied;
    return { id, applied, firstIndex, progress: [own, follower] } as unknown as Status;
  };
  const kept = new KeptLog({
    clock: { nowMs: () => world.nowMs } as Clock,
    logger: { ...silent, warn: (msg) => world.warnings.push(msg) },
    status,
    isLeader: () => world.isLeader,
    bytesFrom: (index) => world.last - index,
    hasPeers: () => world.hasPeers,
    indexWithin: (bytes) => Math.max(world.walFirst, world.last - bytes),
    recentBytes: 64 * mib,
    stateBytes: () => world.stateBytes,
    freeBytes: () => Promise.resolve(world.free),
    catchupEntries,
    diskBudget: diskBudgetOf(diskBytes ?? 0),
  });
  const snapshotAt = (at: number) => {
    Object.assign(world.follower, { state: "snapshot", pendingSnapshot: at, next: at + 1 });
  };
  return { world, kept, snapshotAt };
}

async function* chunks(count: number): AsyncGenerator<Uint8Array> {
  for (let i = 0; i < count; i++) yield new Uint8Array(1);
}

test("the log is kept from a snapshot's index on, until the member has what follows", () => {
  const { world, kept, snapshotAt } = leader();
  world.last = 50 * mib;
  snapshotAt(10 * mib);
  assert.equal(kept.floor(0), 10 * mib);
  Object.assign(world.follower, { state: "probe", pendingSnapshot: 0 });
  assert.equal(kept.floor(0), 10 * mib, "it is being installed");
  Object.assign(world.follower, { state: "replicate", match: 30 * mib });
  assert.equal(kept.floor(0), 30 * mib);
  assert.equal(kept.floor(31 * mib), Number.POSITIVE_INFINITY, "it needs what is gone");
  world.isLeader = false;
  assert.equal(kept.floor(0), Number.POSITIVE_INFINITY);
});

test("nothing is kept for a member that was in step and is away", () => {
  const { world, kept, snapshotAt } = leader();
  snapshotAt(10);
  world.last = 100;
  assert.equal(kept.floor(0), 10);
  Object.assign(world.follower, { state: "replicate", match: 94 });
  assert.equal(kept.floor(0), 94, "it lacks more than stays anyway");
  world.follower.match = 95;
  world.walFirst = 92;
  assert.equal(kept.floor(0), 95, "a cut keeps fewer large entries");
  world.walFirst = 91;
  assert.equal(kept.floor(0), Number.POSITIVE_INFINITY);
  world.last = 1000;
  assert.equal(kept.floor(0), Number.POSITIVE_INFINITY);
});

test("the log of a member that is silent is released after half a minute", () => {
  const { world, kept, snapshotAt } = leader();
  world.last = 20;
  snapshotAt(0);
  assert.equal(kept.floor(0), 0);
  Object.assign(world.follower, { state: "probe", recentActive: false });
  world.nowMs = 30_000;
  assert.equal(kept.floor(0), 0);
  world.nowMs = 30_001;
  assert.equal(kept.floor(0), Number.POSITIVE_INFINITY);
  world.follower.recentActive = true;
  assert.equal(kept.floor(0), 0);
});

test("a transfer that stands still begins anew when more is written than the snapshot holds", async () => {
  const { world, kept, snapshotAt } = leader();
  snapshotAt(1);
  const transfer = kept.transfer(two);
  const body = transfer.follow(300 * mib, chunks(3))[Symbol.asyncIterator]();
  await body.next();
  world.last = 300 * mib + 1;
  world.nowMs = 10_001;
  kept.check(0);
  assert.equal(transfer.signal.aborted, false, "as much as the snapshot's own size may be kept");
  world.last++;
  world.nowMs = 10_000;
  kept.check(0);
  assert.equal(transfer.signal.aborted, false, "it has only just moved");
  world.nowMs = 10_001;
  kept.check(0);
  assert.equal(transfer.signal.aborted, true);
  await assert.rejects(body.next(), /grown too large/);
  assert.deepEqual(world.warnings, [
    "too much of the log is kept for a member: it gets a new snapshot",
  ]);
  assert.equal(kept.floor(0), Number.POSITIVE_INFINITY);
  transfer.end();
  snapshotAt(world.last);
  assert.equal(kept.floor(0), world.last, "the log is kept for the new one");
});

test("entries that cannot commit without the follower do not end its transfer", () => {
  const { world, kept, snapshotAt } = leader();
  snapshotAt(10);
  const transfer = kept.transfer(two);
  world.unapplied = 900 * mib;
  world.last = 10 + world.unapplied;
  kept.check(0);
  assert.deepEqual([transfer.signal.aborted, world.warnings], [false, []]);
  world.unapplied = 0;
  kept.check(0);
  assert.equal(transfer.signal.aborted, true, "a new snapshot releases them once they are applied");
});

test("a member that installs its snapshot has longer, but not without end", async () => {
  const { world, kept, snapshotAt } = leader();
  snapshotAt(0);
  const transfer = kept.transfer(two);
  for await (const _ of transfer.follow(300 * mib, chunks(3)));
  transfer.end();
  Object.assign(world.follower, { state: "probe", pendingSnapshot: 0 });
  world.nowMs = 60_000;
  world.last = 2400 * mib;
  kept.check(0);
  assert.equal(kept.floor(0), 0);
  world.last++;
  kept.check(0);
  assert.equal(kept.floor(0), Number.POSITIVE_INFINITY);
  assert.equal(world.warnings.length, 1);
  kept.check(0);
  assert.equal(world.warnings.length, 1, "it is said once");
});

test("the log that is kept leaves half of the free space, also where that is little", async () => {
  const { world, kept, snapshotAt } = leader();
  snapshotAt(0);
  const check = async () => {
    world.nowMs += 1000;
    kept.check(0);
    // The free space that was read takes effect at the next check.
    await undefined;
    kept.check(0);
    return kept.floor(0);
  };
  world.last = 600 * mib;
  world.free = 600 * mib;
  assert.equal(await check(), 0);
  world.free--;
  world.last++;
  assert.equal(await check(), Number.POSITIVE_INFINITY);
  snapshotAt(world.last);
  world.last += 250 * mib;
  world.free = 250 * mib;
  assert.equal(await check(), world.last - 250 * mib);
  world.free--;
  world.last++;
  assert.equal(await check(), Number.POSITIVE_INFINITY);
});

test("a small disk keeps less, and a transfer goes on while its entries are in memory", () => {
  for (const isInMemory of [true, false]) {
    const { world, kept, snapshotAt } = leader(450 * mib);
    snapshotAt(1);
    const transfer = kept.transfer(two);
    world.firstIndex = isInMemory ? 2 : 3;
    world.last = 50 * mib + 1;
    kept.check(0);
    assert.equal(kept.floor(0), 1, "a third of the disk, less the state");
    world.last++;
    kept.check(0);
    assert.equal(kept.floor(0), Number.POSITIVE_INFINITY);
    assert.equal(transfer.signal.aborted, !isInMemory);
  }
});

test("a member with peers keeps 64 MiB of recent log, but not the first entry", () => {
  const { world, kept } = leader();
  world.isLeader = false;
  world.last = 100;
  assert.equal(kept.recentFrom(), 1);
  world.last = 100 * mib;
  assert.equal(kept.recentFrom(), 36 * mib - 1);
  world.hasPeers = false;
  assert.equal(kept.recentFrom(), Number.POSITIVE_INFINITY);
});

test("on a small disk the recent log gives way to the state, down to one segment", () => {
  const { world, kept } = leader(1024 * mib);
  world.last = 1000 * mib;
  const keptMiB = [0, 192, 224, 256, 700].map((stateMiB) => {
    world.stateBytes = stateMiB * mib;
    return (world.last - 1 - kept.recentFrom()) / mib;
  });
  assert.deepEqual(keptMiB, [64, 64, 32, 8, 8]);
});

test("on a small disk the cut of a lone member leaves one segment at most", () => {
  const { world, kept } = leader(1024 * mib, Number.POSITIVE_INFINITY);
  Object.assign(world, { last: 1000 * mib, stateBytes: 0, hasPeers: false });
  assert.equal(world.last - 1 - kept.catchupFrom(world.last), 8 * mib);
});
