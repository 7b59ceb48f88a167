// Reads entries from an open WAL for followers that are catching up.

import type { LogPart } from "../../core/raft/index.ts";
import { type Entry, entryBytes } from "../../core/raft/index.ts";
import type { Term } from "../../core/types.ts";
import type { Disk, File } from "../../ports/index.ts";
import { ProtoError, raftpb, walpb } from "../../proto/index.ts";
import { crc32c } from "./crc32c.ts";
import { decodeFrameHeader, frameHeaderBytes, RecordType } from "./format.ts";
import type { EntryRun, ReadRoute } from "./positions.ts";
import { WalError } from "./types.ts";

/** What is read of a run whose end is not known, and at most of one that a replaced tail has made long. */
const runBytes = { usual: 512 << 10, max: 2 << 20 };
/** The entries of one read are decoded in one turn. */
const chunkEntries = 8000;

/**
 * Returns the term of entry `after` and the entries that follow it, stopping once they reach
 * `maxBytes`. Rejects with WalError if the log is damaged.
 */
export async function readEntries(
  disk: Disk,
  dir: string,
  route: ReadRoute,
  after: number,
  maxBytes: number,
): Promise<LogPart> {
  const entries: Entry[] = [];
  let term = route.term;
  let bytes = 0;
  const isEnough = () => term !== undefined && bytes >= maxBytes;
  const take = (entry: Entry): boolean => {
    if (entry.index === after) term = entry.term;
    else if (entry.index > after) {
      entries.push(entry);
      bytes += entryBytes(entry);
    }
    return !isEnough();
  };
  for (const [name, runs] of Map.groupBy(route.runs, ({ from }) => from.segment.name)) {
    if (isEnough()) break;
    const file = await disk.open(`${dir}/${name}`, { readOnly: true });
    try {
      const reader = new RunReader(file);
      for (const [at, run] of runs.entries()) {
        if (isEnough()) break;
        await reader.each(run, take, () => chunkEnd(runs.slice(at), maxBytes - bytes));
      }
    } finally {
      await file.close();
    }
  }
  return { term: term as Term, entries };
}

/**
 * How far to read for the first run and `bytes` more. Each read waits for a turn, and in each turn the
 * leader takes further writes. With short reads, a follower would never catch up.
 */
function chunkEnd(runs: readonly EntryRun[], bytes: number): number {
  const [first, second = first] = runs as [EntryRun, ...EntryRun[]];
  const isNeeded = ({ from }: EntryRun): boolean =>
    from.offset - second.from.offset < bytes && from.index - first.from.index < chunkEntries;
  const { from, end = from.offset + runBytes.usual } = runs.findLast(isNeeded) ?? first;
  return Math.min(end, from.offset + runBytes.max);
}

/** Goes through runs of one segment, in the order of their offsets. */
class RunReader {
  readonly #file: File;
  #offset = 0;
  #crc = 0;
  /** Entries are views of it, so one small entry can keep all of it alive. */
  #chunk: Uint8Array = new Uint8Array(0);
  #chunkAt = 0;
  #chunkEnd = (): number => 0;

  constructor(file: File) {
    this.#file = file;
  }

  /** Passes the entries to `take`, in order, until it returns false. `end` says how far to read ahead. */
  async each(run: EntryRun, take: (entry: Entry) => boolean, end: () => number): Promise<void> {
    [this.#offset, this.#crc, this.#chunkEnd] = [run.from.offset, run.from.crc, end];
    for (let index = run.from.index; index <= run.last;) {
      const record = await this.#next();
      if (record.type !== RecordType.entry) continue;
      const entry = this.#decode(() => raftpb.decodeEntry(record.data));
      if (entry.index !== index)
        throw this.#bad(`expected entry ${index}, found entry ${entry.index}`);
      if (!take(entry)) return;
      index++;
    }
  }

  async #next(): Promise<walpb.Record> {
    const header = decodeFrameHeader(await this.#bytes(frameHeaderBytes), 0);
    if (header.size === 0) throw this.#bad("the segment ends before the entries that were written");
    const frame = await this.#bytes(frameHeaderBytes + header.size);
    const record = this.#decode(() => walpb.decodeRecord(frame.subarray(frameHeaderBytes)));
    if (crc32c(record.data, this.#crc) !== record.crc)
      throw this.#bad("the record's checksum is wrong");
    this.#crc = record.crc;
    this.#offset += frame.byteLength + header.pad;
    return record;
  }

  /** Returns the next `length` bytes without advancing. */
  async #bytes(length: number): Promise<Uint8Array> {
    let from = this.#offset - this.#chunkAt;
    if (from + length > this.#chunk.byteLength) {
      const ahead = this.#chunkEnd() - this.#offset;
      const size = Math.max(length, ahead > 0 ? ahead : runBytes.usual);
      this.#chunk = await this.#file.read(this.#offset, size);
      this.#chunkAt = this.#offset;
      from = 0;
    }
    if (this.#chunk.byteLength < from + length) throw this.#bad("the file ends within a record");
    return this.#chunk.subarray(from, from + length);
  }

  #decode<T>(f: () => T): T {
    try {
      return f();
    } catch (error) {
      if (error instanceof ProtoError)
        throw this.#bad(`a record cannot be decoded (${error.message})`);
      throw error;
    }
  }

  #bad(what: string): WalError {
    const advice = "The disk has lost or changed data: replace this member before it is restarted";
    return new WalError("corrupt", this.#file.path, this.#offset, what, advice);
  }
}
