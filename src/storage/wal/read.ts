// Replays the WAL at startup into entries, hard state and snapshot markers.

import { entryBytes } from "../../core/raft/index.ts";
import type { Entry, HardState, LogPosition } from "../../core/raft/types.ts";
import type { Index, MemberId, Term } from "../../core/types.ts";
import { replaceMemberAdvice } from "../../lib/advice.ts";
import type { Disk } from "../../ports/index.ts";
import { ProtoError, raftpb, walpb } from "../../proto/index.ts";
import { decodeMetadata, RecordType } from "./format.ts";
import { EntryPositions } from "./positions.ts";
import { type LogEnd, type ScanPlace, scanLog } from "./scan.ts";
import { checkSequence, listSegments, type SegmentName } from "./segments.ts";
import { Terms } from "./terms.ts";
import {
  type ChooseSnapshot,
  type WalContents,
  WalError,
  type WalMetadata,
  type WalSnapshot,
} from "./types.ts";

/** What a reader saves memory on. */
interface ReadLimits {
  /** Gives what to keep of each entry. */
  readonly shrink?: (entry: Entry) => Entry;
  /** Of the entries below `reached`, only about this many bytes are kept. Default: all above the marker. */
  readonly appliedBytes?: number | undefined;
  /** The same for all committed entries. The caller must read the others again, by `positions`. */
  readonly committedBytes?: number | undefined;
}

/** Entries are dropped in batches, because each drop moves the others. */
const dropShare = 1 / 8;

/** The result of `readLog`. */
export interface ReadLog {
  readonly segments: SegmentName[];
  /** About how many bytes each segment has in records, by sequence number. */
  readonly sizes: ReadonlyMap<number, number>;
  readonly contents: WalContents;
  readonly end: LogEnd;
  /** The index of the last entry or marker. The next segment's name is derived from it. */
  readonly lastIndex: number;
  /** Covers all entries in the segments, also those that `contents` leaves out. */
  readonly positions: EntryPositions;
  /** Covers the entries from the chosen marker on. */
  readonly terms: Terms;
}

/**
 * Reads the whole log without changing it. Rejects with WalError. To save memory, entries below the
 * newest marker at or before `reached` are dropped, so `choose` must not pick an older marker.
 */
export async function readLog(
  disk: Disk,
  dir: string,
  choose: ChooseSnapshot,
  reached: number = 0,
  limits: ReadLimits = {},
): Promise<ReadLog> {
  const segments = await listSegments(disk, dir);
  checkSequence(dir, segments);
  const log = new Log((segments[0] as SegmentName).firstIndex, reached, limits);
  const sizes = new Map<number, number>();
  const end = await scanLog(disk, dir, segments, (type, data, bad, place) => {
    sizes.set(place.segment.seq, place.offset + data.byteLength);
    log.take(type, data, bad, place);
  });
  const contents = await log.contents(dir, choose);
  const { lastIndex, positions } = log;
  const terms = log.terms.from(contents.snapshot);
  return { segments, sizes, contents, end, lastIndex, positions, terms };
}

/** Reads only the member and cluster id, from the start of the oldest segment. */
export async function readMetadata(disk: Disk, dir: string): Promise<WalMetadata> {
  const segments = await listSegments(disk, dir);
  checkSequence(dir, segments);
  let metadata: WalMetadata | undefined;
  const enough = new Error("the metadata was read");
  try {
    await scanLog(disk, dir, segments.slice(0, 1), (type, data) => {
      if (type === RecordType.metadata) metadata = decodeMetadata(data);
      throw enough; // it is the first record of every segment
    });
  } catch (error) {
    if (error !== enough) throw error;
  }
  if (metadata !== undefined) return metadata;
  throw new WalError(
    "metadata",
    dir,
    -1,
    "the log has no metadata record with a member id",
    replaceMemberAdvice,
  );
}

/** Collects the records of a scan. */
class Log {
  lastIndex = 0;
  readonly positions: EntryPositions;
  terms = new Terms({ index: 0, term: 0 as Term });
  #metadata: WalMetadata | undefined;
  #hardState: HardState = { term: 0 as Term, vote: 0n as MemberId, commit: 0 as Index };
  readonly #markers: WalSnapshot[] = [];
  /** Index of the last received snapshot; its marker took the place of the log before it. */
  #received = 0;
  /** Entries #base + 1, #base + 2, ... */
  #entries: Entry[] = [];
  #base: number;
  /** The log is whole above this index. Entries from here to #base were dropped to save memory. */
  #wholeAbove: number;
  /** The last of those. */
  #dropped: LogPosition | undefined;
  /** The bytes that were read since the last drop. */
  #newBytes = 0;
  readonly #reached: number;
  readonly #limits: ReadLimits;

  /** `firstIndex` is that of the oldest segment. Earlier entries were released. */
  constructor(firstIndex: number, reached: number, limits: ReadLimits) {
    this.#base = Math.max(0, firstIndex - 1);
    this.#wholeAbove = this.#base;
    this.#reached = reached;
    this.#limits = limits;
    this.positions = new EntryPositions(
      this.#base as Index,
      this.#base === 0 ? (0 as Term) : undefined,
    );
  }

  take(type: number, data: Uint8Array, bad: (what: string) => WalError, at: ScanPlace): void {
    try {
      switch (type) {
        case RecordType.metadata:
          this.#takeMetadata(decodeMetadata(data), bad);
          return;
        case RecordType.entry:
          this.#takeEntry(raftpb.decodeEntry(data), bad);
          this.positions.note(this.lastIndex, at.segment, at.offset, at.crc);
          return;
        case RecordType.hardState:
          this.#takeHardState(raftpb.decodeHardState(data), bad);
          return;
        case RecordType.snapshot:
          this.#takeMarker(walpb.decodeSnapshot(data));
          return;
        default:
          throw bad(`a record has the unknown type ${type}`);
      }
    } catch (error) {
      if (error instanceof ProtoError) throw bad(`a record cannot be decoded (${error.message})`);
      throw error;
    }
  }

