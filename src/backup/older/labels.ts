/** Finds the line of an object that records none, because an older release wrote it or its Job could not list. Does no I/O. */

import { type ArchivedHistory, parentIdOf } from "../archive/index.ts";
import { sequenceOf } from "../catalog/family.ts";
import type { Manifest } from "../types.ts";

export type StoredState = Manifest | ArchivedHistory;

export const clusterIdOf = (it: StoredState): string =>
  "key" in it ? it.cluster.clusterID : it.clusterID;

/** The line of all data that has no ID, until a writer finds two clusters under one lineage. */
export const lineOfLabel = (lineage: string): string => parentIdOf("", lineage);

/** `all` is in order. */
export function unrecordedLines(all: readonly StoredState[]): (it: StoredState) => string {
  const recorded = all.filter(({ origin }) => origin?.line);
  const histories = new Map(all.flatMap((it) => ("key" in it ? [] : [[it.id, it] as const])));
  // One cluster may have been saved under one lineage and archived under another.
  const archivedAs = new Map<string, string>();
  for (const it of all) {
    const held = "key" in it && !it.origin?.line ? (it.archive?.histories ?? []) : [];
    const lineages = held.flatMap((id) => histories.get(id)?.lineage ?? []);
    if (lineages[0] && !lineages.includes(it.lineage)) archivedAs.set(it.lineage, lineages[0]);
  }
  return (it) => {
    const { id, isLate } = it.origin?.identity ?? {};
    const lineWith = (isIt: (other: StoredState) => boolean): string | undefined =>
      recorded.findLast(isIt)?.origin?.line?.id;
    const hadBegun = ({ origin }: StoredState): boolean =>
      (origin?.line?.since ?? 0) <= sequenceOf(it);
    const isNamesake = (other: StoredState): boolean =>
      other.lineage === it.lineage && clusterIdOf(other) === clusterIdOf(it) && hadBegun(other);
    // A fork has the same ID, but not the backups from before it began.
    const byId = id && lineWith((other) => other.origin?.identity?.id === id && hadBegun(other));
    if (byId || (id && !isLate)) return byId || (id as string);
    return lineWith(isNamesake) ?? lineOfLabel(archivedAs.get(it.lineage) ?? it.lineage);
  };
}
