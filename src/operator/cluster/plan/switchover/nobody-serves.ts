/** Reports a switchover whose pause does not end. See src/operator/cluster/DESIGN.md#handovers. */

import {
  type Advice,
  advise,
  commandRemedy,
  type Problem,
  repairRemedy,
  sideOf,
  usedTakeOver,
} from "../../../types/index.ts";
import { forQuota } from "../../objects/index.ts";
import { type Facts, msSince } from "../facts.ts";
import { following, msInPhase } from "../recovery/phases.ts";
import { withoutStorage } from "./report.ts";

/** Each side's part of a takeover needs seconds. */
const pauseMsMax = 60_000;

/** The operator's own close names no standby. A reopening that hangs is the same outage. */
function onSource(f: Facts): Advice | undefined {
  const { handover: h, demotion } = f.status;
  if (h?.standby === undefined || h.revision === undefined || demotion) return undefined;
  if (h.phase !== "Closed" && h.phase !== "Reopening") return undefined;
  if (msSince(f, h.since) < pauseMsMax) return undefined;
  return advise`look at the status of ${h.standby}: this cluster is still closed for handover ${h.id}, and that one is not known to serve${withoutStorage(f)}`;
}

/** The client Service selects the seed once it is validated. A promotion has closed no source. */
function onSuccessor(f: Facts): Advice | undefined {
  const t = f.status.transition;
  if (t?.restore?.standby === undefined || t.phase !== "Validating") return undefined;
  const { job, pod } = f.members.find((m) => m.name === t.seed) ?? {};
  const id = job?.report?.handover?.id;
  const limitMs = pod?.running ? forQuota(f.cluster, pauseMsMax) : pauseMsMax;
  if (id === undefined || msInPhase(f, t) < limitMs) return undefined;
  return advise`${repairRemedy("RunPod", `get ${t.seed} to serve`)}, or ${f.intent.kind === "Pair" ? "" : "delete this cluster and "}reopen its source: that has closed for handover ${id}, which this cluster has taken`;
}

/** The seed has lost its volume after the takeover, and a new one cannot take that handover again. In a pair, the source reports it. */
function afterLostTakeover(f: Facts): Advice | undefined {
  const { usedHandovers: [last] = [], abandoned } = f.status;
  const hasTaken = last?.startsWith(usedTakeOver("")) && abandoned === undefined;
  if (f.intent.kind === "Pair" || !following(f) || !hasTaken || f.intent.promote) return undefined;
  const promote = commandRemedy(
    sideOf(f.cluster),
    ["promote", "--force"],
    "any writes since the source has closed",
  );
  return advise`this standby had taken over, and has lost that volume. Unless the source was reopened, ${promote}`;
}

export function nobodyServes(f: Facts): Problem | undefined {
  const advice = onSource(f) ?? onSuccessor(f) ?? afterLostTakeover(f);
  return advice && { reason: "NobodyServes", ...advice };
}