  /** The log from the snapshot that `choose` picks. Throws WalError if part of it is missing. */
  async contents(dir: string, choose: ChooseSnapshot): Promise<WalContents> {
    const metadata = this.#metadata;
    if (metadata === undefined) {
      throw new WalError(
        "metadata",
        dir,
        -1,
        "the log has no metadata record with a member id",
        replaceMemberAdvice,
      );
    }
    // A received snapshot is always committed, even if a crash lost the hard state that follows it.
    const committed = Math.max(this.#hardState.commit, this.#received);
    const valid = this.#markers.filter((m) => m.index <= committed);
    const snapshot = await choose(valid);
    const marker = this.#markers.find(
      (m) => m.index === snapshot.index && m.term === snapshot.term,
    );
    if (marker === undefined) {
      const what = `no marker for the snapshot at index ${snapshot.index}, term ${snapshot.term}`;
      throw new WalError("snapshot", dir, -1, what, replaceMemberAdvice);
    }
    if (this.#wholeAbove > snapshot.index) {
      const what = `entries ${snapshot.index + 1} to ${this.#wholeAbove} are missing`;
      throw new WalError("hole", dir, -1, what, replaceMemberAdvice);
    }
    const dropped = this.#dropped;
    const base = dropped !== undefined && dropped.index > marker.index ? dropped : marker;
    const entries = this.#entries.slice(base.index - this.#base);
    return { metadata, hardState: this.#hardState, base, entries, snapshot: marker };
  }

  #takeMetadata(metadata: WalMetadata, bad: (what: string) => WalError): void {
    const before = this.#metadata;
    if (
      before !== undefined &&
      (before.nodeId !== metadata.nodeId || before.clusterId !== metadata.clusterId)
    ) {
      throw bad("the segment belongs to another member or cluster than the previous segment");
    }
    this.#metadata = metadata;
  }

  /** No checksum covers a record's type. An entry that is read as a hard state has its type for a term. */
  #takeHardState(state: HardState, bad: (what: string) => WalError): void {
    if (state.term < this.#hardState.term) {
      throw bad(`the term falls from ${this.#hardState.term} to ${state.term}`);
    }
    this.#hardState = state;
  }

  /** A later record replaces the entry at its index and all entries after it. */
  #takeEntry(entry: Entry, bad: (what: string) => WalError): void {
    // A hard state that is read as an entry has its vote for a term. Any other vote is too large to decode.
    if (entry.term === 0) throw bad(`entry ${entry.index} has no term`);
    const place = entry.index - 1 - this.#base;
    if (place < 0) {
      this.#restartAbove(entry.index - 1, []);
    } else if (place > this.#entries.length) {
      throw bad(`entry ${entry.index} follows entry ${this.#base + this.#entries.length}`);
    } else {
      this.#entries.length = place;
    }
    const { shrink, appliedBytes = Infinity, committedBytes = Infinity } = this.#limits;
    this.#entries.push(shrink?.(entry) ?? entry);
    this.lastIndex = entry.index;
    this.terms.note(entry);
    this.#newBytes += entryBytes(entry);
    if (this.#newBytes <= dropShare * Math.min(appliedBytes, committedBytes)) return;
    this.#newBytes = 0;
    this.#dropBelow(this.#reached, appliedBytes);
    const canReadAgain = this.positions.first <= Math.max(this.#reached, this.#received);
    if (canReadAgain) this.#dropBelow(this.lastIndex, committedBytes);
  }

  /** An entry below `limit` may still be replaced by a later record, unless it is committed. */
  #dropBelow(limit: number, keptBytes: number): void {
    if (keptBytes === Infinity) return;
    const entries = this.#entries;
    let count = Math.min(limit, this.#hardState.commit, this.lastIndex) - 1 - this.#base;
    for (let bytes = 0; count > 0; count--) {
      bytes += entryBytes(entries[count - 1] as Entry);
      if (bytes > keptBytes) break;
    }
    if (count <= 0) return;
    const { index, term } = entries[count - 1] as Entry;
    this.#dropped = { index, term };
    this.#base = index;
    entries.splice(0, count);
  }

  #restartAbove(index: number, entries: Entry[]): void {
    this.#entries = entries;
    this.#base = index;
    this.#wholeAbove = index;
    this.#dropped = undefined;
  }

  /**
   * A marker belongs to a received snapshot if it is beyond the log, or if its term differs from
   * the entry at its index. Such a snapshot replaces all earlier entries.
   */
  #takeMarker(marker: WalSnapshot): void {
    this.#markers.push(marker);
    if (marker.index > this.lastIndex) this.lastIndex = marker.index;
    const place = marker.index - 1 - this.#base;
    if (marker.index === 0 || place < 0) return;
    if (this.#entries[place]?.term === marker.term) {
      // Drop entries only for a marker that is already committed. Any other may turn out invalid.
      if (marker.index <= Math.min(this.#reached, this.#hardState.commit)) {
        this.#restartAbove(marker.index, this.#entries.slice(place + 1));
      }
      return;
    }
    this.#restartAbove(marker.index, []);
    this.#received = marker.index;
    this.positions.restart(marker.index, marker.term);
    this.terms = new Terms(marker);
  }
}
