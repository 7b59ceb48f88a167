/** Finds the clusters of other names in the same storage that a restore or a promotion links to this one. */

import { utcText } from "../../lib/text/moment.ts";
import {
  type ArchiveContents,
  type ArchivedHistory,
  type ArchivePlace,
  endOf,
  growthOf,
  type HistoryRecord,
  historyIds,
  keysOf,
  manifestsOf,
  parentIdOf,
  readArchive,
  readHistoryRecord,
  recordedEnd,
} from "../archive/index.ts";
import { beganEmpty, newestFirst, sequenceOf } from "../catalog/family.ts";
import { readRecord } from "../catalog/records.ts";
import { isOf, isRefusedListing } from "../errors.ts";
import { archivePrefix, isClusterPrefix, parseRecordKey } from "../object-keys.ts";
import type { Destination, Manifest } from "../types.ts";

export interface Relative {
  /** `<namespace>/<cluster>/`. */
  readonly prefix: string;
  readonly contents: ArchiveContents;
}

export interface Relatives {
  readonly found: readonly Relative[];
  /** Set if some names could not be looked at. */
  readonly warning?: string;
}

/** A history or a backup. */
type Descendant = Pick<Manifest, "lineage" | "ancestors" | "origin">;

const namesAtATime = 8;

const descendantsIn = (contents: ArchiveContents): Descendant[] => [
  ...contents.histories,
  ...manifestsOf(contents),
];

/** What a descendant of this name has among its parents. */
const idsOf = ({ prefix, contents }: Relative): string[] => [
  ...contents.histories.map(({ id }) => id),
  ...manifestsOf(contents).flatMap(({ archive }) => archive?.histories ?? []),
  ...descendantsIn(contents).flatMap((it) => namesOf(prefix, it)),
];

const namesOf = (prefix: string, { lineage, origin }: Descendant): string[] => [
  parentIdOf(prefix, lineage),
  ...(origin?.identity ? [origin.identity.id] : []),
];

/** Only the IDs show a restore by etcdutl. */
const parentsOf = ({ origin }: Pick<Descendant, "origin">): string[] => [
  ...(origin?.parents ?? []),
  ...(origin?.identity?.parents ?? []),
];

