// The Raft log in memory, and how much of it is durable, committed and applied.

import { replaceMemberAdvice } from "../../lib/advice.ts";
import { AssertionError, assert } from "../../lib/assert.ts";
import { emptyBytes } from "../../lib/bytes/bytes.ts";
import type { Index, Term } from "../types.ts";
import type { Config } from "./config.ts";
import { type Entry, EntryType, type Snapshot } from "./types.ts";

/**
 * The log lacks entries that this member acknowledged, because its disk was rolled back or lost
 * data. etcd panics with "tocommit is out of range" in this case.
 */
export class LostEntries extends AssertionError {
  constructor(commit: number, last: number) {
    super(
      `commit ${commit} is beyond the last entry ${last}: was the log damaged, cut or lost? ` +
        replaceMemberAdvice,
    );
  }
}

/** Added to an entry's payload size for the byte limits. */
const entryOverheadBytes = 64;
export const entryBytes = (e: Entry): number => e.data.length + entryOverheadBytes;

/** `entries.slice(start, limit)`, limited to `maxBytes` but with at least one entry. */
export function sliceBytes(
  entries: readonly Entry[],
  start: number,
  limit: number,
  maxBytes: number,
): Entry[] {
  let end = start;
  for (let bytes = 0; end < limit; end++) {
    bytes += entryBytes(entries[end] as Entry);
    if (bytes > maxBytes && end > start) break;
  }
  return entries.slice(start, end);
}

/** `termAt` returns this for an index outside the log in memory. */
export const unknownTerm = -1 as Term;

/** Replaces a dropped entry until the array is shifted, so that its buffer is freed. */
const hole: Entry = {
  term: 0 as Term,
  index: 0 as Index,
  type: EntryType.Normal,
  data: emptyBytes,
};

/** What is durable once a Ready is written. `last` is lowered if its entries are replaced. */
interface DurableClaim {
  last: Index;
  readonly snapshot: Index;
}

/** Work that `take` hands out. */
interface LogWork {
  readonly entries: Entry[];
  readonly snapshot: Snapshot | undefined;
}

const asIndex = (n: number): Index => n as Index;

/**
 * Holds the entries [firstIndex, lastIndex] and the term of the entry before them. Invariants:
 *
 * - firstIndex - 1 <= applied <= applying <= committed <= lastIndex
 * - stable <= handed <= lastIndex, and writing <= handed
 *
 * `handed` is the last index given out for writing, and `stable` the last durable one. `writing` is
 * the last one that may be applied before it is durable. Replacing a
 * follower's uncommitted tail lowers all three, and also the claims of pending Readys
 * (src/core/raft/DESIGN.md#durability).
 */
export class RaftLog {
  readonly #budget: number;
  readonly #maxApplyingBytes: number;
  /** #entries[i] has index #origin + i; below #first there are holes. */
  #entries: Entry[];
  #origin: Index;
  #first: Index;
  /** Term of the entry at firstIndex - 1. */
  #prevTerm: Term;
  #bytes = 0;
  /** `trim` has counted the entries up to this index in #finishedBytes. */
  #finished: number;
  #finishedBytes = 0;
  #committed: Index;
  #applying: Index;
  #applied: Index;
  #applyingBytes = 0;
  #handed: Index;
  #stable: Index;
  #writing: Index = asIndex(0);
  #claims: DurableClaim[] = [];
  /** A received snapshot that is not installed yet. */
  #snapshot: Snapshot | undefined;
  #snapshotHanded = false;

  constructor(
    base: { readonly index: Index; readonly term: Term },
    entries: readonly Entry[],
    marks: { readonly committed: Index; readonly applied: Index },
    limits: { budget: number; maxApplyingBytes: number },
  ) {
    this.#budget = limits.budget;
    this.#maxApplyingBytes = limits.maxApplyingBytes;
    this.#origin = this.#first = asIndex(base.index + 1);
    this.#prevTerm = base.term;
    this.#finished = base.index;
    this.#entries = [...entries];
    for (let i = 0; i < entries.length; i++) {
      const e = entries[i] as Entry;
      assert(
        e.index === base.index + 1 + i,
        `expected entry ${base.index + 1 + i}, found entry ${e.index}`,
      );
      this.#bytes += entryBytes(e);
    }
    const last = this.lastIndex;
    assert(
      base.index <= marks.applied && marks.applied <= marks.committed && marks.committed <= last,
      `log marks out of order: base ${base.index}, applied ${marks.applied}, committed ${marks.committed}, last ${last}`,
    );
    this.#committed = marks.committed;
    this.#applying = this.#applied = marks.applied;
    this.#handed = this.#stable = last;
  }

