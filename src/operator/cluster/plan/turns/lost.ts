/** Reports a side whose turn another has taken, and closes it. See src/operator/cluster/DESIGN.md#claims. */

import type { NewestTurn } from "../../../../backup/index.ts";
import {
  type Advice,
  advise,
  consentRemedy,
  isClosed,
  otherSideOf,
  type Problem,
  sideOf,
} from "../../../types/index.ts";
import { claimId } from "../../objects/index.ts";
import { type Facts, hasQuorum, stepPlan } from "../facts.ts";
import { mayHaveData } from "../loss.ts";
import type { Plan } from "../types.ts";
import {
  mayOvertake,
  newMembers,
  overtakerId,
  refusingTurn,
  reportedRival,
  startsOver,
} from "./claims.ts";

/** As the Job of a claim or the archiver reports it. */
export const rivalTurn = (f: Facts): NewestTurn | undefined => refusingTurn(f) ?? reportedRival(f);

export function turnLost(f: Facts): Problem<"TurnLost"> | undefined {
  const rival = f.status.demotion || startsOver(f) ? undefined : rivalTurn(f);
  if (rival === undefined) return undefined;
  const { cluster } = f;
  const other = otherSideOf(cluster);
  const members = newMembers(f);
  const cause =
    rival.side === undefined
      ? `the claim of turn ${rival.number} is damaged`
      : `${rival.side === other ? other : "another cluster of this name"} has taken turn ${rival.number}`;
  const toFollow = advise`To follow ${other}, move the clients there, and ${f.intent.advice.toFollow}`;
  if (members === undefined && !f.members.some(mayHaveData)) {
    const advice = advise`follow the other side: ${cause}, and this side has no volume left to go on with. ${toFollow}`;
    return { reason: "TurnLost", ...advice };
  }
  const state = isClosed(cluster)
    ? "is closed"
    : members
      ? "does not let its new members serve"
      : `must not serve${hasQuorum(f) ? ", but still takes writes" : ""}`;
  const advice = advise`choose the side that goes on: ${cause}, so this side ${state}. ${toFollow}. To go on here, make sure that no client uses ${other}, and ${toGoOn(f, rival)}. Also set spec.pair.primary to ${sideOf(cluster)} on BOTH sides, or ${other} goes on taking writes`;
  return { reason: "TurnLost", ...advice };
}

function toGoOn(f: Facts, rival: NewestTurn): Advice {
  const { cluster } = f;
  if (isClosed(cluster)) return advise`${consentRemedy("reopen", cluster)}`;
  const members = newMembers(f);
  const id = members?.id ?? claimId(cluster, f.status.clusterToken);
  const force = consentRemedy("force", cluster, `force-${overtakerId(f, id)}-${rival.number}`);
  if (members !== undefined || hasQuorum(f)) return advise`${force}`;
  const mend = "bring the quorum back or recover it. Only then does this side take the turn";
  return mayOvertake(f, rival) ? advise`${mend}` : advise`${force}. Then ${mend}`;
}

/**
 * Closes a side that has lost its turn. A wrong close would stop the only side that serves, so the spec,
 * both claims and the other side's growing log must all agree (src/backup/turns/DESIGN.md#losing-a-turn).
 * For example, a standby is promoted in a drill and deleted, and Git is later rolled back to the drill's
 * manifest. The spec and the claims then name the other side, but its log no longer grows.
 */
export function fence(f: Facts): Plan | undefined {
  const rival = reportedRival(f);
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
