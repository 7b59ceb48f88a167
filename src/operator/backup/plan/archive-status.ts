/**
 * Builds status.archive from the archiver's report, and its Events. Pure. See
 * ../DESIGN.md#archiver.
 *
 * Every write before `completeTime` can be restored. docs/concepts.md#the-archive defines base,
 * segment, history, gap and proof.
 */
import {
  type ArchiverStatus,
  gapCauses,
  isExpectedGap,
  type NewestEpoch,
} from "../../../backup/index.ts";
import { timeText } from "../../runtime/index.ts";
import {
  type ArchiveStatus,
  dataOriginOf,
  type EtcdBackupSchedule,
  type EtcdCluster,
  isHandedOver,
  isHibernatedOrWaking,
  isStandby,
  lostEpoch,
} from "../../types/index.ts";
import type { ObservedSchedule } from "../observe/observe.ts";
import type { BackupNotice } from "./types.ts";

/** The archive and the backups of such a cluster do not fall further behind. */
export const takesNoWrites = (cluster: EtcdCluster | undefined): boolean =>
  isHibernatedOrWaking(cluster) || isHandedOver(cluster) || isStandby(cluster);

/** Undefined without spec.continuous, and before the first report. */
export function archiveStatus(observed: ObservedSchedule): ArchiveStatus | undefined {
  if (observed.schedule.spec.continuous === undefined) return undefined;
  let known = lastKnown(observed);
  known = withSuccessor(known, observed);
  known = withEpoch(known, observed);
  known = withoutOldWarning(known, observed);
  known = withOutOfMemory(known, observed);
  if (known === undefined || known.completeTime === undefined) return known;
  if (takesNoWrites(observed.cluster)) return known;
  const lagSeconds = Math.max(0, Math.round((observed.nowMs - msOf(known.completeTime)) / 1000));
  return { ...known, lagSeconds };
}

/**
 * Keeps a reported successor until the cluster becomes a standby itself. It is taken from every
 * report, because the archiver finds a successor in the storage even if no member answers.
 */
function withSuccessor(
  known: ArchiveStatus | undefined,
  { archiver, cluster }: ObservedSchedule,
): ArchiveStatus | undefined {
  const { successor: last, ...rest } = known ?? {};
  const successor = isStandby(cluster) ? undefined : (archiver?.pod?.status?.successor ?? last);
  return successor ? { ...rest, successor } : known && rest;
}

function withEpoch(
  known: ArchiveStatus | undefined,
  observed: ObservedSchedule,
): ArchiveStatus | undefined {
  const { turn: _, ...rest } = known ?? {};
  const epoch = reportedEpoch(
    observed.schedule,
    observed.cluster,
    observed.archiver?.pod?.status?.turn,
  );
  return epoch ? { ...rest, turn: epoch } : known && rest;
}

/**
 * The value of status.archive.turn: the newest epoch that the archiver has logged. The two sides of
 * a pair claim numbered epochs in the storage, and only the side with the newest may serve.
 *
 * Without a report, the last value is kept only if it shows that the other side has taken over.
 * `storing`, which says that the other side is writing log now, is then dropped: only a current
 * report may make this side close or start a claim.
 */
export function reportedEpoch(
  schedule: EtcdBackupSchedule,
  cluster: EtcdCluster | undefined,
  logged: NewestEpoch | undefined,
): NewestEpoch | undefined {
  if (cluster?.spec.pair === undefined || isStandby(cluster)) return undefined;
  const lost = logged ? undefined : lostEpoch(cluster, schedule);
  if (lost === undefined) return logged;
  const { storing: _, ...kept } = lost;
  return kept;
}

/** The time that an archiver gets for the first base after a restore. */
const firstBaseMs = 5 * 60_000;

/**
 * A restore in place often ends the problem that the archiver has warned of, and the warning may
 * advise that very restore. So it is left out until the archive has the new data. After
 * `firstBaseMs` it counts again, because the same text would say why no base is stored.
 */
