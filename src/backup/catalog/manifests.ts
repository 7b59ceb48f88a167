/**
 * What a manifest shows by itself: its order and its purpose. Does no I/O.
 * Terms: src/backup/DESIGN.md#terms
 */

import type { Manifest } from "../types.ts";

type Named = Pick<Manifest, "backup" | "schedule">;

type Ordered = Pick<Manifest, "origin"> &
  (Pick<Manifest, "startTime"> | { readonly beginTime: string });

/** Orders the backups and histories of one name. Older releases give only their time. */
export const sequenceOf = (object: Ordered): number =>
  object.origin?.sequence ??
  Date.parse("startTime" in object ? object.startTime : object.beginTime);

export const newestFirst = (a: Manifest, b: Manifest): number =>
  sequenceOf(b) - sequenceOf(a) || Number(a.key < b.key) - Number(a.key > b.key);

/** Whether the ID proves that the cluster started empty, and was not restored. */
export const beganEmpty = ({ origin }: Pick<Manifest, "origin">): boolean =>
  origin?.identity !== undefined &&
  !origin.identity.isLate &&
  origin.identity.parentRevision === undefined;

/** How many ancestors a manifest or a report names. Older ones are found through their manifests. */
export const ancestorsMax = 16;

/**
 * Whether the backup holds data that a restore has replaced. It is newer than the restore's source,
 * but the user did not want it.
 */
export const isSafetyBackup = ({ backup, schedule }: Named): boolean =>
  schedule === undefined && /-safety-[0-9a-f]{5}$/.test(backup);

/** The operator took it before it stopped the members for a hibernation. */
export const isHibernationBackup = ({ backup, schedule }: Named): boolean =>
  schedule === undefined && /-hibernation-[0-9a-z]{8}$/.test(backup);

/** The operator took it before a deletion, a restore or a demotion, so no later backup has its data. */
export const isFinalOrSafety = (manifest: Named): boolean =>
  isSafetyBackup(manifest) ||
  (manifest.schedule === undefined && /-(final|abandoned)-[0-9a-f]{8}$/.test(manifest.backup));
