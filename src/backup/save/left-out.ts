/** Notices that the nightly backups have moved to a schedule that `copy` was not given. Does no I/O. */

import { hasManifest, type StoredBackup } from "../catalog/catalog.ts";
import { newestFirst, sequenceOf } from "../catalog/manifests.ts";
import { defaultSchedule } from "../graph/index.ts";
import type { Manifest } from "../types.ts";

interface LeftOut {
  readonly message: string;
  /** The given schedule has stored nothing since the other cluster began. */
  readonly hasStopped: boolean;
}

/**
 * A default schedule is named after the lineage, so an unchanged `save` begins another one after a
 * restore on new machines. A schedule that a user or the operator has named stays the same.
 */
export function newerLeftOut(
  schedule: string,
  sources: readonly StoredBackup[],
  copies: readonly StoredBackup[],
): LeftOut | undefined {
  const manifests = sources
    .filter(hasManifest)
    .map(({ manifest }) => manifest)
    .sort(newestFirst);
  const own = manifests.filter((it) => it.schedule === schedule);
  // A member that was left behind without a quorum may still be saved.
  const last = own.find((it) => !it.possiblyStale) ?? own[0];
  if (last === undefined) return undefined;
  const command = commandOf(last);
  if (command === undefined) return undefined;

  const newer = manifests
    .slice(0, manifests.indexOf(last))
    .filter((it) => it.schedule !== schedule && commandOf(it) === command)
    .filter((it) => !it.possiblyStale && !it.archive?.extra);
  const successor = newer.find((it) => beginningOf(it) > sequenceOf(last));
  const newest = successor ?? newer[0];
  if (newest === undefined) return undefined;
  if (copies.some((it) => it.key === newest.key && hasManifest(it))) return undefined;
  return {
    hasStopped: successor !== undefined,
    message:
      `The newer backup ${newest.key} was not copied, because it has another schedule. If its cluster has ` +
      `replaced this one, copy with --schedule=${newest.schedule} --lineage=${newest.lineage} from now on. ` +
      "Otherwise give it a --cluster of its own, and delete its backups under this name.",
  };
}

/** The command whose default schedule the backup has, if any. */
const commandOf = ({ cluster, lineage, schedule }: Manifest) =>
  (["save", "archive"] as const).find(
    (command) => schedule === defaultSchedule(command, cluster.namespace, lineage),
  );

/** The first sequence of the backup's line. Older releases record no line. */
const beginningOf = (backup: Manifest): number => backup.origin?.line?.since ?? sequenceOf(backup);
