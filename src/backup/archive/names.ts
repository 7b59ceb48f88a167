/**
 * The keys of a log archive, below `<namespace>/<cluster>/archive/`:
 *
 *   histories/<history>.json
 *   <history>/log/<last>-<end>-<level>-<after>-<revision>-<due>-<random>.seg
 *   <history>/proofs/<time>-<from index>-<to index>-<from>-<to>-<milliseconds>-<passed|failed>.json
 *   <history>/rejected/<name of a segment or a backup>.json
 *   <history>/sealed/<hash of the recipients>-<index>.json
 *   <history>/stopped/<last>-<end>.json
 *   handovers/<id>.<ready|outcome>.json (handovers.ts)
 *   handovers/<id>.<ready|outcome>.json.vote-<round>-<hash> (../storage/first-writer.ts)
 *
 * Numbers are decimal, and times are milliseconds since the epoch. Those that give the order have 16 digits.
 *
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import { randomBytes } from "node:crypto";
import { timeMsMax } from "../catalog/shapes.ts";
import type { Job } from "../job.ts";
import { archivePrefix, baseName, shortHash } from "../object-keys.ts";
import type { StoredObject } from "../types.ts";

/** The archive of one cluster. */
export interface ArchiveStore extends Pick<Job, "destination" | "keys"> {
  /** `<namespace>/<cluster>/`. */
  readonly prefix: string;
  /** Called with the approximate size of the frames that have just been written or read. */
  readonly onFrame?: (bytes: number) => void;
}

/** Where an archive is stored. That is enough for all work that needs no encryption keys. */
export type ArchivePlace = Pick<ArchiveStore, "destination" | "prefix" | "onFrame">;

/** The fields of a segment's name. */
export interface SegmentFacts {
  /** It has the entries after the index `after`, through `last`. It is empty if they are equal. */
  readonly after: number;
  readonly last: number;
  /** The log through `last` gives the state at every time up to this one. */
  readonly endMs: number;
  /** After the entry `last`. 0 if it is unknown. */
  readonly revision: number;
  /** The deadline of the next segment: a running archiver stores it by this time. */
  readonly dueMs: number;
  /** 0 as the archiver wrote it, and higher after a merge. */
  readonly level: number;
}

export interface Segment extends SegmentFacts, StoredObject {}

/** The result of a replay from one base to a later one. */
export interface ProofName {
  /** When it ended. */
  readonly timeMs: number;
  readonly fromIndex: number;
  readonly toIndex: number;
  readonly fromMs: number;
  readonly toMs: number;
  readonly restoreMs: number;
  readonly hasPassed: boolean;
}

/** An idle cluster gets a segment at least this often, unless the interval is longer. */
export const idlePauseMsMax = 5 * 60_000;

/** The deadline of the next segment allows this long for its batch to arrive and to be stored. */
export const deadlineMarginMs = 2000;

export const newHistoryId = (): string => randomBytes(8).toString("hex");

export const historiesPrefix = (prefix: string): string => `${archivePrefix(prefix)}histories/`;
export const historyKey = (prefix: string, id: string): string =>
  `${historiesPrefix(prefix)}${id}.json`;
/**
 * In this folder, `log/` sorts first. known.ts relies on that to list the other folders with the
 * end of the log.
 */
export const historyFolder = (prefix: string, id: string): string =>
  `${archivePrefix(prefix)}${id}/`;
export const logPrefix = (prefix: string, id: string): string => `${historyFolder(prefix, id)}log/`;

export const rejectionKey = (prefix: string, id: string, name: string): string =>
  `${archivePrefix(prefix)}${id}/rejected/${name}.json`;

const padded = (number: number): string => String(number).padStart(16, "0");

/** Sorts before the keys of all segments that end at this point or later. */
export const segmentKeyStart = (prefix: string, id: string, last: number, endMs: number): string =>
  `${logPrefix(prefix, id)}${padded(last)}-${padded(endMs)}`;

