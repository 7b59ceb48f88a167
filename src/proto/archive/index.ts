/**
 * The format of `LogBatch.entries`: each entry's term as a varint, then its data with a length.
 * Archives store these bytes, so the format cannot change.
 */
import type { LogBatch } from "../gen/quoinpb.ts";
import { Reader, sizeBlob, sizeCounter, Writer } from "../wire.ts";

/** An ordinary entry of the log. Its data is empty if a replay has nothing to do for it. */
export interface ArchivedEntry {
  readonly index: number;
  readonly term: number;
  readonly data: Uint8Array;
}

/** The entries must be consecutive, since only the batch's `firstIndex` is stored. */
export function packEntries(entries: readonly ArchivedEntry[]): Uint8Array {
  let size = 0;
  for (const { term, data } of entries) size += sizeCounter(term) + sizeBlob(data);
  const writer = new Writer(size);
  for (const { term, data } of entries) {
    writer.counter(term);
    writer.blob(data);
  }
  return writer.bytes;
}

/** The entries' data are views of the batch. Throws ProtoError. */
export function unpackEntries(batch: Pick<LogBatch, "firstIndex" | "entries">): ArchivedEntry[] {
  const reader = new Reader(batch.entries);
  const entries: ArchivedEntry[] = [];
  for (let index = batch.firstIndex; reader.pos < reader.end; index++) {
    entries.push({ index, term: reader.unsignedCounter(), data: reader.blob() });
  }
  return entries;
}

/** The checksum of a Position: the CRC-32 of an entry's data. zlib is loaded on first use. */
export const entryChecksum = (data: Uint8Array): number =>
  process.getBuiltinModule("node:zlib").crc32(data);
