/** Formats what `kubectl quoin status` says about schedules, backups and restores. */
import {
  conditionOf,
  type EtcdBackup,
  type EtcdBackupSchedule,
  type EtcdCluster,
  type EtcdRestore,
  firstLine,
  isIdleWithCluster,
} from "../../operator/types/index.ts";
import { archiveRows, describeArchive } from "./archive.ts";
import { describeLoss } from "./data.ts";
import { age, durationText, row, size, table } from "./table.ts";

/** Objects of one cluster. */
export interface ClusterView {
  readonly cluster: EtcdCluster;
  readonly schedules: readonly EtcdBackupSchedule[];
  /** Newest first. */
  readonly backups: readonly EtcdBackup[];
  readonly restores: readonly EtcdRestore[];
}

/** Whether a schedule's spec.reverify has found the backup damaged, or cannot rule that out. */
const isSuspect = ({ metadata }: EtcdBackup, schedules: readonly EtcdBackupSchedule[]): boolean =>
  schedules.some(({ status }) => status?.suspectBackups?.includes(metadata.name));

/**
 * When the newest verified backup was completed. Bases count too: the backups that the pod of
 * spec.continuous takes, which have no EtcdBackup.
 */
export function lastVerified(
  backups: readonly EtcdBackup[],
  schedules: readonly EtcdBackupSchedule[],
): string | undefined {
  const ofBackups = backups
    .filter((it) => !isSuspect(it, schedules))
    .map(({ status }) => (status?.verified ? status.completionTime : undefined));
  const ofSchedules = schedules.map(({ status }) => status?.lastVerifiedTime);
  // That pod does not learn which base spec.reverify has found damaged. So after any damage, no
  // base counts.
  const ofBases = schedules.map(({ status }) =>
    status?.reverify?.damaged ? undefined : status?.archive?.verifiedBaseTime,
  );
  return [...ofBackups, ...ofSchedules, ...ofBases]
    .filter((time) => time !== undefined)
    .sort()
    .at(-1);
}

const backupsShown = 5;
const restoresShown = 3;

/** The sections about backups, without the earlier backups and the completed restores. */
export function briefBackupSections(view: ClusterView, nowMs: number): string[] {
  const { cluster, schedules } = view;
  const unfinished = view.restores.slice(0, 1).filter((it) => it.status?.phase !== "Completed");
  const parts = [
    scheduleTable(schedules, nowMs) || noBackupsHint(view),
    ...schedules.map((it) => archiveRows(it, schedules.length > 1)),
    ...newestBackups(view).map((it) => row("Backup", backupText(it, view, nowMs))),
    describeLoss(cluster, schedules),
  ];
  return [parts.join(""), restoreTable(unfinished, nowMs)];
}

export const wideBackupSections = (view: ClusterView, nowMs: number): string[] => [
  (scheduleTable(view.schedules, nowMs) || noBackupsHint(view)) +
    describeLoss(view.cluster, view.schedules),
  ...view.schedules.map(describeArchive),
  backupTable(view, nowMs),
  restoreTable(view.restores, nowMs),
];

function noBackupsHint({ cluster, backups }: ClusterView): string {
  if (cluster.status?.standby) return "";
  return `No ${backups.length === 0 ? "backups and no " : ""}schedule: kubectl quoin backup --help\n`;
}

function scheduleTable(all: readonly EtcdBackupSchedule[], nowMs: number): string {
  if (all.length === 0) return "";
  const rows = all.map((schedule) => {
    const { metadata, spec, status } = schedule;
    return [
      metadata.name,
      spec.schedule,
      spec.suspend ? "suspended" : age(status?.lastScheduleTime, nowMs),
      age(lastVerified([], [schedule]), nowMs),
      spec.rpoSeconds === undefined ? undefined : durationText(spec.rpoSeconds),
      readyText(schedule),
    ];
  });
  return table(["SCHEDULE", "CRON", "LAST RUN", "LAST VERIFIED", "RPO", "READY"], rows);
}

function readyText(schedule: EtcdBackupSchedule): string | undefined {
  const ready = conditionOf(schedule, "BackupReady");
  if (ready === undefined) return undefined;
  return isIdleWithCluster(ready)
    ? "idle until the cluster serves"
    : `${ready.status} ${ready.reason}`;
}

/** The newest sound backup, and those that have begun since. */
function newestBackups({ backups, schedules }: ClusterView): EtcdBackup[] {
  const newest = backups.slice(0, backupsShown);
  const at = newest.findIndex(
    (it) => it.status?.phase === "Succeeded" && !isSuspect(it, schedules),
  );
  return at < 0 ? newest : newest.slice(0, at + 1);
}

function backupText(backup: EtcdBackup, { schedules }: ClusterView, nowMs: number): string {
  const { metadata, status } = backup;
  const check = status?.verified ? `verified (${status.verified.kind})` : "not verified";
  const facts = [
    status?.phase ?? "Pending",
    status?.phase === "Succeeded"
      ? isSuspect(backup, schedules)
        ? "SUSPECT"
        : check
      : status?.reason,
    metadata.creationTimestamp && `begun ${age(metadata.creationTimestamp, nowMs)} ago`,
    size(status?.artifact?.sizeBytes),
  ];
  return `${metadata.name}: ${[...new Set(facts)].filter(Boolean).join(", ")}`;
}

function backupTable(view: ClusterView, nowMs: number): string {
  if (view.backups.length === 0) return "";
  const rows = view.backups.slice(0, backupsShown).map(backupRow(view, nowMs));
  const last = age(lastVerified(view.backups, view.schedules), nowMs);
  const verification =
    last === undefined ? "none of them is verified" : `the newest verified is ${last} old`;
  const more = view.backups.length - rows.length;
  const rest = more > 0 ? `  and ${more} older` : "";
  const head = ["BACKUP", "PHASE", "AGE", "VERIFIED", "REVISION", "SIZE", ""];
  return `${table(head, rows)}  ${verification}${rest}\n`;
}

const backupRow = (view: ClusterView, nowMs: number) => (backup: EtcdBackup) => {
  const { metadata, status } = backup;
  return [
    metadata.name,
    status?.phase ?? "Pending",
    age(metadata.creationTimestamp, nowMs),
    isSuspect(backup, view.schedules) ? "SUSPECT" : status?.verified?.kind,
    status?.artifact?.revision,
    size(status?.artifact?.sizeBytes),
    status?.artifact?.uri ?? status?.reason ?? "",
  ];
};

function restoreTable(all: readonly EtcdRestore[], nowMs: number): string {
  if (all.length === 0) return "";
  const rows = all
    .slice(0, restoresShown)
    .map(({ metadata, spec, status }) => [
      metadata.name,
      spec.mode,
      status?.phase ?? "Pending",
      age(metadata.creationTimestamp, nowMs),
      status?.message && firstLine(status.message),
    ]);
  return table(["RESTORE", "MODE", "PHASE", "AGE", ""], rows);
}
