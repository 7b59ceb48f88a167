/**
 * Finds the clusters of other names in the same storage that a restore or a promotion links to this
 * one.
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import {
  type ArchiveContents,
  type ArchivePlace,
  coldText,
  type HistoryRecord,
  lastTakeovers,
  listHistories,
  manifestsOf,
  readArchive,
  readHistoryRecord,
  readOutcomes,
  unlessCold,
} from "../archive/index.ts";
import { readRecord } from "../catalog/records.ts";
import { isRefusedListing } from "../errors.ts";
import {
  graphOf,
  lastClusterOf,
  type PlannedState,
  relativeTest,
  type StoredName,
  sideOf,
} from "../graph/index.ts";
import { isClusterPrefix } from "../object-keys.ts";
import type { Destination, Manifest, StoredObject } from "../types.ts";
import { lastManifestIn } from "./last-manifest.ts";

export interface Relatives {
  readonly found: readonly StoredName[];
  /** Set if something could not be read that may show a successor. */
  readonly warning?: string;
}

const namesAtATime = 8;

/** `also` is about to be stored under the own name. Rejects only if the storage fails. */
export async function findRelatives(
  { destination, prefix }: ArchivePlace,
  contents: ArchiveContents,
  also: readonly PlannedState[] = [],
): Promise<Relatives> {
  const isLinked = relativeTest({ prefix, contents }, also);
  let warning: string | undefined;
  const orWarn = (error: unknown): [] => {
    if (!isRefusedListing(error)) throw error;
    warning ??=
      "Other clusters' backups in this storage could not be read, so a cluster that has taken over " +
      `under another name would not be noticed. ${error.message}`;
    return [];
  };
  // Records from before the newest backup show no takeover from it, and a storage may have many.
  const sinceMs = manifestsOf(contents).reduce(
    (most, it) => Math.max(most, Date.parse(it.startTime)),
    0,
  );
  const warnOfCold = (name: string, cold: readonly StoredObject[]): void => {
    const later = cold.find(({ modifiedMs }) => modifiedMs > sinceMs);
    const result = "later data or a cluster that has taken over may not be noticed";
    warning ??= later && coldText(later.key, result, [name]);
  };
  warnOfCold(prefix, await ownColdRecords({ destination, prefix }, contents).catch(orWarn));
  const examine = async (name: string): Promise<StoredName[]> => {
    const { records, cold } = await readNameRecords({ destination, prefix: name });
    warnOfCold(name, cold);
    if (!records.some((it) => isLinked(name, it))) return [];
    const folder = { prefix: name, contents: await readArchive({ destination, prefix: name }) };
    return [(await isGivenUp(destination, folder)) ? { ...folder, isGivenUp: true } : folder];
  };
  const others = (await namesIn(destination, orWarn)).filter((it) => it !== prefix);
  const found = await inGroups(others, (name) => examine(name).catch(orWarn));
  return { found, ...(warning && { warning }) };
}

/** Only an archived cluster can hand over, so others cost no request. */
async function ownColdRecords(
  place: ArchivePlace,
  { histories, coldRecords }: ArchiveContents,
): Promise<StoredObject[]> {
  const outcomes = histories.length === 0 ? [] : [...(await readOutcomes(place)).values()];
  return [...(coldRecords?.values() ?? []), ...outcomes.flatMap(({ object }) => object ?? [])];
}

/**
 * Whether the user has chosen the other side of a pair, and so has given up the writes of this
 * name's last cluster. Only an archived cluster can be a side, so others cost no request.
 */
async function isGivenUp(destination: Destination, folder: StoredName): Promise<boolean> {
  if (folder.contents.histories.length === 0) return false;
  const takeovers = await lastTakeovers({ destination, prefix: folder.prefix });
  if (takeovers.every(({ abandons }) => abandons === undefined)) return false;
  return lastClusterOf(sideOf(graphOf({ ...folder, takeovers })))?.end?.abandons !== undefined;
}

/** The prefixes of all clusters in the storage. `refused` handles a listing that fails. */
export async function namesIn(
  destination: Destination,
  refused: (error: unknown) => [],
): Promise<string[]> {
  const namespaces = await destination.folders("").catch(refused);
  const names = await inGroups(
    namespaces.filter((it) => isClusterPrefix(`${it}a/`)),
    (it) => destination.folders(it).catch(refused),
  );
  return names.filter(isClusterPrefix);
}

export async function inGroups<T>(
  names: readonly string[],
  work: (name: string) => Promise<T[]>,
): Promise<T[]> {
  const results: T[][] = [];
  for (let at = 0; at < names.length; at += namesAtATime)
    results.push(...(await Promise.all(names.slice(at, at + namesAtATime).map(work))));
  return results.flat();
}

/**
 * A record that shows whose data a name has. A few of them are much cheaper to read than its
 * archive.
 */
export type NameRecord = HistoryRecord | Manifest;

export interface NameRecords {
  readonly records: readonly NameRecord[];
  /** Those that are in a cold tier. */
  readonly cold: readonly StoredObject[];
}

/** A name's history records and its last manifest. It lists no segment. */
export async function readNameRecords(place: ArchivePlace): Promise<NameRecords> {
  const records: NameRecord[] = [];
  const cold: StoredObject[] = [];
  for (const [id, object] of await listHistories(place)) {
    const record = await unlessCold(readHistoryRecord(place, id));
    if (record === "Cold") cold.push(object);
    else if (record !== undefined && "id" in record) records.push(record);
  }
  const last = await lastManifestIn(place);
  if (last !== undefined) {
    const found = await unlessCold(readRecord(place.destination, last.artifact));
    if (found === "Cold") cold.push(last);
    else if (found.kind === "manifest") records.push(found.manifest);
  }
  return { records, cold };
}
