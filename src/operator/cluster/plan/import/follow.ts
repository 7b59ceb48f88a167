/**
 * Decides when a learner may vote beside the old members. For the first one, that is phase
 * Following.
 *
 * In Following, the first new member copies the data as a learner. The operator compares that data,
 * takes a backup, and waits for the user to set `takeOver`.
 *
 * Terms: src/operator/DESIGN.md#terms
 */

import {
  advise,
  explain,
  explainStop,
  optionsOf,
  withCause,
  withLines,
  withoutChoices,
} from "../../../types/index.ts";
import { buildLastBackup, hasTls, importBackupName, peerUrl } from "../../objects/index.ts";
import type { ObservedMember } from "../../observe/types.ts";
import { type Facts, isOldHealthy, stepPlan, waitForBackup, waitPlan } from "../facts/facts.ts";
import { exitJoin, lossOf } from "../facts/loss.ts";
import { advanceLearner, awaitThird } from "../members/join.ts";
import type { Plan } from "../types.ts";
import { rollPod } from "../update/template.ts";
import { awaitHealth, awaitRollout, namesOf, waitOrReport } from "./old-members.ts";
import { blocked, latchImport, reason, requestedImport } from "./phases.ts";
import {
  alarmRefusal,
  replicasRefusal,
  scheduleFault,
  servicesRefusal,
  sizeRefusal,
  statefulSetRefusal,
} from "./refusals.ts";

/** The ordinary stage `advanceLearner`, with more conditions before a promotion. */
export function importLearner(facts: Facts): Plan | undefined {
  const next = advanceLearner(facts);
  const [member] = facts.learners;
  if (member === undefined) return next;
  if (next?.step?.kind !== "memberPromote") return failedLearner(facts, member) ?? next;
  const wait = rollPod(facts, member) ?? awaitDialled(facts, member);
  if (wait !== undefined) return wait;
  if (facts.status.import?.phase === "Following") return follow(facts, member);
  const consent = facts.status.replacing === undefined ? awaitConsent(facts) : undefined;
  const thirdMember = awaitThird(facts, member, undefined, facts.oldMembers[0]);
  // The order matters when a single old member grows to three. The third member waits only a minute
  // to be added, so its name is latched after the data has been compared. Its pod may then take any
  // time to start, and the data is not compared meanwhile.
  const startingThird =
    (facts.status.joining ?? member.name) === member.name ? undefined : thirdMember;
  return (
    consent ?? awaitHealth(facts) ?? startingThird ?? awaitSameData(facts) ?? thirdMember ?? next
  );
}

/**
 * A learner that cannot take the old cluster's data is not replaced, since the next one could not
 * either.
 */
function failedLearner(facts: Facts, member: ObservedMember): Plan | undefined {
  const { exit, restarts = 0 } = member.pod ?? {};
  if (exit === undefined || restarts < 2 || member.probe !== undefined) return undefined;
  if (exit.code === exitJoin || lossOf(facts.cluster, member) !== undefined) return undefined;
  return blocked(
    explainStop(
      withCause(`learner ${member.name} exits with code ${exit.code}`, exit.message),
      "fix the cause",
      "delete this EtcdCluster to cancel the import, which loses no write",
    ),
  );
}

/**
 * Waits until every healthy old member has connected to the learner. The phase Checking could not
 * test this direction, because etcd dials only peers in its member list.
 */
function awaitDialled(facts: Facts, member: ObservedMember): Plan | undefined {
  const missing = facts.oldMembers.filter(
    (it) => isOldHealthy(it) && !member.probe?.dialledBy?.includes(it.id),
  );
  if (missing.length === 0) return undefined;
  const trust = hasTls(facts.cluster, "peer") ? ", with a certificate that allows client auth" : "";
  const advice = `let the old members resolve and reach ${peerUrl(facts.cluster, member.name)}${trust}. Their logs say what fails`;
  return waitOrReport(
    facts,
    `waiting for ${namesOf(missing)} to connect to ${member.name}`,
    advice,
  );
}