function withoutOldWarning(
  known: ArchiveStatus | undefined,
  { cluster, nowMs }: ObservedSchedule,
): ArchiveStatus | undefined {
  const replacedMs = msOf(cluster && dataOriginOf(cluster)?.time);
  const isRecent = Math.abs(nowMs - replacedMs) < firstBaseMs;
  if (!known?.hasRestoreProblem || !isRecent || msOf(known.completeTime) > replacedMs) return known;
  const { upkeepProblem: _, ...rest } = known;
  return rest;
}

/**
 * How long status shows an out-of-memory kill. It is longer than the kubelet's back-off, so that
 * repeated kills show without a break. It is shorter than the alert's 30 minutes, so that a single
 * kill raises no alert.
 */
const killShownMs = 25 * 60_000;

/**
 * Reports a recent out-of-memory kill. Taking a base can exceed the memory limit, which ends the
 * whole container, so the archiver cannot report that itself.
 */
function withOutOfMemory(
  known: ArchiveStatus | undefined,
  { archiver, nowMs }: ObservedSchedule,
): ArchiveStatus | undefined {
  const isRecent = nowMs - (archiver?.pod?.outOfMemoryMs ?? Number.NaN) < killShownMs;
  if (known === undefined || !isRecent) return known;
  const upkeepProblem =
    "The archiver was killed for lack of memory, probably during a base. Raise continuous.resources.";
  return { upkeepProblem, ...known };
}

/** Merges the archiver's report with the stored status.archive. */
function lastKnown({ schedule, archiver, nowMs }: ObservedSchedule): ArchiveStatus | undefined {
  const { lagSeconds: _, ...old } = schedule.status?.archive ?? {};
  const { state, problem: _problem, ...reported } = archiver?.pod?.status ?? noReport;
  // A new archiver that has not read the storage yet knows less than the stored status, which
  // therefore stays. Once it has read the storage, its report replaces the status: it leaves out
  // the times that its key cannot restore, and the status must not keep them. While it starts, it
  // names its history before it has read the times.
  const hasRead =
    reported.completeTime !== undefined ||
    (reported.history !== undefined && state !== "Starting") ||
    state === "TakingBase" ||
    state === "Archiving";
  if (!hasRead) return schedule.status?.archive && old;
  if (reported.completeTime === undefined) return reported;
  // A clock that runs ahead must not hide a later lag.
  const reportedTime =
    msOf(reported.completeTime) > nowMs ? timeText(nowMs) : reported.completeTime;
  // On an idle cluster, a new archiver first reports the time of the last segment, which may be
  // long before the stored completeTime. The stored time stays if the archive has lost nothing. The
  // archiver names its history only after a member has answered.
  const { history = old.history } = reported;
  const hasAll =
    history === old.history && msOf(reported.lastRestorableTime) >= msOf(old.lastRestorableTime);
  const { completeTime: oldTime = reportedTime } = old;
  const completeTime = hasAll && msOf(oldTime) > msOf(reportedTime) ? oldTime : reportedTime;
  return { ...reported, ...(history && { history }), completeTime };
}

const noReport: ArchiverStatus = { state: "Starting" };

const msOf = (time = ""): number => Date.parse(time);

/** An archiver's report does not tell a handover from a replacement. */
const causes = { ...gapCauses, Replaced: `the cluster handed over, or ${gapCauses.Replaced}` };

/** An Event for each gap and each failed proof that `old` does not have yet. */
export function archiveNotices(now: ArchiveStatus = {}, old: ArchiveStatus = {}): BackupNotice[] {
  const { gaps = [], proofProblem } = now;
  const notice = gaps
    .filter(({ from, cause }) => !old.gaps?.some((it) => it.from === from && it.cause === cause))
    .map(({ from, to, cause }): BackupNotice => {
      const why = Object.hasOwn(causes, cause) ? causes[cause] : cause;
      const message = `the time from ${from} to ${to} cannot be restored: ${why}`;
      return {
        type: isExpectedGap({ cause }) ? "Normal" : "Warning",
        reason: "ArchiveGap",
        message,
      };
    });
  if (proofProblem === undefined || proofProblem === old.proofProblem) return notice;
  const message = `the archive's proof has failed: ${proofProblem}`;
  return [...notice, { type: "Warning", reason: "ProofFailed", message }];
}
