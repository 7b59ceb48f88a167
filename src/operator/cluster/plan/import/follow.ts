/** Decides when a learner may vote beside the old members. For the first one, that is phase Following. */

import { optionsOf } from "../../../types/index.ts";
import { buildLastBackup, hasTls, importBackupName, peerUrl } from "../../objects/index.ts";
import type { ObservedMember } from "../../observe/types.ts";
import { type Facts, isOldHealthy, stepPlan, waitPlan, withProgress } from "../facts.ts";
import { exitJoin, lossOf } from "../loss.ts";
import { awaitThird, learner } from "../members/join.ts";
import type { Plan } from "../types.ts";
import { rollPod } from "../update/template.ts";
import { awaitBriefly, awaitHealth, awaitRollout, namesOf } from "./old-members.ts";
import { askedImport, blocked, latchImport, reason } from "./phases.ts";
import { alarms, replicas, scheduleFault, services, size, wrongSet } from "./refusals.ts";

/** The ordinary stage `learner`, with more conditions before a promotion. */
export function importLearner(f: Facts): Plan | undefined {
  const next = learner(f);
  const [m] = f.learners;
  if (m === undefined) return next;
  if (next?.step?.kind !== "memberPromote") return failedLearner(f, m) ?? next;
  const wait = rollPod(f, m) ?? awaitDialled(f, m);
  if (wait !== undefined) return wait;
  if (f.status.import?.phase === "Following") return follow(f, m);
  const held = f.status.replacing === undefined ? awaitConsent(f) : undefined;
  const third = awaitThird(f, m, undefined, f.old[0]);
  // A third member waits only a minute to be added, so it is named after a comparison. Its pod
  // may then take any time, during which nothing is compared.
  const starting = (f.status.joining ?? m.name) === m.name ? undefined : third;
  return held ?? awaitHealth(f) ?? starting ?? awaitSameData(f) ?? third ?? next;
}

/** A learner that cannot take the old cluster's data is not replaced, since the next one could not either. */
function failedLearner(f: Facts, m: ObservedMember): Plan | undefined {
  const { exit, restarts = 0 } = m.pod ?? {};
  if (exit === undefined || restarts < 2 || m.probe !== undefined) return undefined;
  if (exit.code === exitJoin || lossOf(f.cluster, m) !== undefined) return undefined;
  const advice = "fix the cause, or delete this EtcdCluster to cancel the import";
  return blocked(`${advice}: learner ${m.name} exits with code ${exit.code}: ${exit.message}`);
}

/** Nothing but a member makes etcd dial a peer, so the check could not try this direction. */
function awaitDialled(f: Facts, m: ObservedMember): Plan | undefined {
  const missing = f.old.filter((it) => isOldHealthy(it) && !m.probe?.dialledBy?.includes(it.id));
  if (missing.length === 0) return undefined;
  const trust = hasTls(f.cluster, "peer") ? ", with a certificate that allows client auth" : "";
  const advice = `let the old members resolve and reach ${peerUrl(f.cluster, m.name)}${trust}. Their logs say what fails`;
  return awaitBriefly(f, `waiting for ${namesOf(missing)} to connect to ${m.name}`, advice);
}

function follow(f: Facts, m: ObservedMember): Plan {
  if (f.status.import?.comparedRevision === undefined) {
    const comparedRevision = f.observed.hashes?.revision ?? 0;
    const message = `${m.name} has the old cluster's data at revision ${comparedRevision}`;
    return awaitHealth(f) ?? awaitSameData(f) ?? latchImport(f, { comparedRevision }, message);
  }
  const message = "replacing the old members one at a time";
  return (
    awaitBackup(f) ??
    awaitConsent(f) ??
    awaitRollout(f) ??
    latchImport(f, { phase: "TakingOver" }, message)
  );
}

/** observe/hashes.ts chooses the members. */
export function awaitSameData(f: Facts): Plan | undefined {
  const wait = awaitHashes(f);
  return wait && { ...wait, needsHashes: true };
}

function awaitHashes(f: Facts): Plan | undefined {
  const { hashes, hashFailure } = f.observed;
  if (hashes === undefined) {
    const what = "comparing the data of old and new members";
    return hashFailure === undefined
      ? waitPlan(reason, `${what}, once all have reached the same revision`, 500)
      : waitPlan(reason, `${what} again, after a failure at ${hashFailure}`, 5_000);
  }
  if (new Set(hashes.byMember.values()).size === 1) return undefined;
  const groups = Map.groupBy(hashes.byMember.keys(), (name) => hashes.byMember.get(name));
  const sides = [...groups.values()].map((names) => `(${names.join(", ")})`).join(" and ");
  const retry = hashFailure === undefined ? "" : `. Comparing them again failed at ${hashFailure}`;
  const message = `${sides} have different data. Save a snapshot of each, and find the wrong one as docs/runbooks/import-blocked.md#different-data says${retry}`;
  return blocked(message, 60_000);
}

function awaitBackup(f: Facts): Plan | undefined {
  if (askedImport(f)?.backup === undefined || f.status.import?.backup) return undefined;
  const { backup, schedule } = f.observed.import ?? {};
  const name = importBackupName(f.cluster);
  if (backup === undefined) {
    const fault = scheduleFault(f);
    if (fault !== undefined || schedule === undefined) return blocked(fault ?? "");
    const object = buildLastBackup(f.cluster, name, optionsOf(schedule));
    return stepPlan({ kind: "create", object }, reason, `taking backup ${name}`);
  }
  const { phase, reason: why, message, progress, possiblyStale } = backup.status ?? {};
  if (possiblyStale || phase === "Failed" || phase === "Unknown") {
    const what = possiblyStale ? "it was taken without a quorum" : message;
    return blocked(`fix the cause, then delete EtcdBackup ${name} to try again: ${what}`);
  }
  if (phase === "Succeeded") return latchImport(f, { backup: name }, `backup ${name} succeeded`);
  const detail = why === undefined || why === "Running" ? "" : ` (${message})`;
  return withProgress(waitPlan(reason, `waiting for backup ${name}${detail}`, 1_000), progress);
}

/** Also repeats the checks whose subjects can change while the import waits. */
export function awaitConsent(f: Facts): Plan | undefined {
  const fault = alarms(f) ?? size(f) ?? replicas(f) ?? wrongSet(f) ?? services(f);
  if (fault !== undefined) return blocked(fault);
  if (askedImport(f)?.takeOver === true) return undefined;
  const message =
    "set spec.bootstrap.import.takeOver to true to replace the old members, or delete this EtcdCluster to cancel the import";
  return { ...waitPlan("AwaitingTakeOver", message, 10_000), isScheduled: true };
}
