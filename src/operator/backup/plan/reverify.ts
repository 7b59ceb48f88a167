/**
 * Plans the CronJob of spec.reverify, and reads what its Jobs found. Pure. See
 * ../DESIGN.md#reverify.
 *
 * A check is one run of that CronJob, which reads all stored backups of the schedule again to find
 * damage.
 */
import { parseArtifactKey } from "../../../backup/index.ts";
import { storageKey } from "../../cluster/objects/index.ts";
import { timeText } from "../../runtime/index.ts";
import {
  conditionOf,
  type EtcdBackup,
  explain,
  explainStop,
  isControlledBy,
  type Message,
  nextCondition,
  type Reason,
  type ReverifyStatus,
  verifiedCounts,
  withCause,
} from "../../types/index.ts";
import { isCurrent } from "../objects/cron-job.ts";
import { isOrphanOfSchedule } from "../objects/names.ts";
import { buildVerifyCronJob } from "../objects/storage-jobs.ts";
import type { ObservedSchedule } from "../observe/observe.ts";
import { failureText } from "./failure.ts";
import type { PartPlan, Step } from "./types.ts";

/**
 * After the API server has refused the step, the caller plans again with the error text as
 * `refusal`.
 */
export function planReverify(observed: ObservedSchedule, refusal?: string): PartPlan {
  const step = nextStep(observed);
  const check = lastCheck(observed);
  const suspectBackups = observed.backups
    .filter(suspectPredicate(observed))
    .map((it) => it.metadata.name);
  const status = {
    ...(check ? { reverify: check } : {}),
    ...(suspectBackups.length > 0 ? { suspectBackups } : {}),
  };
  if (observed.schedule.spec.reverify === undefined) return { status, step };
  const [reason, message] = verdict(observed, check, obstacle(observed, step, refusal));
  const unlessIntact = reason === "BackupDamaged" ? "False" : "Unknown";
  const conditionStatus = reason === "Intact" ? "True" : unlessIntact;
  const text = { type: "BackupsIntact", status: conditionStatus, reason, message } as const;
  return {
    status,
    step,
    condition: nextCondition(observed.schedule, text, timeText(observed.nowMs)),
  };
}

const isForeign = ({ verifyCronJob: live, schedule }: ObservedSchedule): boolean =>
  live !== undefined && !isControlledBy(live, schedule.metadata.uid ?? "");

function nextStep(observed: ObservedSchedule): Step | undefined {
  const { verifyCronJob: live, schedule } = observed;
  if (live && isOrphanOfSchedule(live, schedule)) return { kind: "own", object: live };
  if (isForeign(observed) || live?.metadata.deletionTimestamp !== undefined) return undefined;
  if (schedule.spec.reverify === undefined) {
    const { name, uid = "" } = live?.metadata ?? {};
    return name === undefined ? undefined : { kind: "delete", target: "CronJob", name, uid };
  }
  const object = buildVerifyCronJob(observed, schedule.spec.reverify);
  if (live !== undefined && isCurrent(live, object)) return undefined;
  return { kind: "apply", object, uid: live?.metadata.uid };
}

/** Why the CronJob is not as specified. */
function obstacle(observed: ObservedSchedule, step?: Step, refusal?: string): Message | undefined {
  if (refusal !== undefined)
    return withCause("the API server refuses the CronJob of spec.reverify", refusal);
  if (step === undefined && isForeign(observed)) {
    const name = `CronJob ${observed.verifyCronJob?.metadata.name}`;
    return explainStop(`${name} does not belong to this schedule`, `delete ${name}`);
  }
  // A refusal stays on record until a try succeeds.
  const old = conditionOf(observed.schedule, "BackupsIntact");
  return step !== undefined && old?.reason === "CheckRefused" ? old.message : undefined;
}

/** Known damage comes first, so that a later check that cannot run does not hide it. */
function verdict(
  { verifyJobs = [] }: ObservedSchedule,
  check: ReverifyStatus | undefined,
  refusal: Message | undefined,
): [Reason<"schedule", "BackupsIntact">, Message] {
  if (check !== undefined && check.damaged > 0) {
    const { startTime, damaged, passed, damagedKeys } = check;
    const more = damaged > damagedKeys.length ? " and more" : "";
    const found = `found ${damaged} of ${damaged + passed} backups damaged`;
    const { message } = explain(
      `the check of ${startTime} ${found}`,
      `Damaged: ${damagedKeys.join(", ")}${more}`,
    );
    return ["BackupDamaged", message];
  }
  if (refusal !== undefined) return ["CheckRefused", refusal];
  const last = verifyJobs.find((job) => job.state !== "running" || job.stuck || job.stranded);
  if (last !== undefined && last.state !== "complete") return ["CheckFailed", failureText(last)];
  if (check === undefined) return ["NotCheckedYet", "no check has ended yet"];
  return [
    "Intact",
    `the check of ${check.startTime} found no damage; backups read: ${check.passed}`,
  ];
}

function lastCheck({ schedule, verifyJobs = [] }: ObservedSchedule): ReverifyStatus | undefined {
  if (schedule.spec.reverify === undefined) return undefined;
  const old = schedule.status?.reverify;
  const job = verifyJobs.find(verifiedCounts);
  const counts = verifiedCounts(job);
  if (job?.startTime === undefined || counts === undefined) return old;
  const { startTime } = job;
  const { passed, damaged, damagedKeys } = counts;
  const isOlder = Date.parse(startTime) < Date.parse(old?.startTime ?? "");
  return isOlder ? old : { startTime, passed, damaged, damagedKeys };
}

const timeOf = (key: string): number => parseArtifactKey(key)?.timeMs ?? 0;

/**
 * Returns a test for whether a backup is damaged or may be. A report names only the five newest
 * damaged backups. If it counts more than it names, every backup up to the oldest named one is
 * suspect. Without a finished check, a backup keeps the verdict in the stored status.
 */
export function suspectPredicate(observed: ObservedSchedule): (backup: EtcdBackup) => boolean {
  const { spec, status: old } = observed.schedule;
  const check = lastCheck(observed);
  return ({ metadata, status: { artifact } = {} }) => {
    const key = artifact && storageKey(spec.destination, artifact.uri);
    if (check === undefined || key === undefined)
      return old?.suspectBackups?.includes(metadata.name) ?? false;
    const hasUnnamed = check.damaged > check.damagedKeys.length;
    const limitMs = Math.min(Date.parse(check.startTime), ...check.damagedKeys.map(timeOf));
    return check.damagedKeys.includes(key) || (hasUnnamed && timeOf(key) <= limitMs);
  };
}