/** A merged segment sorts after its parts, so a listing that misses a deleted part finds it. */
export function newSegmentKey(prefix: string, id: string, name: SegmentFacts): string {
  const { last, endMs, level, after, revision, dueMs } = name;
  const rest = [level, after, revision, dueMs, randomBytes(4).toString("hex")];
  return `${segmentKeyStart(prefix, id, last, endMs)}-${rest.join("-")}.seg`;
}

export function proofKey(prefix: string, id: string, name: ProofName): string {
  const { timeMs, fromIndex, toIndex, fromMs, toMs, restoreMs, hasPassed } = name;
  const parts = [
    padded(timeMs),
    fromIndex,
    toIndex,
    fromMs,
    toMs,
    restoreMs,
    hasPassed ? "passed" : "failed",
  ];
  return `${archivePrefix(prefix)}${id}/proofs/${parts.join("-")}.json`;
}

export function sealedKey(
  prefix: string,
  id: string,
  recipients: readonly string[],
  index: number,
): string {
  const whose = shortHash(recipients.join());
  return `${archivePrefix(prefix)}${id}/sealed/${whose}-${padded(index)}.json`;
}

export function parseSealedName(key: string): { whose: string; index: number } | undefined {
  const [, whose, index] = /\/sealed\/([0-9a-f]{16})-(\d{16})\.json$/.exec(key) ?? [];
  return whose === undefined ? undefined : { whose, index: Number(index) };
}

const stopsPrefix = (prefix: string, id: string): string => `${historyFolder(prefix, id)}stopped/`;

/** These keys sort like the ends of the log that they name. */
export const stopKey = (prefix: string, id: string, last: number, endMs: number): string =>
  `${stopsPrefix(prefix, id)}${padded(last)}-${padded(endMs)}.json`;

export const isStopKey = (key: string): boolean => /\/stopped\/\d{16}-\d{16}\.json$/.test(key);

/** The history that a key below the archive belongs to. */
export function historyOfKey(prefix: string, key: string): string | undefined {
  const pattern =
    /^(?:histories\/([0-9a-f]{16})\.json|([0-9a-f]{16})\/(?:log|proofs|rejected|sealed|stopped)\/[^/]+)$/;
  const [, ofRecord, ofFolder] = pattern.exec(key.slice(archivePrefix(prefix).length)) ?? [];
  return ofRecord ?? ofFolder;
}

/** The first six numbers of a name. */
function numbersOf(
  key: string,
  pattern: RegExp,
): [number, number, number, number, number, number] | undefined {
  if (!pattern.test(key)) return undefined;
  const numbers = baseName(key).split("-", 6).map(Number);
  const isValid = numbers.every((it) => it <= timeMsMax);
  return isValid ? (numbers as [number, number, number, number, number, number]) : undefined;
}

export function parseSegment(object: StoredObject): Segment | undefined {
  const numbers = numbersOf(object.key, /\/log\/\d{16}-\d{16}-\d(-\d{1,16}){3}-[0-9a-f]{8}\.seg$/);
  if (numbers === undefined) return undefined;
  const [last, endMs, level, after, revision, dueMs] = numbers;
  if (after > last) return undefined;
  // A spread would give each of very many segments a second block of memory.
  const { key, sizeBytes, modifiedMs } = object;
  return { key, sizeBytes, modifiedMs, after, last, endMs, revision, dueMs, level };
}

export function parseProofName(key: string): ProofName | undefined {
  const numbers = numbersOf(key, /\/proofs\/\d{16}(-\d{1,16}){5}-(passed|failed)\.json$/);
  if (numbers === undefined) return undefined;
  const [timeMs, fromIndex, toIndex, fromMs, toMs, restoreMs] = numbers;
  return {
    timeMs,
    fromIndex,
    toIndex,
    fromMs,
    toMs,
    restoreMs,
    hasPassed: key.endsWith("passed.json"),
  };
}
