/**
 * Compares a recovery's survivor with the archives and the backups. See
 * src/operator/cluster/plan/recovery/DESIGN.md#quorum-recovery.
 */

import {
  advise,
  commandRemedy,
  explain,
  type Incident,
  type Message,
  type MessageLine,
  manualRemedy,
  type Remedy,
  restoreObstacle,
  sideOf,
} from "../../../types/index.ts";
import type { InspectedDisk } from "../../observe/types.ts";
import type { Facts } from "../facts/facts.ts";

/** A stored state of the cluster's present data. */
export interface StoredState {
  readonly revision: number;
  /** Begins a sentence. */
  readonly title: string;
  /** The flag with which `kubectl quoin restore` chooses it. */
  readonly flag: string;
}

/**
 * A schedule keeps its status when its cluster is deleted, so an archive counts only if it has
 * grown since this cluster was created. An archive of data that a restore in place has replaced
 * needs no such test, because the restore's bump has put the present revisions above it.
 */
function archives({ observed: { schedules = [] }, cluster }: Facts): StoredState[] {
  const createdMs = Date.parse(cluster.metadata.creationTimestamp ?? "") || 0;
  return schedules.flatMap(({ metadata: { name }, status }) => {
    const { lastRevision: revision, completeTime = "" } = status?.archive ?? {};
    if (revision === undefined || !(Date.parse(completeTime) >= createdMs)) return [];
    return { revision, title: `The archive of schedule ${name}`, flag: `--schedule=${name}` };
  });
}

/** The newest backup is not enough, because it may have been taken from the survivor itself. */
function backups({ observed, status: { clusterID } }: Facts): StoredState[] {
  const suspects = observed.schedules?.flatMap((it) => it.status?.suspectBackups ?? []) ?? [];
  return (observed.backups ?? []).flatMap(({ metadata: { name, deletionTimestamp }, status }) => {
    const { phase, artifact } = status ?? {};
    const isUsable = phase === "Succeeded" && !deletionTimestamp && !suspects.includes(name);
    if (!isUsable || artifact === undefined || artifact.clusterID !== clusterID) return [];
    return { revision: artifact.revision, title: `Backup ${name}`, flag: `--backup=${name}` };
  });
}

/** The newest stored state, if it is above `revision`. */
function storedAbove(facts: Facts, revision: number): StoredState | undefined {
  return [...archives(facts), ...backups(facts)]
    .filter((it) => it.revision > revision)
    .sort((a, b) => b.revision - a.revision || a.title.localeCompare(b.title))[0];
}

/**
 * The highest revision that a disk can have once its whole log is applied. For example, a follower
 * has revision 100 at index 500, and its log ends at index 503. The leader may have committed and
 * archived those three entries, so revision 103 in the archive does not show a loss.
 */
const highestRevision = ({ revision, lastLogIndex, appliedIndex }: InspectedDisk): number =>
  revision + Math.max(0, lastLogIndex - appliedIndex);

/** The newest stored state, if it has writes that this disk lacks. */
export const storedBeyond = (facts: Facts, disk: InspectedDisk): StoredState | undefined =>
  storedAbove(facts, highestRevision(disk));

const restoreOf = ({ cluster }: Facts, { flag, revision }: StoredState): Remedy =>
  commandRemedy(
    sideOf(cluster),
    ["restore", flag, "--in-place", "--wait"],
    `any writes after revision ${revision}`,
  );

/** For the incident's message. A last known revision may be stale, so it refuses nothing. */
export function storedWritesWarning(
  facts: Facts,
  { name, revision }: Incident["members"][number],
): MessageLine[] {
  const stored = revision === undefined ? undefined : storedAbove(facts, revision);
  if (stored === undefined) return [];
  const mayRestore = !facts.cluster.spec.paused && restoreObstacle(facts.cluster) === undefined;
  return [
    `${stored.title} has revision ${stored.revision}, and ${name} was last seen at revision ${revision}`,
    "A recovery reads the disks, and stops if they lack stored writes. A consent that names the survivor gives those writes up",
    mayRestore && advise`If the recovery stops, ${restoreOf(facts, stored)}`,
  ];
}

/** Why a recovery must stop before it changes a disk. `more` is another reason, if there is one. */
export function storedWritesRefusal(
  facts: Facts,
  disk: InspectedDisk & { readonly name: string },
  more: string | undefined,
): Message | undefined {
  const stored = storedBeyond(facts, disk);
  if (stored === undefined) return undefined;
  const override = manualRemedy(
    `consent to the next incident with --survivor=${disk.name}, or with spec.quorumRecovery.survivor`,
    "the stored writes that this disk lacks",
  );
  return explain(
    "the storage has writes that no readable disk has, so nothing was changed",
    `${stored.title} has revision ${stored.revision}, and the disk of ${disk.name} reaches at most revision ${highestRevision(disk)}`,
    more,
    advise`To keep the stored writes, ${restoreOf(facts, stored)}`,
    advise`To recover from that disk anyway, ${override}`,
  ).message;
}