  get firstIndex(): Index {
    return this.#first;
  }
  get lastIndex(): Index {
    return asIndex(this.#origin + this.#entries.length - 1);
  }
  get lastTerm(): Term {
    return this.termAt(this.lastIndex);
  }
  get committed(): Index {
    return this.#committed;
  }
  get applied(): Index {
    return this.#applied;
  }
  get stable(): Index {
    return this.#stable;
  }
  get bytes(): number {
    return this.#bytes;
  }
  /** A received snapshot waits to be installed: nothing may be applied, and no campaign begun. */
  get snapshotPending(): boolean {
    return this.#snapshot !== undefined;
  }

  /** The term of the entry at `index`, or unknownTerm. */
  termAt(index: Index): Term {
    if (index >= this.#first) {
      const e = this.#entries[index - this.#origin];
      return e === undefined ? unknownTerm : e.term;
    }
    return index === this.#first - 1 ? this.#prevTerm : unknownTerm;
  }

  matches(index: Index, term: Term): boolean {
    return this.termAt(index) === term;
  }

  /** Whether a log with this last entry is at least as up to date as ours (paper 5.4.1). */
  isUpToDate(lastIndex: Index, lastTerm: Term): boolean {
    const ours = this.lastTerm;
    return lastTerm > ours || (lastTerm === ours && lastIndex >= this.lastIndex);
  }

  /** Adds a leader's new entries; each must be the next one. Entries are kept, not copied. */
  push(e: Entry): void {
    this.#entries.push(e);
    this.#bytes += entryBytes(e);
  }

  /**
   * Appends on a follower, after (prevIndex, prevTerm). Skips known entries and replaces a
   * conflicting tail. Returns the message's last index, or undefined if the previous entry does not
   * match.
   */
  maybeAppend(prevIndex: Index, prevTerm: Term, entries: readonly Entry[]): Index | undefined {
    if (!this.matches(prevIndex, prevTerm)) return undefined;
    let i = 0;
    while (i < entries.length) {
      const e = entries[i] as Entry;
      if (!this.matches(e.index, e.term)) break;
      i++;
    }
    if (i < entries.length) {
      const from = (entries[i] as Entry).index;
      assert(
        from > this.#committed,
        `entry ${from} conflicts with committed entry ${this.#committed}`,
      );
      this.#truncateFrom(from);
      for (; i < entries.length; i++) this.push(entries[i] as Entry);
    }
    return asIndex(prevIndex + entries.length);
  }

  /**
   * The largest index at or below `index` whose term is at most `term`; used by both sides to
   * skip whole terms while looking for the point where two logs meet (etcd log.go). An entry whose
   * term is not known counts as a possible match, with term 0.
   */
  findConflictByTerm(
    index: Index,
    term: Term,
    storedTerm?: Config["storedTerm"],
  ): { index: Index; term: Term } {
    for (let i = index as number; i > 0; i--) {
      const stored = i < this.#first ? storedTerm?.(asIndex(i)) : undefined;
      const ours = stored ?? this.termAt(asIndex(i));
      if (ours === unknownTerm) return { index: asIndex(i), term: 0 as Term };
      if (ours <= term) return { index: asIndex(i), term: ours };
    }
    return { index: 0 as Index, term: 0 as Term };
  }

  /** Entries from `from` (at least firstIndex) on, at most `maxBytes` but at least one. */
  slice(from: Index, to: Index, maxBytes: number): Entry[] {
    return sliceBytes(this.#entries, from - this.#origin, to - this.#origin + 1, maxBytes);
  }

  /** Raises the commit index; never lowers it. */
  commitTo(index: Index): void {
    if (index <= this.#committed) return;
    if (index > this.lastIndex) throw new LostEntries(index, this.lastIndex);
    this.#committed = index;
  }

  /** Is there a conf change among the committed entries that are not applied yet? */
  hasUnappliedConfChange(): boolean {
    for (let i = this.#applied + 1; i <= this.#committed; i++) {
      const e = this.#entries[i - this.#origin];
      if (e !== undefined && e.type !== EntryType.Normal) return true;
    }
    return false;
  }

  hasWork(): boolean {
    return this.#handed < this.lastIndex || (this.#snapshot !== undefined && !this.#snapshotHanded);
  }

  /** Hands out what must be written; `settle` must be called once for each call, in order. */
  take(): LogWork {
    const last = this.lastIndex;
    const entries = this.#handed < last ? this.#entries.slice(this.#handed + 1 - this.#origin) : [];
    const snapshot = this.#snapshotHanded ? undefined : this.#snapshot;
    this.#handed = last;
    this.#snapshotHanded = this.#snapshot !== undefined;
    this.#claims.push({ last, snapshot: snapshot?.metadata.index ?? asIndex(0) });
    return { entries, snapshot };
  }

  /** Marks the oldest pending `take` as durable. */
  settle(): void {
    const claim = this.#claims.shift();
    assert(claim !== undefined, "more Readys were reported as appended than were taken");
    if (claim.last > this.#stable) this.#stable = claim.last;
    if (claim.snapshot > 0) {
      if (this.#snapshot?.metadata.index === claim.snapshot) this.#snapshot = undefined;
      this.appliedTo(claim.snapshot);
    }
  }

  /** Lets the entries of the pending `take` at this position be applied before they are durable. */
  writing(position: number): void {
    const { last } = this.#claims[position] as DurableClaim;
    if (last > this.#writing) this.#writing = last;
  }

  /** Undoes the newest `take`, which must have been empty. */
  untake(): void {
    this.#claims.pop();
  }

  hasCommitted(): boolean {
    return (
      this.#snapshot === undefined &&
      this.#applyingBytes < this.#maxApplyingBytes &&
      this.#applying < this.#appliable()
    );
  }

  /** Committed entries to apply, as many as fit into the bytes allowed. */
  takeCommitted(): Entry[] {
    if (!this.hasCommitted()) return [];
    const room = this.#maxApplyingBytes - this.#applyingBytes;
    const entries = this.slice(asIndex(this.#applying + 1), this.#appliable(), room);
    for (const e of entries) this.#applyingBytes += entryBytes(e);
    this.#applying = asIndex(this.#applying + entries.length);
    return entries;
  }

  /** Raises the applied index. Returns the payload bytes of the newly applied entries. */
  appliedTo(index: Index): number {
    if (index <= this.#applied) return 0;
    assert(index <= this.#committed, `applied ${index} is beyond committed ${this.#committed}`);
    let payload = 0;
    const from = Math.max(this.#applied + 1, this.#first);
    const to = Math.min(index, this.#applying);
    for (let i = from; i <= to; i++) {
      const size = this.#at(i).data.length;
      payload += size;
      this.#applyingBytes -= size + entryOverheadBytes;
    }
    this.#applied = index;
    if (this.#applying <= index) {
      this.#applying = index;
      this.#applyingBytes = 0;
    }
    return payload;
  }

  /** Replaces the whole log by a snapshot that is to be installed. */
  restore(snapshot: Snapshot): void {
    const { index, term } = snapshot.metadata;
    this.#entries = [];
    this.#bytes = this.#finishedBytes = 0;
    this.#origin = this.#first = asIndex(index + 1);
    this.#finished = index;
    this.#prevTerm = term;
    this.#committed = index;
    this.#handed = index;
    this.#stable = this.#writing = asIndex(Math.min(this.#stable, index - 1));
    for (const claim of this.#claims) claim.last = asIndex(Math.min(claim.last, this.#stable));
    this.#snapshot = snapshot;
    this.#snapshotHanded = false;
  }

  /**
   * Drops the finished entries up to `index`, and more while they exceed the budget. An entry is
   * finished when it is applied and durable.
   */
  trim(index: number): void {
    const finished = Math.min(this.#applied, this.#stable);
    while (this.#finished < finished) this.#finishedBytes += entryBytes(this.#at(++this.#finished));
    while (
      this.#first <= finished &&
      (this.#first <= index || this.#finishedBytes > this.#budget)
    ) {
      const entry = this.#at(this.#first);
      this.#bytes -= entryBytes(entry);
      this.#finishedBytes -= entryBytes(entry);
      this.#prevTerm = entry.term;
      this.#entries[this.#first++ - this.#origin] = hole;
    }
    this.#shift();
  }

  #at(index: number): Entry {
    return this.#entries[index - this.#origin] as Entry;
  }

  #appliable(): Index {
    return asIndex(Math.min(this.#committed, Math.max(this.#stable, this.#writing)));
  }

  #truncateFrom(index: Index): void {
    const length = index - this.#origin;
    if (length >= this.#entries.length) return;
    for (let i = length; i < this.#entries.length; i++) {
      this.#bytes -= entryBytes(this.#entries[i] as Entry);
    }
    this.#entries.length = length;
    const last = asIndex(index - 1);
    if (this.#handed > last) this.#handed = last;
    if (this.#stable > last) this.#stable = last;
    if (this.#writing > last) this.#writing = last;
    for (const claim of this.#claims) if (claim.last > last) claim.last = last;
  }

  /** Shifts the array when at least half of it are holes: each entry moves O(1) times. */
  #shift(): void {
    const holes = this.#first - this.#origin;
    if (holes < 64 || holes * 2 < this.#entries.length) return;
    this.#entries = this.#entries.slice(holes);
    this.#origin = this.#first;
  }
}
