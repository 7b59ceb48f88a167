/**
 * Decides when a history needs another base, and takes one.
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import { spawn } from "node:child_process";
import { once } from "node:events";
import type { ArchivedHistory } from "../archive/index.ts";
import { BackupError } from "../errors.ts";
import type { ArchiveOptions } from "../options.ts";
import { parseJobReport, reportBytesMax } from "../report.ts";
import { isOwnedBy } from "../retention/age.ts";
import type { Manifest } from "../types.ts";

/** What a restore of the newest state would have to do. */
export interface SinceBase {
  readonly ageMs: number;
  readonly snapshotBytes: number;
  readonly entries: number;
  /** Of the stored segments. */
  readonly logBytes: number;
}

/** A base that is dated further in the future does not count, because it serves no target before its time. */
const aheadMsMax = 60_000;

/**
 * Undefined if no base of the history's schedule leads to the end of the log. Backups of other
 * schedules shorten a replay too. But those schedules may delete them, so the log before such a
 * backup cannot be expired.
 */
export function sinceBase(
  history: ArchivedHistory,
  lastIndex: number,
  nowMs: number,
): SinceBase | undefined {
  const run = history.runs.at(-1);
  const logStart = run?.after ?? history.record?.start.index ?? 0;
  const firstIndex = Math.max(logStart, history.damagedSegments.at(-1)?.last ?? 0);
  const dated = history.stretches.at(-1)?.bases ?? [];
  const bases = history.bases
    .filter(({ index, timeMs }) => index >= firstIndex && timeMs <= nowMs + aheadMsMax)
    .map((base) => dated.find(({ manifest }) => manifest === base.manifest) ?? base);
  const own = bases.findLast(({ manifest }) => isOwnedBy(history.schedule, manifest));
  if (own === undefined) return undefined;
  const base = bases.at(-1) ?? own;
  const later = run?.segments.filter(({ last }) => last > base.index) ?? [];
  return {
    ageMs: nowMs - own.timeMs,
    snapshotBytes: base.manifest.snapshotBytes,
    entries: lastIndex - base.index,
    logBytes: later.reduce((sum, it) => sum + it.sizeBytes, 0),
  };
}

/** Round rates for the estimate. Only their ratio and the floor matter. */
const entriesPerSecond = 50_000;
const bytesPerSecond = 50e6;
/** A replay this short is not worth a base, however small the data is. */
const replaySecondsMin = 60;
const basePauseMsMin = 15 * 60_000;
/** Expiry drops the log from one base to the next, so the storage holds up to 1.25 windows. */
const basesPerWindow = 4;

/** Why a new base is due. Undefined if it is not. */
export function baseReason(since: SinceBase | undefined, windowMs: number): string | undefined {
  if (since === undefined)
    return "none is known to lead to the end of the log with the present keys";
  if (since.ageMs >= windowMs / basesPerWindow) return "the window has moved on";
  const replaySeconds = since.entries / entriesPerSecond + since.logBytes / bytesPerSecond;
  const loadSeconds = since.snapshotBytes / bytesPerSecond;
  const isSlow = replaySeconds > Math.max(loadSeconds, replaySecondsMin);
  return isSlow && since.ageMs >= basePauseMsMin
    ? "a replay would take longer than loading a base"
    : undefined;
}

/**
 * A history goes on through an upgrade or a new CA of its Kubernetes, and its record is never
 * replaced. So a base must tell a new cluster which site writes it now.
 */
export function siteReason(history: ArchivedHistory, site: string | undefined): string | undefined {
  const writers = [history, ...history.bases.map(({ manifest }) => manifest)];
  const isRecorded = site === undefined || writers.some(({ origin }) => origin?.site === site);
  return isRecorded ? undefined : "none records this site";
}

export interface BaseSource {
  readonly endpoints: readonly string[];
  readonly clusterID: string;
  /** If set, the child refuses a cluster whose data has another ID, as after an emptied disk. */
  readonly dataId?: string | undefined;
}

/**
 * The time limit of the first attempt, which is that of a backup's Job. A member whose disk hangs
 * still answers pings, so nothing else would end its snapshot.
 */
export const firstBaseDeadlineMs = 3_600_000;

export class BaseTooSlow extends Error {}

/**
 * Runs `quoin backup save` as a child, so that its memory is given back and its work delays no
 * segment. Resolves or rejects only after the child has ended.
 */
export async function takeBase(
  options: ArchiveOptions,
  { endpoints, clusterID, dataId }: BaseSource,
  deadlineMs: number,
  signal: AbortSignal,
): Promise<Manifest> {
  signal.throwIfAborted();
  const args = [
    ...process.execArgv,
    process.argv[1] ?? "",
    "backup",
    "save",
    ...options.saveArgs,
    "--extra",
    `--endpoints=${endpoints.join(",")}`,
    `--cluster-id=${clusterID}`,
    `--lineage=${options.lineage}`,
    ...(options.schedule ? [`--schedule=${options.schedule}`] : []),
  ];
  const own = {
    BACKUP_ARCHIVE_WINDOW: `${options.windowMs}ms`,
    TERMINATION_LOG: "/dev/null",
    ...(dataId && { BACKUP_DATA_ID: dataId }),
    // The inherited environment may lack these, because they may have come from defaults.
    ...(options.ancestors && { BACKUP_ANCESTORS: options.ancestors.join(",") }),
    ...(options.user && { BACKUP_USER: options.user.name, BACKUP_PASSWORD: options.user.password }),
  };
  // The child stops when its IPC channel closes, even if the archiver was killed.
  const child = spawn(process.execPath, args, {
    env: { ...process.env, ...own },
    stdio: ["ignore", "pipe", "pipe", "ipc"],
  });
  const tails = { stdout: "", stderr: "" };
  for (const name of ["stdout", "stderr"] as const) {
    child[name]?.setEncoding("utf8").on("data", (text: string) => {
      tails[name] = (tails[name] + text).slice(-2 * reportBytesMax);
    });
  }
  const stop = (): void => void child.kill("SIGTERM");
  signal.addEventListener("abort", stop);
  let isLate = false;
  const timer = setTimeout(() => {
    isLate = true;
    stop();
  }, deadlineMs);
  const [code, killedBy] = await once(child, "close").finally(() => {
    clearTimeout(timer);
    signal.removeEventListener("abort", stop);
  });
  const report = parseJobReport(tails.stdout);
  if (report?.outcome === "Succeeded" && report.manifest !== undefined) return report.manifest;
  if (isLate) {
    throw new BaseTooSlow(
      `It was stopped after ${Math.round(deadlineMs / 60_000)} minutes. Check the members' disks and the storage.`,
    );
  }
  const ending =
    killedBy === "SIGKILL"
      ? "It was killed. Check the archiver's memory limit."
      : `It ended with ${killedBy ?? `exit code ${code}`}: ${tails.stderr.trim().slice(-300)}`;
  throw new BackupError("SnapshotFailed", report?.message ?? ending);
}
