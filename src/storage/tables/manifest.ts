/**
 * RocksDB's MANIFEST: a log of edits, each a list of tags with their values. Source: RocksDB 10.5,
 * db/version_edit.{h,cc}.
 */

import { Cursor, varints } from "../../lib/bytes/varint.ts";
import { fragmentsOf, readRecords } from "./log-file.ts";

export interface ManifestTable {
  readonly level: number;
  readonly number: number;
  readonly size: number;
  /** The first and the last key, each with its suffix. */
  readonly smallest: Uint8Array;
  readonly largest: Uint8Array;
  /** The lowest and the highest sequence number. They order the tables of level 0. */
  readonly sequences: readonly [number, number];
}

export const manifestNumber = 1;
export const manifestName = "MANIFEST-000001";

const Tag = {
  comparator: 1,
  log: 2,
  nextFile: 3,
  lastSequence: 4,
  deletedFile: 6,
  previousLog: 9,
  oldestLog: 10,
  newFile: 100,
  newFileWithFields: 103,
  lastColumnFamily: 203,
} as const;
/** A tag with this bit has a sized value that a reader may skip. */
const skippableBit = 1 << 13;
const endOfFields = 1;

/** The tables must ascend in their numbers. */
export function encodeManifest(tables: readonly ManifestTable[]): Buffer {
  const lastSequence = tables.reduce((last, { sequences }) => Math.max(last, sequences[1]), 0);
  const nextFile = (tables.at(-1)?.number ?? manifestNumber) + 1;
  const edit = Buffer.concat([
    varints(Tag.comparator),
    sized(Buffer.from("leveldb.BytewiseComparator")),
    varints(Tag.log, 0, Tag.nextFile, nextFile, Tag.lastSequence, lastSequence),
    ...tables.flatMap(({ level, number, size, smallest, largest, sequences }) => [
      varints(Tag.newFile, level, number, size),
      sized(smallest),
      sized(largest),
      varints(...sequences),
    ]),
  ]);
  return Buffer.concat([...fragmentsOf(edit)]);
}

const sized = (bytes: Uint8Array): Buffer => Buffer.concat([varints(bytes.length), bytes]);

/** What the whole edits of a MANIFEST add up to. */
export interface ManifestState {
  readonly kind: "read";
  readonly tables: Set<number>;
  /** The newest write that the tables hold. */
  lastSequence: number;
  /** Bounds of the number of the oldest log that is not in a table. After an open, no edit has the number itself. */
  readonly firstLog: { from: number; below: number };
}

/** "unknown" means a tag that the pinned RocksDB does not write with Quoin's options. */
export async function readManifest(
  path: string,
): Promise<ManifestState | { kind: "flawed"; flaw: string } | { kind: "unknown" }> {
  const firstLog = { from: 0, below: Number.POSITIVE_INFINITY };
  const manifest: ManifestState = { kind: "read", tables: new Set(), lastSequence: 0, firstLog };
  let isKnown = true;
  const flaw = await readRecords(path, Number.POSITIVE_INFINITY, (edit) => {
    isKnown &&= applyEdit(manifest, new Cursor(edit));
  });
  if (flaw !== undefined) return { kind: "flawed", flaw };
  return isKnown ? manifest : { kind: "unknown" };
}

/** Returns false at an unknown tag. */
function applyEdit(manifest: ManifestState, edit: Cursor): boolean {
  const { tables, firstLog } = manifest;
  while (edit.at < edit.bytes.length) {
    const tag = edit.number();
    switch (tag) {
      case Tag.log:
        firstLog.from = edit.number();
        firstLog.below = Number.POSITIVE_INFINITY;
        break;
      case Tag.nextFile:
        firstLog.below = Math.min(firstLog.below, edit.number());
        break;
      case Tag.lastSequence:
        manifest.lastSequence = edit.number();
        break;
      case Tag.deletedFile:
        edit.number(); // the level
        tables.delete(edit.number());
        break;
      case Tag.newFile:
      case Tag.newFileWithFields:
        tables.add(takeNewFile(edit));
        while (tag === Tag.newFileWithFields && edit.number() > endOfFields) skipSized(edit);
        break;
      case Tag.previousLog:
      case Tag.oldestLog:
      case Tag.lastColumnFamily:
        edit.number();
        break;
      default:
        if (tag !== Tag.comparator && (tag & skippableBit) === 0) return false;
        skipSized(edit);
    }
  }
  return true;
}

/** Passes the values that `encodeManifest` writes for a table, and returns the table's number. */
function takeNewFile(edit: Cursor): number {
  edit.number(); // the level
  const number = edit.number();
  edit.number(); // the size
  skipSized(edit);
  skipSized(edit);
  edit.number(); // the sequences
  edit.number();
  return number;
}

const skipSized = (edit: Cursor): void => void edit.take(edit.number());
