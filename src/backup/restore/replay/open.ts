/**
 * Opens the archive at a target: loads a base into a directory, and replays the log on it.
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import { dirname } from "node:path";
import { isDiskFull, messageOf } from "../../../lib/caught.ts";
import { utcText } from "../../../lib/text/moment.ts";
import { Replay, ReplayError, type ReplayOptions } from "../../../server/index.ts";
import {
  type ArchiveBase,
  type ArchiveStore,
  checkBase,
  cutAtTime,
  endOf,
  lastSureIndex,
  readBatches,
  type TimeCut,
  timeOfMark,
} from "../../archive/index.ts";
import type { ReachedPoint } from "../../archive-types.ts";
import type { ResolvedTarget } from "../../choice/resolved.ts";
import { BackupError, isDamage, isOf, WrongContent } from "../../errors.ts";
import { type Job, uriOf } from "../../job.ts";
import type { Manifest } from "../../types.ts";
import { asBackupError, assertSpace, fetchBackup } from "../fetch.ts";
import type { Machine } from "../machine.ts";

/** Where a replay runs. Whatever `dir` holds is replaced. */
export interface ReplayPlace extends Pick<ReplayOptions, "tierBytes"> {
  readonly job: Job;
  readonly machine: Pick<Machine, "clock" | "disk" | "faults" | "openEngine">;
  readonly dir: string;
}

export interface OpenedArchive {
  /** The caller finishes or closes it, and removes the directory. */
  readonly replay: Replay;
  readonly base: ArchiveBase;
  /**
   * Whether the base's last entry has the same checksum as in the history's log. If not, only index
   * and term were compared, and the report warns.
   */
  readonly isProven: boolean;
  readonly reached: ReachedPoint;
}

export const replayOptions = ({ job, machine, dir, tierBytes }: ReplayPlace): ReplayOptions => {
  const { clock, disk, faults, openEngine } = machine;
  return {
    clock,
    disk,
    faults,
    openEngine,
    dir,
    tierBytes,
    logger: job.logger,
    signal: job.signal,
  };
};

/** Disk space for a base. Quoin wrote it, so it loads without a copy of the file. */
export const baseBytes = ({ snapshotBytes }: Manifest): number =>
  Math.ceil(1.2 * snapshotBytes) + 32 * 2 ** 20;

/** Whether another base may serve instead. */
export const isBaseUnusable = (error: unknown): error is BackupError =>
  isDamage(error) || isOf(error, ["KeyMissing", "ArtifactArchived", "TargetUnavailable"]);

/** Whether the log has a hole or damage, so that only a later base helps. */
export const isLogBroken = (error: unknown): error is BackupError =>
  isDamage(error) || isOf(error, ["TargetUnavailable"]);

/**
 * Tries the bases in their order. If a replay stops at a hole, at damage, or at log for another
 * key, an earlier base would stop there too. So only bases beyond that entry are tried next.
 * Rejects with BackupError, and then leaves no directory.
 */
export async function openArchive(
  store: ArchiveStore,
  target: Pick<ResolvedTarget, "history" | "bases" | "point" | "throughIndex">,
  place: ReplayPlace,
): Promise<OpenedArchive> {
  const { job, machine, dir } = place;
  let problem: BackupError | undefined;
  let brokenAfter = -1;
  for (const base of target.bases) {
    if (base.index <= brokenAfter) continue;
    let replay: Replay;
    let isProven: boolean;
    try {
      isProven = await checkBase(store, target.history, base, target.point.targetTime);
      replay = await job.steps.run("load-base", () => loadBase(base, place));
    } catch (error) {
      if (!isBaseUnusable(error)) throw error;
      problem ??= error;
      continue;
    }
    try {
      const reached = await job.steps.run("replay", () =>
        replayTo(replay, base, store, target, job),
      );
      return { replay, base, isProven, reached };
    } catch (caught) {
      brokenAfter = replay.position.index;
      await discardReplay(replay, machine, dir);
      const error = asArchiveError(caught, job.signal);
      if (!isLogBroken(error) && !isOf(error, ["KeyMissing"])) throw error;
      if (isLogBroken(error))
        error.add(`The backup ${base.manifest.key} has the state of ${utcText(base.timeMs)}.`);
      problem = error;
    }
  }
  throw problem;
}

export async function discardReplay(
  replay: Replay,
  { disk }: ReplayPlace["machine"],
  dir: string,
): Promise<void> {
  // The data is not wanted, so it does not matter whether it became durable.
  await replay.close().catch(() => undefined);
  await Replay.remove(disk, dir);
}

/** Rejects with NotEnoughSpace. */
export async function assertSpaceForBase(
  base: Manifest,
  { job, machine, dir }: ReplayPlace,
): Promise<void> {
  await machine.disk.mkdir(dirname(dir));
  await assertSpace(dirname(dir), baseBytes(base), `Loading ${uriOf(job.destination, base.key)}`);
}

/**
 * Loads the base, and checks it against its manifest. Rejects with BackupError, and then leaves no
 * directory.
 */
export async function loadBase(
  { manifest, index, term }: ArchiveBase,
  place: ReplayPlace,
): Promise<Replay> {
  const { job, machine, dir } = place;
  const uri = uriOf(job.destination, manifest.key);
  if (manifest.encryption !== undefined) job.keys.assertPrivateKey(manifest);
  await assertSpaceForBase(manifest, place);
  const replay = await Replay.load({
    ...replayOptions(place),
    path: uri,
    stream: fetchBackup(job, "download", manifest),
    progress: job.steps.share("load-base"),
  }).catch((error: unknown) => {
    throw asArchiveError(error, job.signal);
  });
  const position = replay.position;
  if (position.index === index && position.term === term && position.revision === manifest.revision)
    return replay;
  await discardReplay(replay, machine, dir);
  throw new BackupError(
    "InvalidSnapshot",
    `${uri} ends with entry ${position.index} of term ${position.term} at revision ${position.revision}, but its manifest names ` +
      `entry ${index} of term ${term} at revision ${manifest.revision}. Nothing was restored from it.`,
  );
}