/** `also` is about to be stored under the own name. Rejects only if the storage fails. */
export async function findRelatives(
  { destination, prefix }: ArchivePlace,
  contents: ArchiveContents,
  also: readonly Descendant[] = [],
): Promise<Relatives> {
  const own = [...descendantsIn(contents), ...also];
  const parents = own.flatMap(parentsOf);
  const ids = new Set([...idsOf({ prefix, contents }), ...parents]);
  // Users invent lineages, so the same one under two names links nothing.
  const lineages = new Set(own.map(({ lineage }) => lineage));
  const ancestors = new Set(own.flatMap((it) => it.ancestors ?? []));
  const isLinked = (name: string, it: Descendant & { readonly id?: string }): boolean =>
    [it.id ?? "", ...namesOf(name, it), ...parentsOf(it)].some((id) => ids.has(id)) ||
    ancestors.has(it.lineage) ||
    it.ancestors?.some((of) => lineages.has(of)) === true;
  let warning: string | undefined;
  const orWarn = (error: unknown): [] => {
    if (!isRefusedListing(error)) throw error;
    warning ??=
      "Other clusters' backups in this storage could not be read, so a cluster that has taken over " +
      `under another name would not be noticed. ${error.message}`;
    return [];
  };
  const examine = async (name: string): Promise<Relative[]> => {
    if (!(await samplesOf(destination, name)).some((it) => isLinked(name, it))) return [];
    return [{ prefix: name, contents: await readArchive({ destination, prefix: name }) }];
  };
  const others = (await namesIn(destination, orWarn)).filter((it) => it !== prefix);
  const found = await inGroups(others, (name) => examine(name).catch(orWarn));
  return { found, ...(warning && { warning }) };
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

export type Sample = HistoryRecord | Manifest;

/** A name's history records and its last manifest. It lists no segment. */
export async function samplesOf(destination: Destination, prefix: string): Promise<Sample[]> {
  const place = { destination, prefix };
  const samples: Sample[] = [];
  for (const id of await historyIds(place)) {
    const record = await readHistoryRecord(place, id);
    if (record !== undefined && "id" in record) samples.push(record);
  }
  const objects = await Array.fromAsync(
    destination.list(prefix, { before: archivePrefix(prefix) }),
  );
  const last = objects
    .map(({ key }) => parseRecordKey(key))
    .findLast((it) => it?.role === "manifest");
  const found =
    last &&
    (await readRecord(destination, last.artifact).catch((error: unknown) => {
      if (!isOf(error, ["ArtifactArchived"])) throw error;
    }));
  return found?.kind === "manifest" ? [...samples, found.manifest] : samples;
}

/** A cluster of another name that was made from this one's data. */
export interface ChildCluster {
  /** `<namespace>/<cluster>`. */
  readonly cluster: string;
  /** Its times and its revision, for a message. */
  readonly text: string;
  /** Clients may have moved to it, because the source has not gone on since it began. */
  readonly isSuccessor: boolean;
  /** By the clocks, it went on after the source's end. */
  readonly hasOutlived: boolean;
}

/** `newest` is what a restore of the own name would take. */
export function childrenOf(
  own: Relative,
  newest: ArchivedHistory | Manifest,
  relatives: readonly Relative[],
): ChildCluster[] {
  const sourceEndMs = "id" in newest ? endOf(newest).endMs : Date.parse(newest.startTime);
  const hasGoneOn = (origin: Manifest["origin"], beginMs: number, isOutlived: boolean): boolean => {
    if (!("id" in newest)) return sourceEndMs > beginMs;
    const was = recordedEnd(origin, newest.id);
    // A child that has seen only the source's earlier histories is older than this one.
    if (was === undefined && own.contents.histories.some(({ id }) => recordedEnd(origin, id)))
      return true;
    // After a planned move, the old side often runs idle for a while before it is stopped.
    if (isOutlived && was?.revision === endOf(newest).revision) return false;
    return growthOf(newest, was, beginMs) === "Grown";
  };
  const ofNewest = new Set(parentsOf(newest));
  return relatives.flatMap((relative) => {
    const starts = startsIn(relative, own, newest).filter(
      ({ id, origin }) => !ofNewest.has(id) && !ofNewest.has(origin?.identity?.id ?? ""),
    );
    const last = starts.at(-1);
    if (last === undefined) return [];
    const { histories } = relative.contents;
    const stored = [
      ...histories.flatMap(({ runs }) => runs),
      ...manifestsOf(relative.contents).map((it) => ({ ...it, endMs: Date.parse(it.startTime) })),
    ];
    const endMs = stored.reduce((most, it) => Math.max(most, it.endMs), last.beginMs);
    const revision = stored.reduce((most, it) => Math.max(most, it.revision), 0);
    const hasOutlived = endMs > sourceEndMs;
    const keys = keysOf(manifestsOf(relative.contents).sort(newestFirst)[0]);
    const hasBase = manifestsOf(relative.contents).some((it) => sequenceOf(it) >= last.sequence);
    return {
      cluster: relative.prefix.slice(0, -1),
      text: `${revision > 0 ? `revision ${revision}, ` : ""}${utcText(last.beginMs)} to ${utcText(endMs)}${hasBase ? keys && `,${keys} in its last backup` : ", but no base yet, so it cannot be restored"}`,
      isSuccessor: starts.some(({ origin, beginMs }) => !hasGoneOn(origin, beginMs, hasOutlived)),
      hasOutlived,
    };
  });
}

/**
 * The first history or backup of each cluster of the relative's name that began with data of `own`.
 * A promoted standby is one. A later restore of that cluster in place is none, since its nearest stored parent is its own.
 */
function startsIn(relative: Relative, own: Relative, { lineage }: Descendant) {
  const { prefix, contents } = relative;
  const ours = new Set(idsOf(own));
  const archived = new Set(contents.histories.map(({ clusterID }) => clusterID));
  const backups = manifestsOf(contents).filter((it) => !archived.has(it.cluster.clusterID));
  const firsts = new Map(backups.sort(newestFirst).map((it) => [it.cluster.clusterID, it]));
  const all = [
    ...[...firsts.values()].map((it) => ({
      ...it,
      id: parentIdOf(prefix, it.lineage),
      sequence: sequenceOf(it),
      beginMs: it.origin?.firstMs ?? Date.parse(it.startTime),
    })),
    ...contents.histories.map((it) => ({
      ...it,
      sequence: sequenceOf(it),
      beginMs: Date.parse(it.beginTime),
    })),
  ];
  return all.filter((start) => {
    const { ancestors, sequence } = start;
    // Once the first has expired, the next one stands for the start.
    const isTheirs = (id: string): boolean =>
      all.some((it) => [it.id, it.origin?.identity?.id].includes(id) && it.sequence < sequence);
    const nearest = parentsOf(start).find((id) => ours.has(id) || isTheirs(id));
    if (nearest !== undefined) return ours.has(nearest);
    // Default lineages repeat under other names, so the ancestor may be the relative's own.
    if (start.lineage !== lineage && descendantsIn(contents).some((it) => it.lineage === lineage))
      return false;
    // An emptied cluster still names its ancestors.
    return ancestors?.includes(lineage) && !beganEmpty(start);
  });
}
