/**
 * Turns a formed cluster into a standby of the cluster that has taken over from it. See
 * src/operator/cluster/DESIGN.md#demotions.
 */

import {
  type AbandonedWrites,
  advise,
  type Demotion,
  type EtcdBackupSchedule,
  hasFormed,
  hasReason,
  hasReopenedSince,
  isHandedOver,
  type KnownSuccessor,
  lacksEncryption,
  optionsOf,
  type PairStatus,
  type Problem,
  reportedSuccessor,
} from "../../../types/index.ts";
import { buildLastBackup, forQuota, labelDetached, labelToken } from "../../objects/index.ts";
import {
  deleteStep,
  type Facts,
  msSince,
  stepPlan,
  stopPlan,
  waitPlan,
  withProgress,
} from "../facts.ts";
import { mayHaveData } from "../loss.ts";
import { latchSource } from "../recovery/bootstrap-restore.ts";
import { isBeforeSwitch, latchPhase } from "../recovery/phases.ts";
import { turnSchedule } from "../turns/claims.ts";
import { rivalTurn } from "../turns/lost.ts";
import type { LatchSet, Plan } from "../types.ts";
import { mayBeginAgain, stopEverything, withoutMembers } from "./start-over.ts";

const reason = "BecomingStandby";

/** Members that cannot be closed within this time have no quorum, or are too old. */
const closeMsMax = 60_000;

const isAsked = (f: Facts): boolean => f.intent.demote !== undefined;

function findSuccessor(f: Facts): (KnownSuccessor & { schedule: EtcdBackupSchedule }) | undefined {
  const ofPair = turnSchedule(f);
  const others = (f.observed.handover?.schedules ?? []).filter((it) => it !== ofPair);
  const found = [...(ofPair ? [ofPair] : []), ...others].flatMap((schedule) => {
    const successor =
      schedule === ofPair
        ? reportedSuccessor(f.cluster, schedule, rivalTurn(f))
        : schedule.status?.archive?.successor;
    return successor ? [{ ...successor, schedule }] : [];
  });
  return hasFormed(f.status) && !isHandedOver(f.cluster) ? found[0] : undefined;
}

/** The reason and message of condition Superseded, while it is True. */
export function superseded(f: Facts): Problem<"SuccessorFound"> | undefined {
  const successor = findSuccessor(f);
  const rival = rivalTurn(f);
  if (successor === undefined || (rival && rival.side !== successor.cluster)) return undefined;
  const follow = f.intent.advice.toFollow;
  if (hasReopenedSince(f.cluster, successor)) {
    const advice = advise`keep the clients here, and delete the successor ${successor.cluster}: this cluster was reopened, and that one lacks its writes after revision ${successor.revision}. If clients have written there too, back it up first. Only if they all use that one, ${follow}`;
    return { reason: "SuccessorFound", ...advice };
  }
  const how =
    successor.revision > 0
      ? `was promoted from it, and has its writes up to revision ${successor.revision}`
      : "has taken its place, and is not known to have any of its writes";
  const steps = f.status.demotion
    ? "move the clients"
    : advise`move the clients, then ${follow}${f.intent.kind === "Pair" ? "" : ", or delete this cluster"}`;
  const advice = advise`${steps}: ${successor.cluster} ${how}`;
  return { reason: "SuccessorFound", ...advice };
}

/** Why standby.replaces is not carried out. The cluster is managed as usual meanwhile. */
export function demotionRefusal(f: Facts): string | undefined {
  const { demotion: begun, transition, hibernation } = f.status;
  if (!isAsked(f) || begun !== undefined) return undefined;
  const refused = (advice: string, why: string): string =>
    `${advice}: ${f.intent.advice.demoteField} has no effect, because ${why}`;
  if (f.intent.promote !== undefined)
    return refused("remove standby.promote", "the new standby would be promoted at once");
  const { source } = f.intent;
  if (source?.kind === "missing") return refused("correct the source", source.message);
  // Without the turn, a transition would never end.
  if (transition !== undefined && isBeforeSwitch(f, transition) && !rivalTurn(f))
    return refused(`wait for ${transition.request}`, "that is replacing the members");
  if (isHandedOver(f.cluster) || mayBeginAgain(f)) return undefined;
  if (hibernation !== undefined)
    return refused("end the hibernation", "the members may have writes that no other cluster has");
  const successor = findSuccessor(f);
  const { namespace, name } = f.cluster.metadata;
  const isNamesake = successor?.cluster === `${namespace}/${name}`;
  const isChosen = f.intent.restore?.source.history !== undefined;
  if (isNamesake && successor.history !== undefined && !isChosen)
    return refused(
      `set source.history to "${successor.history}"`,
      "the standby could not choose between this cluster's archive and its successor's",
    );
  if (successor !== undefined) return undefined;
  return refused(
    "complete a handover. Or let the promoted cluster store a backup beside this cluster's archive, and delete this cluster's archiver pod so that it looks at once",
    "no other cluster is known to have taken over",
  );
}

