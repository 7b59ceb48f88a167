/**
 * Checks what members use against their budgets: memory, disk, log, snapshots, time, and the work of
 * one turn. Exceeding a budget fails the run.
 */

import type { Member } from "../../../src/server/index.ts";
import { logBudgets } from "../../../src/server/options.ts";
import type { World2 } from "./cluster.ts";
import type { Host } from "./host.ts";
import { snapDir, walDir } from "./options.ts";
import type { MemberSwarm } from "./swarm.ts";
import { meterFetches, meterTurns } from "./turn-meter.ts";

export type Budget =
  | "memory: tier"
  | "memory: tier at rest"
  | "memory: dirty rows"
  | "memory: Raft's log at rest"
  | "memory: watch stream"
  | "disk: engines at rest"
  | "disk: received snapshots at rest"
  | "disk: log entries at rest"
  | "disk: log kept for followers"
  | "catch-up: snapshots"
  | "catch-up: seconds"
  | "turn: keys"
  | "turn: bytes";

/**
 * The smallest tier has its hash table and two open slabs, for dirty and for clean rows. The oldest
 * dirty row and the oldest held row can each keep one more slab, of rows that are no longer needed.
 * With tiny slabs, the rows that v2 keeps reading have slabs of their own.
 */
const tierBytesMin = ({ slabBytes = 256 << 10 }: MemberSwarm): number =>
  4 * Math.max(slabBytes, 4_096) + (192 << 10);
/** What a row has besides its value. */
const rowOverheadBytes = 200;
const snapshotsToCatchUp = 3;
const secondsToCatchUp = 25;
/** How long a leader may keep too much log. Deleting it waits for a running cut. */
const releaseUs = 1_000_000;
const sampleUs = 100_000;
const restUs = 35_000_000;

type Use = readonly [budget: Budget, used: number, limit: number];

export class Budgets {
  readonly #cluster: World2;
  /** The size of the largest snapshot that a process has sent. */
  readonly #sentBytes = new WeakMap<Member, number>();
  /** Since when a leader has kept too much log without deleting its oldest segment. */
  readonly #over = new WeakMap<Member, { sinceUs: number; oldest: string | undefined }>();
  /** The snapshots that each host has received while catching up. */
  readonly #received = new Map<Host, number>();
  #catchUpSinceUs = 0;
  #isCatchingUp = false;
  #revisionsSeen: number;
  #revisionBytesMax = 0;
  #valueBytesMax = 0;

