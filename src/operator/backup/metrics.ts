/**
 * Backup metrics by cluster and schedule. The schedule label is empty for a manual backup.
 *
 * The help texts use the terms archive, base, segment, gap and proof, which
 * docs/concepts.md#the-archive defines.
 */

import { Counter, Gauge, type Registry } from "prom-client";
import { isExpectedGap } from "../../backup/index.ts";
import {
  conditionOf,
  type EtcdBackupSchedule,
  type EtcdBackupStatus,
  hasReason,
} from "../types/index.ts";
import { intervalSeconds } from "./objects/archiver.ts";

type BackupLabel = "namespace" | "cluster" | "schedule";

type BackupLabels = Record<BackupLabel, string>;

export interface BackupMetrics extends BackupGauges {
  readonly failures: Counter<BackupLabel | "reason">;
  /**
   * For each `seriesKey`: the end of the newest backup in the gauges, and the reasons that have a
   * failure counter.
   */
  readonly shown: Map<string, { newestEndMs: number; readonly failureReasons: Set<string> }>;
}

interface BackupGauges {
  readonly lastSuccess: Gauge<BackupLabel>;
  readonly lastVerified: Gauge<BackupLabel>;
  readonly sizeBytes: Gauge<BackupLabel>;
  readonly durationSeconds: Gauge<BackupLabel>;
  readonly failuresInARow: Gauge<BackupLabel>;
  readonly ready: Gauge<BackupLabel>;
  readonly rpoSeconds: Gauge<BackupLabel>;
  readonly damaged: Gauge<BackupLabel>;
  readonly checkFailing: Gauge<BackupLabel>;
  readonly lastCheck: Gauge<BackupLabel>;
  readonly copyFailures: Gauge<BackupLabel>;
  readonly lastCopy: Gauge<BackupLabel>;
  readonly archiving: Gauge<BackupLabel>;
  readonly interval: Gauge<BackupLabel>;
  readonly firstRestorable: Gauge<BackupLabel>;
  readonly lastRestorable: Gauge<BackupLabel>;
  readonly complete: Gauge<BackupLabel>;
  readonly gaps: Gauge<BackupLabel>;
  readonly missingGaps: Gauge<BackupLabel>;
  readonly lastGap: Gauge<BackupLabel>;
  readonly provenUntil: Gauge<BackupLabel>;
  readonly restoreSeconds: Gauge<BackupLabel>;
  readonly proofFailed: Gauge<BackupLabel>;
  readonly upkeepFailing: Gauge<BackupLabel>;
}

