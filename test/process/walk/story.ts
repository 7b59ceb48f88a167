// What really happened to each data directory, and what no retention may do to its backups, whatever the flags.
// Nothing here reads a manifest's origin.

import { isDeepStrictEqual } from "node:util";
import type { Manifest } from "../../../src/backup/index.ts";
import type { SaveFlags } from "./flags.ts";

export const graceDays = 7;

/** A first start, on an empty or a restored folder. Copies of the folder share the object. */
export interface Birth {
  readonly isEtcd: boolean;
  /** With the token, it gives the cluster ID. */
  readonly machine: string;
  readonly token: string;
  /** Set for a restore from a backup. */
  readonly source?: Backup;
  /** Set for a restore from a snapshot that no storage has. */
  readonly snapshot?: Folder & { readonly revision: number };
}

export interface Folder {
  readonly birth: Birth;
  readonly values: Readonly<Record<string, string>>;
  readonly lastBackup?: Backup;
}

interface Taken {
  readonly key: string;
  readonly day: number;
  readonly machine: string;
  readonly flags: SaveFlags;
  readonly manifest: Manifest;
}

export interface Backup extends Taken, Pick<Folder, "birth" | "values"> {
  /** The earlier backups of its folder, oldest first. */
  readonly past: readonly Backup[];
  /** The backups of the clusters in whose place it was restored. */
  readonly replaced: ReadonlySet<Backup>;
  /** Other clusters' backups that nothing tells from its own, because etcd was started with their token. */
  readonly lookalikes: ReadonlySet<Backup>;
  /** Set on the first backup of a restored cluster whose parent can only be guessed. */
  readonly isGuess: boolean;
}

const clusterIdOf = ({ manifest }: Taken): string => manifest.cluster.clusterID;
const parentOf = ({ source, snapshot }: Birth): Birth | undefined => (source ?? snapshot)?.birth;
const wasAlwaysEtcd = (birth: Birth | undefined): boolean =>
  birth === undefined || (birth.isEtcd && wasAlwaysEtcd(parentOf(birth)));

/** `stored` has the earlier backups under the same name, oldest first. */
export function backupOf(folder: Folder, taken: Taken, stored: readonly Backup[]): Backup {
  const { birth, values, lastBackup } = folder;
  const past = lastBackup ? [...lastBackup.past, lastBackup] : [];
  const isRestored = parentOf(birth) !== undefined && !stored.some((it) => past.includes(it));
  const isGuess = isRestored && isGuessed(birth, taken, stored);
  const here = stored.filter(
    (it) => it.machine === taken.machine && !stored.some((later) => later.past.includes(it)),
  );
  const twin = stored.findLast((it) => clusterIdOf(it) === clusterIdOf(taken));
  const isMistaken =
    birth.isEtcd &&
    twin !== undefined &&
    !past.includes(twin) &&
    twin.manifest.revision <= taken.manifest.revision;
  const replaced = isRestored && !isGuess ? here.flatMap(withAllBefore) : [];
  const lookalikes = isMistaken ? withAllBefore(twin) : [];
  return {
    ...taken,
    birth,
    values,
    past,
    replaced: new Set([...(lastBackup?.replaced ?? []), ...replaced]),
    lookalikes: new Set([...(lastBackup?.lookalikes ?? []), ...lookalikes]),
    isGuess: isGuess && !isMistaken,
  };
}

export const withAllBefore = (backup: Backup): Backup[] => [
  backup,
  ...backup.past,
  ...backup.replaced,
  ...backup.lookalikes,
];

/** Whether no label, ID, revision or other cluster ID shows where the data comes from. */
function isGuessed(birth: Birth, taken: Taken, stored: readonly Backup[]): boolean {
  if (taken.flags.labels !== "" || stored.length === 0) return false;
  if (birth.isEtcd) return stored.every((it) => clusterIdOf(it) === clusterIdOf(taken));
  const { snapshot } = birth;
  if (snapshot === undefined || !wasAlwaysEtcd(snapshot.birth)) return false;
  return stored.every(({ manifest }) => manifest.revision !== snapshot.revision);
}

/** An earlier backup of an idle cluster is as good as its last. */
export const hasDataOf = (taken: Backup, wanted: Backup): boolean =>
  taken.manifest.revision === wanted.manifest.revision &&
  isDeepStrictEqual(taken.values, wanted.values);

/** Whether `later` is the next backup of the same folder, or the first of a cluster that was restored from it. */
export function follows(later: Backup, earlier: Backup): boolean {
  if (later.past.length > 0) return later.past.at(-1) === earlier;
  const { source, snapshot } = later.birth;
  return [...earlier.past, earlier].some((it) => it === (source ?? snapshot?.lastBackup));
}

/** etcd has the cluster ID and the data of a cluster from before `earlier`, so nothing tells it from that one. */
export function seemsToReturn({ birth, lookalikes, past }: Backup, earlier: Backup): boolean {
  const restored = birth.source ?? birth.snapshot;
  return [...lookalikes].some(
    (it) =>
      past.length === 0 &&
      it.birth !== earlier.birth &&
      isDeepStrictEqual(it.values, restored?.values),
  );
}

/** Whether the retention of the cluster that took `newer` may delete `backup` on that day, and leave `left`. */
export function mayDelete(
  newer: Backup,
  backup: Backup,
  day: number,
  left: readonly Backup[],
): boolean {
  if (backup.manifest.schedule === undefined) return false;
  if (newer.past.includes(backup) || newer.lookalikes.has(backup)) return true;
  if (!newer.replaced.has(backup)) return false;
  const isLast = !left.some(
    (it) => it.birth === backup.birth || it.lookalikes.has(backup) || backup.lookalikes.has(it),
  );
  // The week begins with the first replacement, and a later restore does not begin it again.
  const replacing = withAllBefore(newer).filter(({ replaced }) => replaced.has(backup));
  return !isLast || replacing.some((it) => day - it.day >= graceDays);
}