  constructor(w: World2) {
    this.#cluster = w;
    this.#revisionsSeen = w.witness.model.firstRevision;
    w.onBoot.push((host, member) => this.#watch(host, member));
    w.onCalm.push(() => {
      this.restartCatchUp();
      this.#isCatchingUp = true;
    });
    this.#sample();
  }

  /** A stream stops taking events at its budget, but a revision is never split. */
  watchStream(host: Host, queuedBytes: number, budgetBytes: number): void {
    this.#measureRevisions();
    this.#check(host, [
      "memory: watch stream",
      queuedBytes,
      budgetBytes + this.#revisionBytesMax + 1_000,
    ]);
  }

  #measureRevisions(): void {
    const { model } = this.#cluster.witness;
    while (this.#revisionsSeen < model.revision) {
      const changes = model.changes[++this.#revisionsSeen] ?? [];
      const bytes = changes.reduce(
        (sum, c) => sum + 200 + (c.now?.value.length ?? 0) + (c.before?.value.length ?? 0),
        0,
      );
      this.#revisionBytesMax = Math.max(this.#revisionBytesMax, bytes);
      for (const { now } of changes) {
        this.#valueBytesMax = Math.max(this.#valueBytesMax, now?.value.length ?? 0);
      }
    }
  }

  /** Counts the time and the snapshots that members need to catch up from now on. */
  restartCatchUp(): void {
    this.#catchUpSinceUs = this.#cluster.world.nowUs;
    this.#received.clear();
  }

  /** Call it when all members have caught up after the faults. */
  caughtUp(): void {
    const w = this.#cluster;
    this.#isCatchingUp = false;
    const seconds = (w.world.nowUs - this.#catchUpSinceUs) / 1e6;
    this.#check(undefined, ["catch-up: seconds", seconds, secondsToCatchUp]);
  }

  /** Call it when no client is active. Members get some time to give memory and space back. */
  async atRest(): Promise<void> {
    const w = this.#cluster;
    const isWithin = ([, used, limit]: Use): boolean => used <= limit;
    const untilUs = w.world.nowUs + restUs;
    do {
      await w.world.runAsync(w.world.nowUs + 500_000);
      // The tier evicts only when it is used. An empty fetch also ends the hold on the last one.
      for (const { member } of w.serving) await member?.state.backend.prefetch([]);
    } while (
      w.world.nowUs < untilUs &&
      !w.serving.every((h) => this.#usesAtRest(h).every(isWithin))
    );
    for (const host of w.serving) for (const use of this.#usesAtRest(host)) this.#check(host, use);
    w.world.check(undefined);
  }

  #usesAtRest({ member, disk }: Host): Use[] {
    if (member === undefined) return [];
    const { swarm } = this.#cluster;
    const names = [...disk.sizes(snapDir).keys()];
    const count = (pattern: RegExp): number => names.filter((name) => pattern.test(name)).length;
    const entries =
      member.appliedIndex - Math.max(newestMarker(names), this.#cluster.witness.baseIndex);
    return [
      [
        "memory: tier at rest",
        member.state.backend.tierBytes,
        swarm.tierBytes + tierBytesMin(swarm),
      ],
      ["memory: Raft's log at rest", member.raftLogBytes, logBudgets(member.options).memoryBytes],
      ["disk: engines at rest", count(/^db/), 1],
      ["disk: received snapshots at rest", count(/\.snap\.db/), 0],
      ["disk: log entries at rest", entries, swarm.snapshotCount + swarm.catchupEntries],
    ];
  }

  #watch(host: Host, member: Member): void {
    const w = this.#cluster;
    const { state } = member;
    const { actor } = host;
    const { writeBehind, tierBytes } = w.swarm;
    const { keysOfTurn, bytesOfTurn } = state;
    const check = (use: Use): void => {
      if (!actor.dead) this.#check(host, use);
    };
    meterTurns(state, (sizes, puts) => {
      // A delete with previous values reads one row and writes one for each key.
      // A put counts as half a key, and may read its previous value.
      check(["turn: keys", Math.max(puts, sizes.length - puts), 2 * keysOfTurn + 2]);
      const bytes = sizes.reduce((sum, size) => sum + size, 0);
      // The last step may read one row and write another.
      const beyond = 2 * Math.max(0, ...sizes) + rowOverheadBytes * sizes.length;
      check(["turn: bytes", bytes, bytesOfTurn + beyond]);
    });
    const heldFetches = meterFetches(state);
    const apply = state.apply.bind(state);
    state.apply = (...request) => {
      const { dirtyBytes } = state.backend;
      check(["memory: dirty rows", dirtyBytes, writeBehind?.dirtyBytesMax ?? 64 << 20]);
      return apply(...request);
    };
    const commit = state.commit.bind(state);
    state.commit = (at, term) => {
      commit(at, term);
      const { dirtyBytes, tierBytes: used } = state.backend;
      this.#measureRevisions();
      const heldBytes = heldFetches() * (bytesOfTurn + this.#valueBytesMax + rowOverheadBytes);
      // The end of a slab stays empty if the next row does not fit.
      check([
        "memory: tier",
        used,
        tierBytes + tierBytesMin(w.swarm) + 2 * (dirtyBytes + heldBytes),
      ]);
    };
    const open = member.openSnapshot.bind(member);
    member.openSnapshot = async (message) => {
      const out = await open(message);
      this.#sentBytes.set(member, Math.max(out.sizeBytes, this.#sentBytes.get(member) ?? 0));
      return out;
    };
    const receive = member.receiveSnapshot.bind(member);
    member.receiveSnapshot = async (message, body, form) => {
      await receive(message, body, form);
      if (!this.#isCatchingUp) return;
      const received = (this.#received.get(host) ?? 0) + 1;
      this.#received.set(host, received);
      check(["catch-up: snapshots", received, snapshotsToCatchUp]);
    };
  }

  #sample(): void {
    this.#cluster.world.after(sampleUs, undefined, "timer", () => {
      for (const host of this.#cluster.serving) this.#checkKeptLog(host);
      this.#sample();
    });
  }

  /** The limit is that of src/server/snapshots/DESIGN.md#keeping-the-log-for-followers. */
  #checkKeptLog(host: Host): void {
    const { world, swarm } = this.#cluster;
    const member = host.member as Member;
    const snapshotBytes = Math.max(this.#sentBytes.get(member) ?? 0, member.sizes.logicalBytes);
    const usual = Math.max(2 * (swarm.keptLogBytes ?? 256 << 20), 8 * snapshotBytes);
    const diskBytes = member.options.diskBudget?.sizeBytes ?? Number.POSITIVE_INFINITY;
    const limit = Math.min(Math.max(usual, swarm.recentLogBytes), diskBytes / 3);
    const kept = bytesBelowMarker(host);
    const { writesStallUntilUs, readsStallUntilUs } = host.engines.faults;
    const isHeldUp =
      host.actor.paused || Math.max(writesStallUntilUs, readsStallUntilUs) > world.nowUs;
    if (kept > 0) this.#cluster.happened("log kept for a follower");
    if (kept <= limit || isHeldUp || !member.isLeader) this.#over.delete(member);
    else {
      const [oldest] = [...host.disk.sizes(walDir).keys()].filter((name) => name.endsWith(".wal"));
      const over = this.#over.get(member);
      if (over === undefined || over.oldest !== oldest)
        this.#over.set(member, { sinceUs: world.nowUs, oldest });
      else if (world.nowUs - over.sinceUs > releaseUs)
        this.#check(host, ["disk: log kept for followers", kept, limit]);
    }
  }

  #check(host: Host | undefined, [budget, used, limit]: Use): void {
    if (used <= limit) return;
    this.#cluster.fail(`${host?.name ?? "the cluster"} exceeds "${budget}": ${used} > ${limit}`);
  }
}

/** The index in a file name of the form `<number>-<index>.<suffix>`. */
const indexIn = (name: string): number => Number.parseInt(name.slice(17, 33), 16);

const newestMarker = (names: readonly string[]): number =>
  Math.max(0, ...names.filter((name) => name.endsWith(".snap")).map(indexIn));

/**
 * The size of the WAL segments that the member itself no longer needs. The oldest does not count,
 * because a follower may need only its last entry.
 */
function bytesBelowMarker({ disk, log }: Host): number {
  const marker = log?.marker ?? 0;
  const segments = [...disk.sizes(walDir)].filter(([name]) => name.endsWith(".wal"));
  const below = segments.filter(([name]) => indexIn(name) < marker).slice(1, -1);
  return below.reduce((sum, [, bytes]) => sum + bytes, 0);
}