/** `wallMs` is read when the ages are scraped. */
export function createBackupMetrics(registry: Registry, wallMs: () => number): BackupMetrics {
  const labelNames: BackupLabel[] = ["namespace", "cluster", "schedule"];
  const registers = [registry];
  const gauge = (name: string, help: string) =>
    new Gauge<BackupLabel>({ name: `quoin_backup_${name}`, help, labelNames, registers });
  const lastVerified = gauge(
    "last_verified_timestamp_seconds",
    "Start time of the newest verified backup. It contains every write acknowledged before that.",
  );
  const archive = archiveGauges(gauge);
  /** Computed when it is scraped, so that it grows while nothing reports. */
  const age = (name: string, help: string, ...times: Gauge<BackupLabel>[]) =>
    new Gauge<BackupLabel>({
      name: `quoin_backup_${name}`,
      help,
      labelNames,
      registers,
      async collect() {
        const all = (await Promise.all(times.map((it) => it.get()))).flatMap((it) => it.values);
        this.reset();
        // Of two times with the same labels, the later one is set last.
        for (const { labels, value } of all.sort((a, b) => a.value - b.value)) {
          this.set(labels, wallMs() / 1000 - value);
        }
      },
    });
  age(
    "age_seconds",
    "Age of the newest verified backup, or of the archive if that is newer: what a restore would lose.",
    lastVerified,
    archive.complete,
  );
  age(
    "archive_lag_seconds",
    "Age of the newest archived state. It keeps growing while no archiver runs.",
    archive.complete,
  );
  return {
    ...archive,
    shown: new Map(),
    lastVerified,
    lastSuccess: gauge("last_success_timestamp_seconds", "When the newest backup was complete."),
    sizeBytes: gauge("size_bytes", "Stored bytes of the newest backup."),
    durationSeconds: gauge(
      "duration_seconds",
      "Duration of the newest backup, including its verification.",
    ),
    failures: new Counter({
      name: "quoin_backup_failures_total",
      help: "Backups that failed or whose result is unknown, seen by this process.",
      labelNames: [...labelNames, "reason"],
      registers,
    }),
    failuresInARow: gauge(
      "consecutive_failures",
      "Failures since the schedule's last success, as far as their EtcdBackups are kept.",
    ),
    ready: gauge("ready", "1 while the schedule's condition BackupReady is True."),
    rpoSeconds: gauge(
      "rpo_seconds",
      "The maximum that spec.rpoSeconds allows for quoin_backup_age_seconds.",
    ),
    damaged: gauge("damaged", "Damaged backups that the last whole check of spec.reverify found."),
    checkFailing: gauge(
      "check_failing",
      "1 while the check of spec.reverify fails or cannot start.",
    ),
    lastCheck: gauge(
      "last_check_timestamp_seconds",
      "Start time of the last whole check of spec.reverify.",
    ),
    copyFailures: gauge(
      "copy_consecutive_failures",
      "Failed Jobs of spec.copy since its last success.",
    ),
    lastCopy: gauge("last_copy_timestamp_seconds", "When a Job of spec.copy last succeeded."),
  };
}

function archiveGauges(make: (name: string, help: string) => Gauge<BackupLabel>) {
  const gauge = (name: string, help: string) => make(`archive_${name}`, help);
  return {
    archiving: gauge(
      "up",
      "1 while condition Archiving is True. Absent while the schedule is suspended or its cluster is hibernated or has handed over.",
    ),
    interval: gauge("interval_seconds", "The value of spec.continuous.intervalSeconds."),
    firstRestorable: gauge(
      "first_restorable_timestamp_seconds",
      "The oldest time that can be restored.",
    ),
    lastRestorable: gauge(
      "last_restorable_timestamp_seconds",
      "The newest time that a restore accepts as its target.",
    ),
    complete: gauge(
      "complete_timestamp_seconds",
      "Every write that was acknowledged before this time can be restored.",
    ),
    gaps: gauge("gaps", "Times in the archive that cannot be restored, up to five."),
    missingGaps: gauge("missing_gaps", "The gaps whose segment or base is missing in the storage."),
    lastGap: gauge(
      "last_gap_timestamp_seconds",
      "The end of the newest gap that no restore, recovery or switch of encryption has caused, or 0.",
    ),
    provenUntil: gauge(
      "proven_timestamp_seconds",
      "Up to this time, a replay has given the revision and HashKV of a later backup.",
    ),
    restoreSeconds: gauge(
      "restore_seconds",
      "How long the newest proof took to load its base and replay the log.",
    ),
    proofFailed: gauge("proof_failed", "1 while the newest proof has failed."),
    upkeepFailing: gauge(
      "upkeep_failing",
      "1 while a base, merging or expiry keeps failing, clocks disagree, or another cluster archives under the same name.",
    ),
  };
}

const seriesKey = ({ namespace, cluster, schedule }: BackupLabels): string =>
  `${namespace}/${cluster}/${schedule}`;

