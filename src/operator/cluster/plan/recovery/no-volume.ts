/**
 * Advises a cluster that has no volume left. See src/operator/cluster/plan/DESIGN.md#remedies.
 *
 * Until a handover has ended, a restore is refused, because the standby may serve.
 */

import {
  type Advice,
  advise,
  commandRemedy,
  consentFor,
  type EtcdBackupSchedule,
  editRemedy,
  isHandedOver,
  type MessageLine,
  type Remedy,
  repairRemedy,
  restoreObstacle,
  sideOf,
} from "../../../types/index.ts";
import type { Facts } from "../facts/facts.ts";
import { epochSchedule, reportedCompetingEpoch } from "../pair/claims.ts";
import { isVoiding, presentJob } from "../pair/close.ts";

const unsavedWrites = "the writes that no backup has";

/** The way back to a cluster that serves, if there is no volume to recover from. */
export function withoutVolumes(facts: Facts): MessageLine[] {
  if (facts.cluster.spec.paused)
    return [advise`To restore a backup, first ${editRemedy({ "spec.paused": null })}`];
  const obstacle = restoreObstacle(facts.cluster);
  if (obstacle === "Handover") return endHandover(facts);
  if (obstacle !== undefined)
    return [advise`Wait for ${facts.status.transition?.request ?? "the present work"}`];
  return [restoreAdvice(facts)];
}

/** A choice, if promoting the standby may be quicker than a recovery or a restore. */
export function promoteInstead(facts: Facts): Advice[] {
  const { intent, cluster } = facts;
  if (intent.kind !== "Pair" || isHandedOver(cluster) || lacksOwnBase(facts)) return [];
  if (reportedCompetingEpoch(facts) !== undefined) return [];
  const promote = commandRemedy(intent.otherSide, ["promote"], "the writes that were not archived");
  return [advise`If ${intent.otherSide} is the standby, it can take this side's place: ${promote}`];
}

function endHandover(facts: Facts): MessageLine[] {
  const { toReopen, toForceOpen } = facts.intent.advice;
  const { id, standby } = facts.status.handover ?? {};
  if (isHandedOver(facts.cluster)) return [`${standby} has taken over, with all writes`];
  if (standby === undefined && facts.intent.kind === "Pair")
    return [advise`To begin again, ${beginAgain(facts)}`];
  if (!isVoiding(facts))
    return [
      advise`To restore a backup here, first take handover ${id} back: ${toReopen.loses && `make sure that ${standby} neither serves nor takes over, and `}${toReopen}`,
    ];
  const { report, stuck } = presentJob(facts) ?? {};
  const voiding = `A restore has to wait until the storage shows the end of handover ${id}`;
  if (presentJob(facts) !== undefined && (report ?? stuck) === undefined) return [voiding];
  const fix = repairRemedy("FixJob", "fix what HandoverBlocked reports");
  return [
    voiding,
    advise`If that fails, ${fix}`,
    advise`To go on without the storage, make sure that ${standby} does not serve, and ${toForceOpen}`,
  ];
}

/** The consent with which a side drops its members, and starts from the pair's storage again. */
const beginAgain = ({ cluster }: Facts): Remedy =>
  editRemedy({ "spec.pair.consent": consentFor("follow", cluster) }, unsavedWrites);

const newestMs = ({ status }: EtcdBackupSchedule): number =>
  Math.max(
    Date.parse(status?.archive?.lastRestorableTime ?? "") || 0,
    Date.parse(status?.lastVerifiedTime ?? "") || 0,
  );

/**
 * Whether this side may have stored no backup since it last began to serve. After a takeover or a
 * promotion, its newest backup may be from an earlier period, and restoring that would lose the
 * writes that the other side took in between. True in case of doubt.
 */
function lacksOwnBase(facts: Facts): boolean {
  const schedule = epochSchedule(facts);
  if (schedule === undefined) return false;
  if (facts.status.pair?.start !== "Standby") return newestMs(schedule) === 0;
  // A later restore or recovery has replaced the record of the takeover.
  const { restore, phases: [first] = [] } = facts.status.transition ?? {};
  const since = restore?.standby ? first?.completionTime : first?.startTime;
  return !(newestMs(schedule) > Date.parse(since ?? ""));
}

function restoreAdvice(facts: Facts): Advice {
  const { schedules = [] } = facts.observed;
  const ofPair = epochSchedule(facts);
  // A restore would be refused, because the other side has kept writing after this data.
  if (reportedCompetingEpoch(facts) !== undefined)
    return advise`To follow the side that has the latest epoch, ${facts.intent.advice.toFollow}`;
  if (lacksOwnBase(facts))
    return advise`To begin again with the newest data of either side, ${beginAgain(facts)}`;
  const schedule = ofPair ?? schedules.toSorted((a, b) => newestMs(b) - newestMs(a))[0];
  if (schedule === undefined)
    return advise`To serve again, ${repairRemedy("FindBackup", "restore a backup with an EtcdRestore", unsavedWrites)}`;
  const flags = [`--schedule=${schedule.metadata.name}`, "--in-place", "--wait"];
  const restore = commandRemedy(sideOf(facts.cluster), ["restore", ...flags], unsavedWrites);
  return advise`To restore the newest backup, ${restore}`;
}
