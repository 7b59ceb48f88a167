/** Lists all that is wrong with a cluster, whatever its next step is. See src/operator/cluster/DESIGN.md#problems. */

import {
  type ClusterProblem,
  conditionOf,
  endsReady,
  type FoundProblem,
  hasFormed,
  hasReason,
  isDegrading,
  isHibernatedOrWaking,
  isMixed,
  type Problem,
  ranked,
} from "../../types/index.ts";
import { accessProblem } from "./access.ts";
import { availability } from "./availability.ts";
import { unmatchedConsent } from "./consents.ts";
import { lastMessage, withCause } from "./degraded.ts";
import { earlierDataProblem } from "./empty-start/problem.ts";
import {
  type Facts,
  hasCorruptAlarm,
  hasQuorum,
  isBriefSilence,
  isHealthy,
  msSince,
  silence,
  staysDown,
} from "./facts.ts";
import { behindProblem } from "./members/behind.ts";
import { sizeProblem, votersOnOtherStorage } from "./members/other-storage.ts";
import { lossProblem } from "./members/replace.ts";
import { sickProblem } from "./members/sick.ts";
import { concentration } from "./members/zones.ts";
import { noProgress } from "./no-progress.ts";
import { pendingPod, podTrouble, stuckSeedJob } from "./pod-waits.ts";
import { isOverQuota, quotaProblem } from "./quota.ts";
import { isBeforeSwitch } from "./recovery/phases.ts";
import { quorumProblem } from "./recovery/recovery.ts";
import { standbyRoomProblem } from "./recovery/standby-room.ts";
import { serviceProblem } from "./services.ts";
import { memoryProblem } from "./sizes/memory.ts";
import { quotasProblem } from "./sizes/prefix-quotas.ts";
import { fullVolumes, growthRefusal, spaceProblem, stuckGrowth } from "./storage.ts";
import { superseded } from "./switchover/demotion.ts";
import { nobodyServes } from "./switchover/nobody-serves.ts";
import { pairProblem } from "./switchover/pair.ts";
import { handoverProblem } from "./switchover/report.ts";
import { stepFieldProblem } from "./switchover/step-fields.ts";
import { certificateProblem } from "./tls/certificates.ts";
import { turnLost } from "./turns/lost.ts";
import type { Diagnosis, Plan, Stop } from "./types.ts";
import { heldTemplate } from "./update/rollout.ts";
import { maintenanceWindowProblem } from "./update/update-gate.ts";

/** A check reads the plan only to leave out what the present work is about to mend. */
type Check = (f: Facts, plan: Plan) => FoundProblem | undefined;

/** For a reason that stops the plan in other cases, and only warns in this one. */
const asWarning = <T extends FoundProblem>(found: T | undefined): T | undefined =>
  found && { ...found, severity: "Warning" };

/** Why Kubernetes has refused or killed a pod, or why work is stuck. These often explain another problem. */
const causeChecks: readonly Check[] = [
  podTrouble,
  oomKill,
  behindProblem,
  pairProblem,
  handoverProblem,
];

/** These need a formed cluster and its member list. */
const servingChecks: readonly Check[] = [
  strangerProblem,
  (f, plan) => (plan.reason === "Certificates" ? undefined : asWarning(certificateProblem(f))),
  heldTemplate,
  serviceProblem,
  growthProblem,
  (f, plan) => (plan.busy || isMixed(f.cluster) ? undefined : quotasProblem(f)),
  sizeProblem,
  stuckGrowth,
  quotaFinding,
  memoryProblem,
  (f) => asWarning(maintenanceWindowProblem(f)),
];

const otherChecks: readonly Check[] = [
  (f, plan) => (plan.busy ? undefined : stuckSeedJob(f)),
  accessFinding,
  spaceProblem,
  standbyRoomProblem,
  nobodyServes,
  stepFieldProblem,
  unmatchedConsent,
  superseded,
  concentration,
];

/** Adds the list to the stages' plan. Its `problem` becomes the one that condition Degraded shows. */
export function withProblems(f: Facts, decided: Plan): Plan {
  const { problem: ofStage, ...plan } = decided;
  const run = (checks: readonly Check[]): FoundProblem[] =>
    checks.flatMap((it) => it(f, plan) ?? []);
  const isServing = f.observed.live !== undefined && f.status.clusterID !== undefined;
  const ofMembers = f.observed.live === undefined ? [] : diagnoses(f);
  const isExplained = ofMembers.some((it) => explains(it, ofStage));
  const obstacle = isExplained ? undefined : ofStage;
  const pending = pendingPod(f);
  const causes = run(causeChecks);
  const findings = [
    turnLost(f),
    obstacle,
    lacksQuorum(f, plan) ? quorumProblem(f) : undefined,
    ...ofMembers,
    hasReason(ofStage, "MemberStuck") ? ofStage : undefined,
    isServing ? unhealthyProblem(f, [...ofMembers, pending]) : undefined,
    ...causes,
    ...(isServing ? run(servingChecks) : []),
    pending,
    ...run(otherChecks),
  ];
  const found = ranked(findings);
  const isUnexplained = !found.some(endsReady);
  // It explains no wait, so it must not count for `isUnexplained`.
  const earlierData = earlierDataProblem(f);
  const problems = ranked([
    ...found,
    earlierData,
    ...undecided(f, plan, isUnexplained),
    isUnexplained ? noProgress(f, plan) : undefined,
  ]);
  // NobodyServes is a result, so Degraded prefers its cause.
  const blocking = problems.filter((it) => endsReady(it) && it.reason !== "NobodyServes");
  const shown = obstacle ?? [...blocking, ...problems].find(isDegrading);
  const advised = found.map(({ message }) => findings.find((it) => it?.message === message));
  const remedies = [...advised, earlierData, plan].flatMap((it) => it?.remedies ?? []);
  return {
    ...plan,
    problems,
    ...(remedies.length > 0 && { remedies }),
    ...(shown && { problem: withCause(shown, causes[0]) }),
  };
}