/** Counts a backup that has failed, or shows one that has succeeded unless a newer one is shown. */
export function showEndedBackup(
  metrics: BackupMetrics,
  labels: BackupLabels,
  status: EtcdBackupStatus,
): void {
  const { phase, startTime, completionTime, artifact, reason = "Failed" } = status;
  const key = seriesKey(labels);
  const shown = metrics.shown.getOrInsert(key, { newestEndMs: 0, failureReasons: new Set() });
  if (phase !== "Succeeded") {
    shown.failureReasons.add(reason);
    metrics.failures.inc({ ...labels, reason });
    return;
  }
  const endMs = Date.parse(completionTime ?? "");
  if (!(endMs > shown.newestEndMs)) return;
  shown.newestEndMs = endMs;
  metrics.lastSuccess.set(labels, endMs / 1000);
  metrics.sizeBytes.set(labels, artifact?.sizeBytes ?? 0);
  metrics.durationSeconds.set(labels, (endMs - Date.parse(startTime ?? "")) / 1000);
  // For a scheduled backup, the schedule's controller decides which one counts as verified.
  if (labels.schedule === "" && status.verified && startTime) {
    metrics.lastVerified.set(labels, Date.parse(startTime) / 1000);
  }
}

/** Removes all series of a schedule, or of a cluster's manual backups. */
export function forgetBackups(metrics: BackupMetrics, labels: BackupLabels): void {
  const { failures, shown, ...gauges } = metrics;
  for (const gauge of Object.values(gauges)) gauge.remove(labels);
  const key = seriesKey(labels);
  for (const reason of shown.get(key)?.failureReasons ?? []) failures.remove({ ...labels, reason });
  shown.delete(key);
}

/** Sets a schedule's gauges from its status. */
export function showSchedule(metrics: BackupMetrics, schedule: EtcdBackupSchedule): void {
  const { metadata, spec, status = {} } = schedule;
  const { namespace = "", name } = metadata;
  const labels = { namespace, cluster: spec.clusterRef.name, schedule: name };
  const show = (gauge: keyof BackupGauges, value: number | undefined): void =>
    value === undefined ? metrics[gauge].remove(labels) : metrics[gauge].set(labels, value);
  const check = conditionOf(schedule, "BackupsIntact");
  show("failuresInARow", status.consecutiveFailures ?? 0);
  show("ready", status.conditions?.[0]?.status === "True" ? 1 : 0);
  show("rpoSeconds", spec.rpoSeconds);
  show("lastVerified", secondsOf(status.lastVerifiedTime));
  show("damaged", status.reverify?.damaged);
  show("checkFailing", check && Number(hasReason(check, "CheckFailed", "CheckRefused")));
  show("lastCheck", secondsOf(status.reverify?.startTime));
  show("copyFailures", status.copy?.consecutiveFailures);
  show("lastCopy", secondsOf(status.copy?.lastSuccessfulTime));
  const { archive } = status;
  const gaps = archive && (archive.gaps ?? []);
  const archiving = conditionOf(schedule, "Archiving");
  const shouldArchive =
    archiving !== undefined && !hasReason(archiving, "Suspended", "Hibernated", "HandedOver");
  show("archiving", shouldArchive ? Number(archiving.status === "True") : undefined);
  show("interval", spec.continuous && intervalSeconds(schedule));
  show("firstRestorable", secondsOf(archive?.firstRestorableTime));
  show("lastRestorable", secondsOf(archive?.lastRestorableTime));
  show("complete", secondsOf(archive?.completeTime));
  show("gaps", gaps?.length);
  show("missingGaps", gaps?.filter(({ cause }) => cause === "Missing").length);
  show("lastGap", gaps && (secondsOf(gaps.find((it) => !isExpectedGap(it))?.to) ?? 0));
  show("provenUntil", secondsOf(archive?.proven?.to));
  show("restoreSeconds", archive?.proven?.restoreSeconds);
  show("proofFailed", archive && Number(archive.proofProblem !== undefined));
  show("upkeepFailing", archive && Number(archive.upkeepProblem !== undefined));
}

const secondsOf = (time: string | undefined): number | undefined =>
  time === undefined ? undefined : Date.parse(time) / 1000;
