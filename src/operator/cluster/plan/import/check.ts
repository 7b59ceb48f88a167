/** Plans the phase Checking, which changes nothing in the old cluster. */

import { conditionOf, droppedAdvice, hasReason } from "../../../types/index.ts";
import {
  annotationTemplate,
  buildPeerCheck,
  hasTls,
  peerHostname,
  tlsOf,
} from "../../objects/index.ts";
import { lastMessage } from "../degraded.ts";
import { deleteStep, type Facts, stepPlan, stopPlan, waitPlan } from "../facts.ts";
import type { Plan } from "../types.ts";
import { awaitRollout } from "./old-members.ts";
import { askedImport, latchImport, reason } from "./phases.ts";
import { orSnapshot, refusal } from "./refusals.ts";
import { latchSnapshot } from "./snapshot.ts";

/** A failed check of the peer ports is repeated after this time. */
const retryMs = 20_000;

const refused = (message: string): Plan => stopPlan("ImportRefused", message, 5_000);

/** Runs until the cluster has formed. Undefined lets a seed form it. */
export function checkImport(f: Facts): Plan | undefined {
  if (f.members.some((m) => m.volume?.joinOrder !== undefined)) return latchSnapshot(f);
  const asked = askedImport(f);
  const phase = f.status.import?.phase;
  if (asked === undefined) {
    // Without the field, the cluster would start empty.
    const dropped = droppedAdvice(f.cluster, "spec.bootstrap.import");
    if (dropped !== undefined) return stopPlan("DefinitionOutdated", dropped, 5_000);
    const step = { kind: "latch", set: { import: undefined } } as const;
    return phase && stepPlan(step, "Bootstrapping", "spec.bootstrap.import was removed");
  }
  if (phase === "Copying" && asked.mode === "Snapshot") return undefined;
  if (phase !== "Checking") {
    const set = { transition: undefined, startedEmpty: undefined };
    return latchImport(f, { phase: "Checking" }, "checking the old cluster", set);
  }
  const rollout = asked.mode === "Snapshot" ? undefined : awaitRollout(f);
  if (rollout !== undefined) return rollout;
  const why = refusal(f, asked);
  if (why !== undefined) return refused(why);
  const { members = [], old } = f.observed.import ?? {};
  const sourceVersion = members.find((m) => m.probe)?.probe?.version ?? "";
  const found = { sourceVersion, sourceReplicas: members.length };
  if (asked.mode === "Snapshot") {
    const message = "copying a snapshot: later writes to the old cluster are not carried over";
    return latchImport(f, { ...found, phase: "Copying" }, message);
  }
  const clusterID = old?.list?.clusterId ?? "";
  const { member } = f.context.fresh;
  const message = `cluster ${clusterID} passed the check: ${member} joins it as a learner`;
  // An earlier spec may have latched the name that peers must have.
  const { peerHostname: name, ...tls } = tlsOf(f.cluster);
  const set = { clusterID, seed: member, joining: member, ...(name && { tls }) };
  return checkPeers(f, clusterID) ?? latchImport(f, { ...found, phase: "Following" }, message, set);
}

/** Undefined once the Job has reached every peer port. */
function checkPeers(f: Facts, clusterId: string): Plan | undefined {
  const { members = [], peerCheck: job } = f.observed.import ?? {};
  const urls = members.map((m) => m.peerUrl);
  const object = buildPeerCheck(f.cluster, clusterId, urls, f.context.defaultImage);
  const message = `Job ${object.metadata.name} dials the old members' peer ports`;
  const wait = waitPlan(reason, message, 1_000);
  if (job === undefined) return again(f, stepPlan({ kind: "create", object }, reason, message));
  const isStale = job.digest !== object.metadata.annotations?.[annotationTemplate];
  if (isStale || job.deleting || (job.state === "failed" && job.idleMs >= retryMs)) {
    return again(f, removePeerCheck(f) ?? wait);
  }
  if (job.state === "complete") return undefined;
  const failure = peerFailure(f);
  if (failure !== undefined) return refused(failure);
  if (job.stuck === undefined) return again(f, wait);
  return refused(`check spec.image, which must be new enough, and Job ${job.name}: ${job.stuck}`);
}

function peerFailure({ cluster, observed }: Facts): string | undefined {
  const report = observed.import?.peerCheck?.report;
  if (report?.outcome !== "Failed") return undefined;
  const name = `${peerHostname(cluster).replace("member", "*")}.DOMAIN`;
  const trust = hasTls(cluster, "peer")
    ? `, with a certificate of the old peers' authority that names ${name}`
    : "";
  return `let pods with the label quoin.dev/cluster=${cluster.metadata.name} reach the old members' peer ports${trust}, ${orSnapshot}: ${report.message}`;
}

/** Degraded stays True while a failed Job is repeated, so that its alert can fire. */
function again(f: Facts, plan: Plan): Plan {
  // Every other refusal stops the work, so only a repeated Job has both conditions.
  const isRepeat =
    hasReason(conditionOf(f.cluster, "Degraded"), "ImportRefused") &&
    conditionOf(f.cluster, "Progressing")?.status === "True";
  const message = peerFailure(f) ?? (isRepeat ? lastMessage(f) : undefined);
  if (message === undefined) return plan;
  return { ...plan, problem: { reason: "ImportRefused", message } };
}

export function removePeerCheck(f: Facts): Plan | undefined {
  const job = f.observed.import?.peerCheck;
  if (job === undefined || job.deleting) return undefined;
  return stepPlan(deleteStep("Job", job.name, job.uid), reason, `deleting Job ${job.name}`);
}