/** Once it has begun, no later stage runs. */
export function demotion(f: Facts): Plan | undefined {
  const d = f.status.demotion;
  if (d === undefined) return isAsked(f) && !demotionRefusal(f) ? begin(f) : undefined;
  if (!isAsked(f)) {
    const set = { demotion: undefined };
    return stepPlan({ kind: "latch", set }, reason, `${f.intent.advice.demoteField} was withdrawn`);
  }
  const { transition } = f.status;
  if (transition?.kind === "Restore" && isBeforeSwitch(f, transition))
    return latchPhase(
      f,
      transition,
      "Failed",
      "The cluster becomes a standby. Nothing was restored.",
    );
  if (d.phase === "Closing") return close(f, d);
  if (d.phase === "BackingUp") return backUp(f, d);
  return stopEverything(f, reason) ?? dropCarriedOver(f) ?? startAnew(f, d);
}

const enter = (f: Facts, next: Omit<Demotion, "since">, message: string): Plan =>
  stepPlan(
    { kind: "latch", set: { demotion: { ...next, since: f.context.now } } },
    reason,
    message,
  );

const stopping = "stopping all members and keeping their volumes";

function begin(f: Facts): Plan {
  const successor = findSuccessor(f);
  if (successor === undefined) return enter(f, { phase: "Stopping" }, stopping);
  const { metadata, status } = successor.schedule;
  const history = status?.archive?.history;
  const next = {
    schedule: metadata.name,
    fromRevision: successor.revision + 1,
    ...(history && { history }),
  };
  return enter(
    f,
    { ...next, phase: "Closing" },
    `${successor.cluster} has taken over: closing this cluster`,
  );
}

/** A closed cluster takes no more writes, so its backup has all that the successor lacks. */
function close(f: Facts, d: Demotion): Plan {
  const { record } = f.observed.handover ?? {};
  const backup = `${f.cluster.metadata.name}-abandoned-${f.context.fresh.token.slice(0, 8)}`;
  const saving = `taking backup ${backup} of the writes that the successor lacks`;
  if (record?.phase === "Closed") {
    const closed = { ...d, toRevision: record.revision };
    if (!hasOwnWrites(closed)) return enter(f, { ...closed, phase: "Stopping" }, stopping);
    return enter(f, { ...closed, phase: "BackingUp", backup }, saving);
  }
  if (msSince(f, d.since) >= forQuota(f.cluster, closeMsMax)) {
    if (f.observed.live === undefined) return enter(f, { ...d, phase: "Stopping" }, stopping);
    return enter(f, { ...d, phase: "BackingUp", backup }, saving);
  }
  if (record === undefined) return waitPlan(reason, "waiting for a quorum that can be closed");
  const step = {
    kind: "close",
    id: `replaced-${f.status.clusterID}-${record.index}`,
    after: record.index,
  } as const;
  return stepPlan(step, reason, "closing the cluster");
}

const hasOwnWrites = ({ fromRevision = 0, toRevision = fromRevision }: Demotion): boolean =>
  toRevision >= fromRevision;

