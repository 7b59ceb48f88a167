/**
 * Finds the clusters of other names in the same storage that a restore or a promotion links to this
 * one.
 *
 * A name is the `<namespace>/<cluster>` under which a cluster stores. A history is one unbroken
 * archived Raft log of a cluster, like a timeline in PostgreSQL. A pair is two clusters, its sides,
 * that alternate as primary and standby.
 */

import {
  type ArchiveContents,
  type ArchivePlace,
  type HistoryRecord,
  historyIds,
  lastTakeovers,
  readArchive,
  readHistoryRecord,
} from "../archive/index.ts";
import { readRecord } from "../catalog/records.ts";
import { isOf, isRefusedListing } from "../errors.ts";
import {
  graphOf,
  lastClusterOf,
  type PlannedState,
  relativeTest,
  type StoredName,
  sideOf,
} from "../graph/index.ts";
import { isClusterPrefix } from "../object-keys.ts";
import type { Destination, Manifest } from "../types.ts";
import { lastManifestIn } from "./last-manifest.ts";

export interface Relatives {
  readonly found: readonly StoredName[];
  /** Set if some names could not be read. */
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
  const examine = async (name: string): Promise<StoredName[]> => {
    if (!(await readNameRecords(destination, name)).some((it) => isLinked(name, it))) return [];
    const folder = { prefix: name, contents: await readArchive({ destination, prefix: name }) };
    return [(await isGivenUp(destination, folder)) ? { ...folder, isGivenUp: true } : folder];
  };
  const others = (await namesIn(destination, orWarn)).filter((it) => it !== prefix);
  const found = await inGroups(others, (name) => examine(name).catch(orWarn));
  return { found, ...(warning && { warning }) };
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

/** A name's history records and its last manifest. It lists no segment. */
export async function readNameRecords(
  destination: Destination,
  prefix: string,
): Promise<NameRecord[]> {
  const place = { destination, prefix };
  const nameRecords: NameRecord[] = [];
  for (const id of await historyIds(place)) {
    const record = await readHistoryRecord(place, id);
    if (record !== undefined && "id" in record) nameRecords.push(record);
  }
  const last = await lastManifestIn(place);
  const found =
    last &&
    (await readRecord(destination, last.artifact).catch((error: unknown) => {
      if (!isOf(error, ["ArtifactArchived"])) throw error;
    }));
  return found?.kind === "manifest" ? [...nameRecords, found.manifest] : nameRecords;
}
