/**
 * Lets the voters cut their logs one after the other, so that a quorum's disks are free meanwhile
 * (src/server/snapshots/DESIGN.md#the-rota).
 */
import type { MemberId } from "../../core/types.ts";

/** A cut must come before RocksDB finds the memtable full, and flushes it by itself. */
const plannedShare = 7 / 8;
/** A flush of less than this share of a memtable is not worth a cut ahead of time. */
const leastShare = 1 / 32;
/** A quorum of fewer voters needs every disk, so it is better to load them all at once. */
const votersMin = 3;

interface RotaOptions {
  readonly id: MemberId;
  /** --snapshot-count. The log is divided into *rounds* of this many entries, from index 0 on. */
  readonly roundEntries: number;
  readonly memtableBytes: number;
  /** A slot is left out if it follows the member's last one sooner than this. */
  readonly pauseMs: number;
}

/** How far the member has applied its log, and the WAL's `savedBytes` at that time. */
export interface LogPoint {
  readonly index: number;
  readonly bytes: number;
}

/** Divides each round into *slots*, which go to the voters in the order of their IDs. */
export class Rota {
  readonly #options: RotaOptions;
  /** The entries' mean size is taken from the previous round's beginning on, so that members agree on it. */
  #previousRound: LogPoint;
  #round: LogPoint;
  #index: number;
  #slotMs = Number.NEGATIVE_INFINITY;

  constructor(options: RotaOptions, start: LogPoint) {
    this.#options = options;
    this.#previousRound = this.#round = start;
    this.#index = start.index;
  }

  /** Moves on to `to`, and returns whether the member should cut now. `uncutBytes` were logged since its last cut. */
  advance(to: LogPoint, voters: readonly MemberId[], uncutBytes: number, nowMs: number): boolean {
    const { id, roundEntries, memtableBytes, pauseMs } = this.#options;
    const from = this.#index;
    if (to.index <= from) return false;
    this.#index = to.index;
    if (Math.floor(to.index / roundEntries) > Math.floor(from / roundEntries)) {
      this.#previousRound = this.#round;
      this.#round = to;
    }
    if (voters.length < votersMin || !voters.includes(id)) return false;
    const cuts = this.#cutsPerRound(to);
    if (this.#ownSlots(to.index, voters, cuts) === this.#ownSlots(from, voters, cuts)) return false;
    const isRested = nowMs - this.#slotMs >= pauseMs;
    this.#slotMs = nowMs;
    return isRested && uncutBytes >= leastShare * memtableBytes;
  }

  /** For example, 10,000 entries of 8 kB need three cuts with a memtable of 32 MiB. */
  #cutsPerRound(to: LogPoint): number {
    const { roundEntries, memtableBytes } = this.#options;
    const since = this.#previousRound;
    const roundBytes = (roundEntries * (to.bytes - since.bytes)) / (to.index - since.index);
    return Math.max(1, Math.ceil(roundBytes / (plannedShare * memtableBytes)));
  }

  /** Grows by one wherever a slot of this member begins. */
  #ownSlots(index: number, voters: readonly MemberId[], cutsPerRound: number): number {
    const { id, roundEntries } = this.#options;
    const rank = voters.reduce((below, other) => below + (other < id ? 1 : 0), 0);
    const slot = Math.floor(((index % roundEntries) * cutsPerRound * voters.length) / roundEntries);
    const rounds = Math.floor(index / roundEntries);
    return rounds * cutsPerRound + Math.floor((slot - rank) / voters.length);
  }
}