function backUp(f: Facts, d: Demotion): Plan {
  const { backup: name = "", ...unsaved } = d;
  const { backup, schedules = [] } = f.observed.handover ?? {};
  const { phase, message, progress } = backup?.status ?? {};
  if (phase === "Succeeded") return enter(f, { ...d, phase: "Stopping" }, stopping);
  const hasFailed = phase === "Failed" || phase === "Unknown";
  const isHopeless = f.observed.live === undefined || hasReason(backup?.status, "HandedOver");
  if (hasFailed && isHopeless) return enter(f, { ...unsaved, phase: "Stopping" }, stopping);
  const blocked = (advice: string): Plan =>
    stopPlan(
      "HandoverBlocked",
      `${advice}. The members stop once their last writes are stored`,
      5_000,
    );
  if (hasFailed)
    return blocked(`fix the cause, then delete EtcdBackup ${name} to try again: ${message}`);
  if (backup !== undefined)
    return withProgress(waitPlan(reason, `waiting for backup ${name}`, 1_000), progress);
  const schedule = schedules.find(({ metadata }) => metadata.name === d.schedule);
  if (schedule === undefined || lacksEncryption(schedule))
    return blocked(
      `apply EtcdBackupSchedule ${d.schedule} again: it is gone, or has lost a setting`,
    );
  const object = buildLastBackup(f.cluster, name, optionsOf(schedule));
  return stepPlan({ kind: "create", object }, reason, `taking backup ${name}`);
}

/** Their data has gone through two completed handovers. */
function dropCarriedOver(f: Facts): Plan | undefined {
  const [volume] = f.observed.handover?.carriedOver ?? [];
  if (volume === undefined || !isHandedOver(f.cluster)) return undefined;
  const step = deleteStep("PersistentVolumeClaim", volume.name, volume.uid);
  return stepPlan(
    step,
    reason,
    `deleting volume ${volume.name}, which the handover before has left`,
  );
}

function abandoned(f: Facts, d: Demotion): AbandonedWrites | undefined {
  const { fromRevision, toRevision, history, backup } = d;
  if (fromRevision === undefined || !hasOwnWrites(d)) return undefined;
  const { transition, clusterToken } = f.status;
  const survivor = f.observed.next?.members.find((m) => m.volume)?.volume?.name;
  const recovered = transition?.kind === "Recovery" && survivor ? `volume ${survivor} and ` : "";
  const volumes = `${recovered}the volumes labelled ${labelDetached}=${f.cluster.metadata.name},${labelToken}=${clusterToken}`;
  const where =
    backup === undefined
      ? `${volumes}, and no backup was taken`
      : `EtcdBackup ${backup} and ${volumes}`;
  const isKept = backup !== undefined || recovered !== "" || f.members.some(mayHaveData);
  const message = !isKept
    ? `No volume with data was left, and no backup was taken. Any writes from revision ${fromRevision} on are lost, unless the archive has them`
    : toRevision === undefined
      ? `The members could not be closed, so the last revision is unknown. Any writes from revision ${fromRevision} on are in ${where}${backup === undefined ? "" : ". The backup may lack the last ones"}`
      : `The writes of revisions ${fromRevision} to ${toRevision} are in ${where}`;
  return {
    fromRevision,
    ...(toRevision && { toRevision }),
    ...(history && { history }),
    ...(backup && { backup }),
    message,
  };
}

/** One write makes it a new standby, so that no change of the spec can start it empty. */
function startAnew(f: Facts, d: Demotion): Plan {
  const { token, member } = f.context.fresh;
  const { restore, source, demote } = f.intent;
  if (restore === undefined || source?.kind !== "follow")
    return stopPlan(
      "HandoverBlocked",
      "correct spec.bootstrap.restore.source: it names no archive",
    );
  const status = { ...f.status, clusterToken: token, seed: member };
  const { step } = latchSource({ ...f, status }, restore, source);
  // Members that were merely lost have yielded to nobody, so their archive still counts.
  const yields = d.fromRevision !== undefined || isHandedOver(f.cluster);
  const pair: PairStatus =
    demote === "AfterHandover" ? { start: "Standby" } : { ...(yields && { yields }) };
  const set: LatchSet = {
    ...withoutMembers(f),
    ...(step?.kind === "latch" && step.set),
    pair: f.intent.kind === "Pair" ? pair : undefined,
    ...(isHandedOver(f.cluster)
      ? { handedOverToken: f.status.clusterToken }
      : { abandoned: abandoned(f, d) }),
  };
  return stepPlan(
    { kind: "latch", set },
    reason,
    `cluster ${f.status.clusterID ?? f.status.clusterToken} is given up: ${member} follows the source`,
  );
}
