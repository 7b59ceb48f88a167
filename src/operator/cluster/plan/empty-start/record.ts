/**
 * Records an empty start, and lists where earlier data may be. See
 * src/operator/cluster/plan/empty-start/DESIGN.md#empty-starts.
 *
 * An empty start is a new cluster that begins without data because the search for its backup found
 * nothing.
 */

import {
  annotationAcceptEmptyStart,
  type BackupDestination,
  type EmptyStart,
  type RestoreSettings,
  sideOf,
} from "../../../types/index.ts";
import { folderName } from "../../objects/index.ts";
import type { Facts } from "../facts/facts.ts";

/** The folder of one cluster name, and the settings with which a restore reads it. */
export interface SearchedFolder {
  readonly uri: string;
  readonly storage: BackupDestination;
  /** `<namespace>/<name>`. */
  readonly cluster: string;
  readonly settings: Pick<RestoreSettings, "encryption" | "job">;
  readonly schedule?: string;
}

/**
 * For status.emptyStart. The record ends once the cluster has restored another cluster's data,
 * which status.ancestors shows. A restore of one of its own backups does not end it. A cluster that
 * started empty under an older operator gets `{}`.
 */
export function emptyStartOf({ status, intent, life }: Facts): EmptyStart | undefined {
  if (status.ancestors?.length || status.import !== undefined) return undefined;
  if (life.kind === "Formed" && status.emptyStart !== undefined) return status.emptyStart;
  const isNewSide = status.pair?.start === "New" && (intent.restore ?? intent.import) === undefined;
  return isNewSide || status.startedEmpty !== undefined ? (status.emptyStart ?? {}) : undefined;
}

/**
 * The folders that may have earlier data: those of the schedules and of the restore source, except
 * the one that was found empty at the start.
 *
 * For example, a cluster is created again with a mistyped prefix in its source, finds nothing
 * there, and starts empty. Its schedule has the right prefix, so that folder is searched, and the
 * earlier data is reported.
 */
export function foldersToSearch(facts: Facts): SearchedFolder[] {
  const { emptyStart, lineage } = facts.status;
  // The user has accepted the empty start. The annotation quotes this cluster's first token (its
  // lineage), so it does not apply to a later cluster of the same name.
  const isAccepted = facts.cluster.metadata.annotations?.[annotationAcceptEmptyStart] === lineage;
  if (emptyStart === undefined || emptyStartOf(facts) === undefined || isAccepted) return [];
  const ofSchedules = (facts.observed.schedules ?? []).map(({ metadata, spec }) => ({
    storage: spec.destination,
    cluster: sideOf(facts.cluster),
    settings: spec,
    schedule: metadata.name,
  }));
  return [...ofSchedules, ...sourceFolder(facts)]
    .map((it) => ({ ...it, uri: folderName(it.storage, it.cluster) }))
    .filter(({ uri }, at, all) => all.findIndex((it) => it.uri === uri) === at)
    .filter(({ uri }) => uri !== emptyStart.lookedIn);
}

function sourceFolder(facts: Facts): Omit<SearchedFolder, "uri">[] {
  const settings = facts.cluster.spec.bootstrap?.restore;
  if (settings?.source.location === undefined || settings.standby !== undefined) return [];
  const { key, lineage: _, cluster = sideOf(facts.cluster), ...storage } = settings.source.location;
  return key === undefined ? [{ storage, cluster, settings }] : [];
}
