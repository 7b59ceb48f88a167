/**
 * What backups and histories have in common. Does no I/O.
 * Terms: src/backup/graph/DESIGN.md#terms
 */

import { type ArchivedHistory, endOf, type HistoryRecord } from "../archive/index.ts";
import type { Manifest } from "../types.ts";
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
