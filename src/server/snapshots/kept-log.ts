/**
 * Decides how much of the log stays on disk for followers that return or are catching up. Raft reads
 * those entries through Ready.logReads. See src/server/snapshots/DESIGN.md#keeping-the-log-for-followers.
 */
import type { ProgressStatus, Status } from "../../core/raft/index.ts";
import { hexId, type MemberId } from "../../core/types.ts";
import type { Clock, Logger } from "../../ports/index.ts";
import type { DiskBudget } from "../disk-budget.ts";

/** How long the log is kept for a member that is silent (etcd's releaseDelayAfterSnapshot). */
const silenceMs = 30_000;
/** A transfer without progress for this long counts as stalled. */
const standstillMs = 10_000;
/** The log grows this much between two cuts anyway. */
const usualBytesMin = 256 << 20;
/** A small disk has room for a state of this share (src/server/space/DESIGN.md#small-disks). */
const quotaShare = 1 / 4;
/** How often the disk's free space is read. */
const freeBytesMs = 1_000;

interface KeptLogOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly status: () => Status;
  readonly isLeader: () => boolean;
  readonly hasPeers: () => boolean;
  /** Size of the log from this index on. */
  readonly bytesFrom: (index: number) => number;
  /** The lowest index from which the log has at most this size. */
  readonly indexWithin: (bytes: number) => number;
  /** Estimates the size of a snapshot, for followers that have not been sent one. */
  readonly stateBytes: () => number;
  /** Free space of the log's disk. */
  readonly freeBytes: () => Promise<number>;
  /** --snapshot-catchup-entries. */
  readonly catchupEntries: number;
  /** The limit on the kept log is at least this, even for a small snapshot. Default: 256 MiB. */
  readonly bytesMin?: number | undefined;
  /** The size of the recent log, if the disk has room for it. */
  readonly recentBytes: number;
  /** Undefined on a large disk. */
  readonly diskBudget?: Pick<DiskBudget, "sizeBytes" | "segmentBytes"> | undefined;
}

/** A snapshot on its way to a member. */
interface Transfer {
  /** Aborted when the transfer must start over. */
  readonly signal: AbortSignal;
  /** Passes the chunks through and records the transfer's progress. */
  follow(sizeBytes: number, chunks: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array>;
  end(): void;
}

interface TrackedFollower {
  /** True from the start of a snapshot transfer until the follower is up to date. */
  isCatchingUp: boolean;
  lastActiveMs: number;
  /** Size of the last snapshot sent to the follower, or 0. */
  snapshotBytes: number;
  /** Entries below this index are no longer kept for the follower. */
  givenUp: number;
  sending: AbortController | undefined;
  /** When the last chunk was sent. Undefined before the first chunk and after the last. */
  movedMs: number | undefined;
}

interface Need {
  readonly id: MemberId;
  /** Index of the first entry that the follower needs. */
  readonly needs: number;
  readonly applied: number;
}

export class KeptLog {
  readonly #deps: KeptLogOptions;
  readonly #followers = new Map<MemberId, TrackedFollower>();
  /** The last reading. Infinite before the first reading and after a failed one. */
  #freeBytes = Number.POSITIVE_INFINITY;
  #freeReadMs = Number.NEGATIVE_INFINITY;

  constructor(options: KeptLogOptions) {
    this.#deps = options;
  }

  /** Where a cut puts its marker: before the catch-up entries, as far as they are in the recent log. */
  catchupFrom(applied: number): number {
    return Math.max(applied - this.#deps.catchupEntries, this.#recentAfter());
  }

  /**
   * Where the log begins that stays for a follower that returns. Every member with peers keeps it, since
   * any may be the leader by then. It lacks the first entry, because a snapshot serves a new member faster.
   */
  recentFrom(): number {
    return this.#deps.hasPeers() ? Math.max(1, this.#recentAfter()) : Number.POSITIVE_INFINITY;
  }

  /** On a small disk, the recent log gives way to the state, down to one segment. A lone member keeps only that. */
  #recentAfter(): number {
    const { recentBytes, diskBudget: disk, hasPeers, stateBytes, indexWithin } = this.#deps;
    const share = hasPeers() ? quotaShare : 0;
    const room = disk && Math.max(disk.segmentBytes, disk.sizeBytes * share - stateBytes());
    return indexWithin(Math.min(recentBytes, room ?? recentBytes)) - 1;
  }

  /**
   * The lowest index that a follower needs, or Infinity. Entries below `released` are already
   * deleted. A follower that needs those is ignored until it gets a snapshot.
   */
  floor(released: number): number {
    return this.#lowest(released)?.needs ?? Number.POSITIVE_INFINITY;
  }

