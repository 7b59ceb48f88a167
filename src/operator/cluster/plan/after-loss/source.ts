/** Says what a lookup of bootstrap.restore.source would find. Pure. */
import {
  type BackupEncryption,
  type BootstrapRestore,
  backedUpCluster,
  type EtcdBackupSchedule,
  hasTarget,
  sideOf,
} from "../../../types/index.ts";
import {
  guardedFolders,
  lenderOf,
  ownLocationFolder,
  readerSettings,
  usesSchedules,
} from "../../objects/index.ts";
import { folderOf, type KnownState } from "./states.ts";
import type { LossFacts } from "./types.ts";

/** The cluster's own schedule that scheduleRef names. A location overrules that field. */
const referredBy = (
  { schedules }: LossFacts,
  { source }: BootstrapRestore,
): EtcdBackupSchedule | undefined =>
  source.location
    ? undefined
    : schedules.find((it) => it.metadata.name === source.scheduleRef?.name);

/** An EtcdBackup goes with its namespace, and one from a manifest would wait for the cluster. */
export const namesNothing = (facts: LossFacts, restore: BootstrapRestore): boolean =>
  !usesSchedules(restore) &&
  (restore.source.location ?? referredBy(facts, restore) ?? facts.sourceSchedule) === undefined;

export const isPinned = ({ source }: BootstrapRestore): boolean =>
  source.location?.key !== undefined || hasTarget(source);

/** Whether the lookup sees what this schedule stores in this folder. */
export function reads(
  facts: LossFacts,
  restore: BootstrapRestore,
  folder: string,
  schedule: EtcdBackupSchedule | undefined,
): boolean {
  if (usesSchedules(restore)) return true;
  const referred = referredBy(facts, restore);
  if (referred === undefined)
    return folder === ownLocationFolder(facts.cluster, facts.schedules)?.uri;
  return folder === folderOf(facts, referred) && (schedule ?? referred) === referred;
}

/** The states that the source can lead to, in their given order. */
export function takenStates(
  facts: LossFacts,
  restore: BootstrapRestore,
  states: readonly KnownState[],
): KnownState[] {
  const { targetTime, targetRevision, targetIndex, history, location } = restore.source;
  if ((targetTime ?? targetRevision ?? targetIndex) !== undefined) return [];
  const { lineage, ancestors = [] } = facts.cluster.status ?? {};
  return states.filter(
    (it) =>
      reads(facts, restore, it.folder, it.schedule) &&
      (history === undefined ? (location?.key ?? it.key) === it.key : history === it.history) &&
      [undefined, it.lineage, lineage, ...ancestors].includes(location?.lineage),
  );
}

/** Whether source.location names a bucket's folder that none of the cluster's schedules uses. */
export const hasUnreportedFolder = (
  { cluster, schedules }: LossFacts,
  { source: { location } }: BootstrapRestore,
): boolean => location !== undefined && !location.pvc && !lenderOf(cluster, schedules);

/**
 * Whether the source names data of which no schedule of the cluster reports. That is taken to exist,
 * unless it is on a volume, or the cluster has itself found that folder empty.
 */
export function namesUnknownData(facts: LossFacts, restore: BootstrapRestore): boolean {
  const { cluster, sourceSchedule } = facts;
  const { source } = restore;
  const { location } = source;
  if (location === undefined)
    return sourceSchedule !== undefined && !sourceSchedule.spec.destination.pvc;
  if (location.pvc !== undefined) return false;
  if (location.key !== undefined) return true;
  const { ancestors = [], startedEmpty } = cluster.status ?? {};
  if (backedUpCluster(cluster, source) !== sideOf(cluster)) return startedEmpty === undefined;
  return hasUnreportedFolder(facts, restore) && ancestors.length > 0;
}

/** The Secret of private keys with which a restore would open this state. */
export function identityFor(
  facts: LossFacts,
  restore: BootstrapRestore,
  state: KnownState,
): BackupEncryption["identitySecretRef"] {
  const referred = referredBy(facts, restore);
  const reader = referred
    ? readerSettings(restore, referred)
    : guardedFolders(facts.cluster, facts.schedules).find((it) => it.uri === state.folder);
  return reader?.encryption?.identitySecretRef;
}
