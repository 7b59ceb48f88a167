/**
 * What backups and histories have in common. Does no I/O.
 * Terms: src/backup/graph/DESIGN.md#terms
 */

import { type ArchivedHistory, endOf, type HistoryRecord } from "../archive/index.ts";
import type { BackupOrigin, Manifest } from "../types.ts";
import type { StoredState } from "./types.ts";

export const isBackup = (state: StoredState): state is Manifest => "key" in state;

export const isHistory = (state: StoredState): state is ArchivedHistory => !isBackup(state);

export const clusterIdOf = (state: StoredState | HistoryRecord): string =>
  "key" in state ? state.cluster.clusterID : state.clusterID;

/** By its writer's clock. */
export const beginMsOf = (state: StoredState): number =>
  Date.parse(isBackup(state) ? state.startTime : state.beginTime);

/** The time of its newest data. */
export const endMsOf = (state: StoredState): number =>
  isBackup(state) ? beginMsOf(state) : endOf(state).endMs;

export const revisionOf = (state: StoredState): number =>
  isBackup(state) ? state.revision : endOf(state).revision;

/**
 * The data's ID, or undefined if that is late. A late ID was given to data that existed already, so
 * the same data may be stored under another ID too.
 */
export const idUnlessLate = ({ origin }: StoredState): string | undefined =>
  origin?.identity?.isLate ? undefined : origin?.identity?.id;

export { beganEmpty } from "../catalog/manifests.ts";

export const unique = <T>(all: readonly (T | undefined)[]): T[] =>
  [...new Set(all)].filter((it) => it !== undefined);

export const overlap = (a: readonly string[], b: readonly string[]): boolean =>
  a.some((it) => b.includes(it));

/** Where a cluster runs. Equal Service names in two Kubernetes have one address, so the site counts too. */
export interface ClusterPlace {
  readonly addressHashes: readonly string[];
  readonly site?: string | undefined;
}

export const placeOf = ({ origin }: { readonly origin?: BackupOrigin }): ClusterPlace => ({
  addressHashes: origin?.places ?? [],
  site: origin?.site,
});

/** Whether both have recorded the same site. */
export const areInOneSite = (a: ClusterPlace, b: ClusterPlace): boolean =>
  a.site !== undefined && a.site === b.site;

/** Whether they have recorded different sites. A missing site proves neither this nor `areInOneSite`. */
export const areInTwoSites = (a: ClusterPlace, b: ClusterPlace): boolean =>
  a.site !== undefined && b.site !== undefined && a.site !== b.site;

export const areAtOnePlace = (a: ClusterPlace, b: ClusterPlace): boolean =>
  overlap(a.addressHashes, b.addressHashes) && !areInTwoSites(a, b);

/** Whether the records prove that they ran at different places. Older releases record no address. */
export const areAtTwoPlaces = (a: ClusterPlace, b: ClusterPlace): boolean =>
  a.addressHashes.length > 0 && b.addressHashes.length > 0 && !areAtOnePlace(a, b);