/** An older operator or definition has stored no list, so Degraded stands in. */
function lastProblems(f: Facts): readonly ClusterProblem[] {
  const { cluster, status } = f;
  const { reason = "AsExpected" } = conditionOf(cluster, "Degraded") ?? {};
  const shown = reason === "AsExpected" ? undefined : { reason, message: lastMessage(f) };
  const wasReady = conditionOf(cluster, "Ready")?.status === "True";
  return status.problems ?? ranked([wasReady ? asWarning(shown) : shown]);
}

/** An election hides every fact, and a restart those of its member. Their problems stay until they can be judged again. */
function undecided(f: Facts, plan: Plan, isUnexplained: boolean): ClusterProblem[] {
  const last = lastProblems(f).filter(
    (it) => !hasReason(it, "QuorumLost", "NoProgress", "EarlierDataFound"),
  );
  if (isBriefSilence(f)) return last;
  const isRestarting = plan.reason === "WaitingForMembers" && !f.voters.every(isHealthy);
  return isRestarting && isUnexplained ? last.filter(endsReady) : [];
}

/** Work such as a restore stops the members on purpose, so it reports only a loss that is known. */
function lacksQuorum(f: Facts, plan: Plan): boolean {
  if (hasQuorum(f) || !hasFormed(f.status)) return false;
  if (f.status.incident || conditionOf(f.cluster, "Degraded")?.reason === "QuorumLost") return true;
  return !plan.busy && availability(f, f.status.bootstrapped === true).reason === "QuorumLost";
}

/** Whether Degraded shows this diagnosis in place of the stage's problem. */
const explains = (diagnosis: FoundProblem, ofStage: Problem | undefined): boolean =>
  hasReason(ofStage, "MemberUnhealthy") ||
  (hasReason(ofStage, "MemberStuck") && diagnosis.reason !== "MemberSick");

/** What says more about a member than "not healthy". */
function diagnoses(f: Facts): Diagnosis[] {
  const allServe = f.members.every(isHealthy) && f.voterCount >= f.cluster.spec.replicas;
  const held = f.cluster.spec.paused === true ? "spec.paused holds every repair: " : "";
  const toRepair = [lossProblem(f), sickProblem(f)]
    .map((it) => it && { ...it, message: held + it.message })
    .map((it) => (allServe && hasReason(it, "MemberLost", "MemberSick") ? asWarning(it) : it));
  const corrupt = corruptProblem(f);
  return [corrupt && { ...corrupt, members: f.members }, ...toRepair].flatMap((it) => it ?? []);
}

export function corruptProblem(f: Facts): Stop | undefined {
  if (!hasCorruptAlarm(f)) return undefined;
  const message =
    "the alarm CORRUPT is raised, so writes fail and no member is ready: find the damaged member with etcdctl endpoint hashkv, and remove it before you clear the alarm";
  return { reason: "Alarm", message };
}

/** Only for members of which no diagnosis says more. */
function unhealthyProblem(
  f: Facts,
  known: readonly (Diagnosis | undefined)[],
): Problem | undefined {
  const diagnosed = known.flatMap((it) => it?.members ?? []);
  const unhealthy = f.voters.filter((m) => !isHealthy(m));
  // No restart mends a full volume.
  const lasts =
    unhealthy.some((m) => staysDown(f, m) && !diagnosed.includes(m)) ||
    fullVolumes(f) !== undefined;
  if (!lasts || unhealthy.length === 0 || isHibernatedOrWaking(f.cluster)) return undefined;
  const list = unhealthy.map((m) => m.name).join(", ");
  const errors = unhealthy.flatMap((m) => (m.probeError ? `; ${m.name}${silence(m)}` : []));
  const message = `${unhealthy.length} of ${f.voters.length} members not healthy: ${list}${errors.join("")}`;
  return { reason: "MemberUnhealthy", message };
}

/** A member restarts within seconds of an OOM kill. Status shows it long enough for an alert. */
const oomShownMs = 900_000;

function oomKill(f: Facts): Problem | undefined {
  const m = f.members.find(({ pod }) => msSince(f, pod?.oomKilledAt) < oomShownMs);
  if (m === undefined) return undefined;
  const message = `${m.name} was OOMKilled at ${m.pod?.oomKilledAt}: raise the memory in spec.resources`;
  return { reason: "OutOfMemory", message };
}

function strangerProblem(f: Facts): Problem | undefined {
  const [stranger] = f.strangers;
  if (stranger === undefined || isMixed(f.cluster)) return undefined;
  const message = `member ${stranger.id} (${stranger.peerUrl}) is not run by this operator`;
  return { reason: "UnknownMember", message };
}

/** A volume that is being replaced need not grow. */
function growthProblem(f: Facts): Problem | undefined {
  const { transition } = f.status;
  const leaving = transition && isBeforeSwitch(f, transition) ? f.members : votersOnOtherStorage(f);
  const message = growthRefusal({ ...f, members: f.members.filter((m) => !leaving.includes(m)) });
  return message === undefined ? undefined : { reason: "StepFailed", message };
}

/** Above the quota puts fail already. Only the first of them raises the alarm. */
function quotaFinding(f: Facts): FoundProblem | undefined {
  const found = quotaProblem(f);
  return found && isOverQuota(f) ? { ...found, severity: "Critical" } : found;
}

function accessFinding(f: Facts): FoundProblem | undefined {
  const found = accessProblem(f);
  return hasReason(found, "UserSecretInvalid") ? asWarning(found) : found;
}
