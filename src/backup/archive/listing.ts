/**
 * Lists an archive's objects, and sorts them by history.
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import { isSameObject } from "../catalog/record-cache.ts";
import { archivePrefix, isInRange } from "../object-keys.ts";
import type { ListingRange, StoredObject } from "../types.ts";
import {
  type ArchivePlace,
  historyKey,
  historyOfKey,
  isStopKey,
  logPrefix,
  parseProofName,
  parseSealedName,
  parseSegment,
  type Segment,
  segmentKeyStart,
} from "./names.ts";
import type { StoredProof } from "./proofs.ts";
import { byEnd, runsOf } from "./runs.ts";

/** A history's segments as they were last listed, in order of their keys. That includes rejected ones. */
export interface ListedLog {
  segments: Segment[];
}

/** The objects of one history. */
export interface HistoryObjects extends ListedLog {
  record: StoredObject | undefined;
  readonly proofs: StoredProof[];
  readonly rejections: string[];
  /** The keys of the notes about log that was encrypted for other public keys (sealed.ts). */
  readonly sealed: string[];
  /** The keys of the notes that an archiver has stopped in order (stops.ts). */
  readonly stops: string[];
}

/** By the ID of the history. */
export type ArchiveListing = Map<string, HistoryObjects>;

/**
 * A listing that runs during a merge may miss segments, and show a false hole. So a hole causes a
 * second listing.
 */
export async function listArchive(place: ArchivePlace): Promise<ArchiveListing> {
  const listing: ArchiveListing = new Map();
  await listInto(listing, place, archivePrefix(place.prefix));
  if ([...listing.values()].every(({ segments }) => runsOf(segments).length <= 1)) return listing;
  listing.clear();
  await listInto(listing, place, archivePrefix(place.prefix));
  return listing;
}

/** Adds the objects below `folder`, which is a part of the archive. */
export async function listInto(
  listing: ArchiveListing,
  { destination, prefix }: ArchivePlace,
  folder: string,
  range?: ListingRange,
): Promise<void> {
  for await (const object of destination.list(folder, range)) {
    const id = historyOfKey(prefix, object.key);
    if (id === undefined) continue;
    const group = listing.getOrInsertComputed(id, noObjects);
    const segment = parseSegment(object);
    const proof = parseProofName(object.key);
    if (segment) group.segments.push(segment);
    else if (proof) group.proofs.push({ ...proof, key: object.key });
    else if (object.key === historyKey(prefix, id)) group.record = object;
    else if (object.key.includes(`/${id}/rejected/`)) group.rejections.push(object.key);
    else if (parseSealedName(object.key)) group.sealed.push(object.key);
    else if (isStopKey(object.key)) group.stops.push(object.key);
  }
}

const noObjects = (): HistoryObjects => ({
  record: undefined,
  segments: [],
  proofs: [],
  rejections: [],
  sealed: [],
  stops: [],
});

/**
 * Lists the log again from the first of `wanted` to the last, and replaces that part of `log`. A
 * segment that has merged them falls into that range too.
 * Resolves to true if that part was up to date, and all of `wanted` are still there.
 */
export async function relist(
  place: ArchivePlace,
  id: string,
  log: ListedLog,
  wanted: readonly Segment[],
): Promise<boolean> {
  const sorted = wanted.toSorted(byEnd);
  const first = sorted[0] as Segment;
  const last = sorted.at(-1) as Segment;
  const folder = logPrefix(place.prefix, id);
  const range = {
    after: segmentKeyStart(place.prefix, id, first.last, first.endMs),
    before: segmentKeyStart(place.prefix, id, last.last, last.endMs + 1),
  };
  const listing: ArchiveListing = new Map();
  await listInto(listing, place, folder, range);
  const fresh = listing.get(id)?.segments ?? [];
  const old = log.segments.filter(({ key }) => isInRange(key, folder, range));
  log.segments = log.segments
    .filter(({ key }) => key <= range.after)
    .concat(
      fresh,
      log.segments.filter(({ key }) => key >= range.before),
    );
  const byKey = new Map(fresh.map((it) => [it.key, it]));
  const isUnchanged = (segment: Segment): boolean => {
    const found = byKey.get(segment.key);
    return found !== undefined && isSameObject(found, segment);
  };
  return fresh.length === old.length && old.every(isUnchanged) && wanted.every(isUnchanged);
}