async function replayTo(
  replay: Replay,
  base: ArchiveBase,
  store: ArchiveStore,
  { history, point, throughIndex }: Parameters<typeof openArchive>[1],
  { steps }: Job,
): Promise<ReachedPoint> {
  const { targetTime, targetRevision } = point;
  const targetMs = targetTime === undefined ? undefined : Date.parse(targetTime);
  const progress = steps.share("replay");
  let timeMs = 0;
  let cut: TimeCut | undefined;
  /**
   * The last entry that was surely applied by the target time. It is searched for at the first
   * uncertain cut.
   */
  let sureIndex: number | undefined;
  const last = targetRevision === base.manifest.revision ? base.index : throughIndex;
  for await (const batch of readBatches(store, history, replay.position, last)) {
    cut = targetMs === undefined ? undefined : cutAtTime(batch, targetMs, timeMs || base.timeMs);
    // If a later batch has an entry that was surely applied by the target, all of this batch was
    // too.
    if (cut?.uncertain && batch.last && targetMs !== undefined) {
      sureIndex ??= await lastSureIndex(store, history, batch.last, targetMs);
      if (sureIndex > batch.last.index) cut = undefined;
    }
    const before = replay.position.index;
    const index = Math.max(before, Math.min(cut?.index ?? last, last));
    const until = targetRevision === undefined ? { index } : { revision: targetRevision };
    const isThere = await replay.apply(batch, until);
    const after = replay.position.index;
    const mark = after > before ? batch.marks.find((it) => it.index >= after) : undefined;
    timeMs = Math.max(timeMs, mark ? timeOfMark(mark) : 0);
    progress("entries", after - base.index, last - base.index);
    if (isThere) break;
  }
  const { index, revision } = replay.position;
  if (targetRevision !== undefined && revision !== targetRevision) {
    const where = `The log of history ${history.id} leads to revision ${revision}`;
    throw new WrongContent(`${where}, and not to ${targetRevision}. Nothing was restored.`);
  }
  const iso = (ms: number): string => new Date(ms).toISOString();
  const range = cut?.uncertain;
  // The state lasted until the end of the last segment that brought nothing newer.
  const lastedMs = history.segments.findLast((it) => it.last === index)?.endMs ?? 0;
  const untargetedMs =
    Math.max(timeMs, targetRevision === undefined ? lastedMs : 0) ||
    (await timeOfState(store, history, base));
  return {
    history: history.id,
    index,
    revision,
    time: iso(range?.fromMs ?? targetMs ?? untargetedMs),
    ...(range && { uncertain: { from: iso(range.fromMs), to: iso(range.toMs) } }),
  };
}

/** When the cluster had the base's state. A member without a quorum may have sent it long after that. */
export async function timeOfState(
  store: ArchiveStore,
  history: ResolvedTarget["history"],
  base: ArchiveBase,
): Promise<number> {
  const { manifest, index, timeMs } = base;
  if (!manifest.possiblyStale || endOf(history).last <= index) return timeMs;
  try {
    for await (const { marks } of readBatches(store, history, base, index + 1)) {
      const nextMs = marks.find((it) => it.index > index)?.earliestMs;
      if (nextMs) return Math.min(timeMs, nextMs - 1);
    }
  } catch (error) {
    // The restore itself needs no later log.
    if (!isBaseUnusable(error)) throw error;
  }
  return timeMs;
}

/** Translates an error of a replay. Unknown errors are returned unchanged. */
export function asArchiveError(error: unknown, signal: AbortSignal): unknown {
  if (signal.aborted) return asBackupError(error, signal);
  if (error instanceof ReplayError && error.code === "diverged")
    return new WrongContent(`The archived log is not used, because ${error.message}.`);
  if (!isDiskFull(error) || error instanceof BackupError) return asBackupError(error, signal);
  const advice = "Give the volume more space.";
  return new BackupError(
    "NotEnoughSpace",
    `The volume became full: ${messageOf(error)}. ${advice}`,
  );
}

/** How the replay differs from a base that it has reached. A later compaction makes them incomparable. */
export async function compareWith(
  replay: Replay,
  base: Manifest,
  signal?: AbortSignal,
): Promise<"Equal" | "Incomparable" | { readonly problem: string }> {
  const isAtBase = replay.position.index === base.archive?.index;
  const compacted = Math.max(0, replay.state.kv.compactRevision);
  const wantedCompacted = Math.max(0, base.compactRevision);
  const isCompactedAway = compacted >= base.revision && replay.position.revision > base.revision;
  if (!isAtBase && (compacted > wantedCompacted || isCompactedAway)) return "Incomparable";
  const faults: string[] = [];
  const expect = (what: string, is: number, wanted: number): void => {
    if (is !== wanted) faults.push(`${what} ${is} instead of ${wanted}`);
  };
  const { revision } = replay.position;
  if (isAtBase || revision < base.revision) expect("revision", revision, base.revision);
  expect("compact revision", compacted, wantedCompacted);
  if (faults.length === 0) {
    // HashKV refuses to be asked for a compacted revision by its number.
    const { hash } = await replay.hashKV(revision === base.revision ? 0 : base.revision, signal);
    expect("HashKV", hash, base.hashKV);
  }
  if (faults.length === 0) return "Equal";
  return { problem: `The replayed log differs from ${base.key}: it has ${faults.join(", ")}.` };
}
