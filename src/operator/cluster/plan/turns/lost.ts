/** Reports a side whose turn another has taken, and closes it. See src/operator/cluster/DESIGN.md#claims. */

import type { NewestTurn } from "../../../../backup/index.ts";
import {
  advise,
  consentRemedy,
  isClosed,
  lostTurn,
  otherSideOf,
  type Problem,
} from "../../../types/index.ts";
import { claimId } from "../../objects/index.ts";
import { type Facts, stepPlan } from "../facts.ts";
import type { Plan } from "../types.ts";
import {
  mayOvertake,
  newMembers,
  overtakerId,
  refusingTurn,
  startsOver,
  turnSchedule,
} from "./claims.ts";

/** As the Job of a claim or the archiver reports it. */
export function rivalTurn(f: Facts): NewestTurn | undefined {
  const schedule = turnSchedule(f);
  return refusingTurn(f) ?? (schedule && lostTurn(f.cluster, schedule));
}

export function turnLost(f: Facts): Problem<"TurnLost"> | undefined {
  const rival = f.status.demotion || startsOver(f) ? undefined : rivalTurn(f);
  if (rival === undefined) return undefined;
  const { cluster } = f;
  const other = otherSideOf(cluster);
  const members = newMembers(f);
  const id = members?.id ?? claimId(cluster, f.status.clusterToken);
  const toServe = isClosed(cluster)
    ? consentRemedy("reopen", cluster)
    : consentRemedy("force", cluster, `force-${overtakerId(f, id)}-${rival.number}`);
  const cause =
    rival.side === undefined
      ? `the claim of turn ${rival.number} is damaged`
      : `${rival.side === other ? other : "another cluster of this name"} has taken turn ${rival.number}`;
  const state = isClosed(cluster)
    ? "is closed"
    : members
      ? "does not let its new members serve"
      : "must not serve";
  const advice = advise`choose the side that goes on: ${cause}, so this side ${state}. To follow ${other}, move the clients there, and ${f.intent.advice.toFollow}. To go on here, make sure that no client uses ${other}, and ${toServe}`;
  return { reason: "TurnLost", ...advice };
}

/**
 * Closes a side that has lost its turn. A wrong close would stop the only side that serves, so the spec,
 * both claims and the other side's growing log must all agree (src/backup/turns/DESIGN.md#losing-a-turn).
 * For example, a standby is promoted in a drill and deleted, and Git is later rolled back to the drill's
 * manifest. The spec and the claims then name the other side, but its log no longer grows.
 */
export function fence(f: Facts): Plan | undefined {
  const schedule = turnSchedule(f);
  const rival = schedule && lostTurn(f.cluster, schedule);
  if (f.intent.kind !== "Pair" || !f.intent.defers || f.status.turn === undefined) return undefined;
  if (!rival?.claimed || !rival.storing || mayOvertake(f, rival)) return undefined;
  return closeFor(f, rival);
}

/** Closes the members for no standby, so that only a consent reopens them. */
export function closeFor(f: Facts, rival: NewestTurn): Plan | undefined {
  const { record } = f.observed.handover ?? {};
  if (record === undefined || record.phase === "Closed" || f.status.demotion) return undefined;
  // The members refuse to close while one is missing, and the refused step would block its repair.
  if (f.members.some((m) => m.peer !== undefined && m.probe === undefined)) return undefined;
  const id = `lost-${f.observed.live?.clusterId}-${record.index}`;
  const message = `closing the cluster: ${rival.side} has turn ${rival.number}`;
  return stepPlan({ kind: "close", id, after: record.index }, "Closed", message);
}