function follow(facts: Facts, member: ObservedMember): Plan {
  if (facts.status.import?.comparedRevision === undefined) {
    const comparedRevision = facts.observed.hashes?.revision ?? 0;
    const message = `${member.name} has the old cluster's data at revision ${comparedRevision}`;
    return (
      awaitHealth(facts) ??
      awaitSameData(facts) ??
      latchImport(facts, { comparedRevision }, message)
    );
  }
  const message = "replacing the old members one at a time";
  return (
    awaitBackup(facts) ??
    awaitConsent(facts) ??
    awaitRollout(facts) ??
    latchImport(facts, { phase: "TakingOver" }, message)
  );
}

/**
 * Waits until the old and the new members have the same data. observe/recovery/hashes.ts chooses
 * whom to compare.
 */
export function awaitSameData(facts: Facts): Plan | undefined {
  const wait = awaitHashes(facts);
  return wait && { ...wait, needsHashes: true };
}

function awaitHashes(facts: Facts): Plan | undefined {
  const { hashes, hashFailure } = facts.observed;
  if (hashes === undefined) {
    const what = "comparing the data of old and new members";
    return hashFailure === undefined
      ? waitPlan(reason, `${what}, once all have reached the same revision`, 500)
      : waitPlan(reason, `${what} again, after a failure at ${hashFailure}`, 5_000);
  }
  if (new Set(hashes.byMember.values()).size === 1) return undefined;
  const groups = Map.groupBy(hashes.byMember.keys(), (name) => hashes.byMember.get(name));
  const groupsText = [...groups.values()].map((names) => `(${names.join(", ")})`).join(" and ");
  const retry = hashFailure && `Comparing them again failed at ${hashFailure}`;
  const message = explainStop(
    withLines(`${groupsText} have different data`, retry),
    "save a snapshot of each, and find the wrong one as docs/runbooks/import-blocked.md#different-data says",
  );
  return blocked(message, 60_000);
}

function awaitBackup(facts: Facts): Plan | undefined {
  if (requestedImport(facts)?.backup === undefined || facts.status.import?.backup) return undefined;
  const { backup, schedule } = facts.observed.import ?? {};
  const name = importBackupName(facts.cluster);
  if (backup === undefined) {
    const fault = scheduleFault(facts);
    if (fault !== undefined || schedule === undefined) return blocked(fault ?? "");
    const object = buildLastBackup(facts.cluster, name, optionsOf(schedule));
    return stepPlan({ kind: "create", object }, reason, `taking backup ${name}`);
  }
  const { phase, message = "", possiblyStale } = backup.status ?? {};
  if (possiblyStale || phase === "Failed" || phase === "Unknown") {
    const what = possiblyStale
      ? "it was taken without a quorum"
      : message && withoutChoices(message);
    return blocked(
      explainStop(
        withCause(`backup ${name} cannot be used`, what),
        `fix the cause, then delete EtcdBackup ${name} to try again`,
      ),
    );
  }
  if (phase === "Succeeded")
    return latchImport(facts, { backup: name }, `backup ${name} succeeded`);
  return waitForBackup(reason, `waiting for backup ${name}`, backup.status);
}

/**
 * Waits until the user sets `takeOver`. It also repeats the checks whose subjects can change while
 * the import waits.
 */
export function awaitConsent(facts: Facts): Plan | undefined {
  const fault =
    alarmRefusal(facts) ??
    sizeRefusal(facts) ??
    replicasRefusal(facts) ??
    statefulSetRefusal(facts) ??
    servicesRefusal(facts);
  if (fault !== undefined) return blocked(fault);
  if (requestedImport(facts)?.takeOver === true) return undefined;
  const { message } = explain(
    "the import waits for your consent to replace the old members",
    advise`To replace them, set spec.bootstrap.import.takeOver to true`,
    advise`To cancel the import, which loses no write, delete this EtcdCluster`,
  );
  return { ...waitPlan("AwaitingTakeOver", message, 10_000), isScheduled: true };
}