  /** Stops keeping the log for a follower that exceeds its limit. Call this regularly. */
  check(released: number): void {
    const found = this.#lowest(released);
    if (found === undefined) return;
    const { id, needs, applied } = found;
    const follower = this.#followerOf(id);
    const kept = this.#deps.bytesFrom(needs);
    this.#readFreeBytes();
    if (kept <= this.#allowed(follower, kept)) return;
    // Entries that are not applied stay anyway, so a new snapshot would release nothing.
    if (needs >= applied) return;
    // Its next snapshot is at this index or above.
    follower.givenUp = applied;
    // On a small disk, the follower may still go on from the recent log, or from Raft's memory.
    const stays = Math.min(this.recentFrom(), this.#deps.status().firstIndex - 1);
    if (this.#deps.diskBudget !== undefined && needs >= stays) return;
    this.#deps.logger.warn("too much of the log is kept for a member: it gets a new snapshot", {
      "remote-peer-id": hexId(id),
      "snapshot-index": needs,
      "snapshot-bytes": follower.snapshotBytes,
      "wal-bytes": kept,
    });
    follower.sending?.abort(new Error("the log kept for this snapshot has grown too large"));
  }

  /** The limit on `kept` bytes of log for an archiver: that of a follower which is catching up. */
  allowedForArchiver(kept: number): number {
    this.#readFreeBytes();
    return this.#allowed({ snapshotBytes: 0, sending: undefined, movedMs: undefined }, kept);
  }

  /** A snapshot is about to be made for a member. */
  transfer(to: MemberId): Transfer {
    const { clock } = this.#deps;
    const follower = this.#followerOf(to);
    const sending = new AbortController();
    follower.isCatchingUp = true;
    follower.sending = sending;
    follower.movedMs = undefined;
    async function* follow(sizeBytes: number, chunks: AsyncIterable<Uint8Array>) {
      follower.snapshotBytes = sizeBytes;
      for await (const chunk of chunks) {
        sending.signal.throwIfAborted();
        follower.movedMs = clock.nowMs();
        yield chunk;
      }
      follower.movedMs = undefined;
    }
    return {
      signal: sending.signal,
      follow,
      end: () => {
        if (follower.sending === sending) follower.sending = undefined;
      },
    };
  }

  /**
   * The limit on the log kept for a follower. It must cover the writes made during the transfer, so
   * it grows with the snapshot. It is higher unless the transfer has stalled, because a new
   * snapshot would take as long. Half of the remaining disk space always stays free.
   */
  #allowed(
    f: Pick<TrackedFollower, "snapshotBytes" | "sending" | "movedMs">,
    kept: number,
  ): number {
    const size = f.snapshotBytes || this.#deps.stateBytes();
    const now = this.#deps.clock.nowMs();
    const standsStill = f.sending !== undefined && now - (f.movedMs ?? now) > standstillMs;
    const { bytesMin = usualBytesMin } = this.#deps;
    const most = standsStill ? Math.max(bytesMin, size) : Math.max(2 * bytesMin, 8 * size);
    return Math.min(most, (kept + this.#freeBytes) / 2, this.#spareBytes());
  }

  /** About half of what a small disk has left while the engine rewrites the state. */
  #spareBytes(): number {
    const diskBytes = this.#deps.diskBudget?.sizeBytes ?? Number.POSITIVE_INFINITY;
    return Math.max(diskBytes / 16, diskBytes / 3 - this.#deps.stateBytes());
  }

  #readFreeBytes(): void {
    const now = this.#deps.clock.nowMs();
    if (now - this.#freeReadMs < freeBytesMs) return;
    this.#freeReadMs = now;
    this.#deps.freeBytes().then(
      (bytes) => {
        this.#freeBytes = bytes;
      },
      () => {
        this.#freeBytes = Number.POSITIVE_INFINITY;
      },
    );
  }

  #lowest(released: number): Need | undefined {
    if (!this.#deps.isLeader()) {
      this.#followers.clear();
      return undefined;
    }
    const now = this.#deps.clock.nowMs();
    const status = this.#deps.status();
    let lowest: Need | undefined;
    for (const p of status.progress) {
      if (p.id === status.id) continue;
      const follower = this.#followerOf(p.id);
      if (p.recentActive) follower.lastActiveMs = now;
      if (p.state === "snapshot") follower.isCatchingUp = true;
      else if (this.#isInStep(p, status.applied)) follower.isCatchingUp = false;
      if (!follower.isCatchingUp) continue;
      const needs = needsFrom(p);
      if (needs < released || needs < follower.givenUp) continue;
      if (now - follower.lastActiveMs > silenceMs) continue;
      if (needs < (lowest?.needs ?? Number.POSITIVE_INFINITY)) {
        lowest = { id: p.id, needs, applied: status.applied };
      }
    }
    if (this.#followers.size >= status.progress.length) this.#forget(status);
    return lowest;
  }

  /** Whether the follower is close enough that a normal cut keeps what it needs. */
  #isInStep(p: ProgressStatus, applied: number): boolean {
    const stays = Math.max(0, applied - this.catchupFrom(applied));
    return p.state === "replicate" && applied - p.match <= stays / 2;
  }

  /** Drops the records of removed members. */
  #forget({ progress }: Status): void {
    for (const id of this.#followers.keys()) {
      if (!progress.some((p) => p.id === id)) this.#followers.delete(id);
    }
  }

  #followerOf(id: MemberId): TrackedFollower {
    let follower = this.#followers.get(id);
    if (follower === undefined) {
      follower = {
        isCatchingUp: false,
        lastActiveMs: this.#deps.clock.nowMs(),
        snapshotBytes: 0,
        givenUp: 0,
        sending: undefined,
        movedMs: undefined,
      };
      this.#followers.set(id, follower);
    }
    return follower;
  }
}

/** The index after which the follower's log continues. Raft needs that entry's term too. */
function needsFrom(p: ProgressStatus): number {
  if (p.state === "snapshot") return p.pendingSnapshot;
  return p.state === "probe" ? p.next - 1 : p.match;
}
