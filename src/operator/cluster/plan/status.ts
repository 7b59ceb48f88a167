/** Builds a cluster's status from the observation and the plan. Pure. */

import type { MemberDiskSpace } from "../../etcd/index.ts";
import {
  type EtcdClusterStatus,
  type Incident,
  isHibernated,
  isMixed,
  type MemberStatus,
  mergeRestores,
  pastRestore,
} from "../../types/index.ts";
import {
  clientUrl,
  deletesVolumes,
  podName,
  podSelector,
  recordHash,
  selectorText,
} from "../objects/index.ts";
import type { Observed, ObservedMember } from "../observe/types.ts";
import { cannotAsk } from "./access.ts";
import { columns } from "./columns.ts";
import { problemsAndConditions } from "./conditions.ts";
import { settledConsents } from "./consents.ts";
import { emptyStartOf } from "./empty-start/record.ts";
import { type Facts, gatherFacts, hasQuorum, isHealthy, isJustPromoted } from "./facts.ts";
import { importStatus } from "./import/phases.ts";
import { behindSince } from "./members/behind.ts";
import { toleratedStorage } from "./members/other-storage.ts";
import { sicknessOf } from "./members/sick.ts";
import { waitingSince } from "./no-progress.ts";
import { quotaStatus } from "./quota.ts";
import { describe } from "./recovery/incident.ts";
import { storedLog } from "./recovery/log-figures.ts";
import { isBeforeSwitch } from "./recovery/phases.ts";
import { standbyStatus } from "./recovery/standby.ts";
import { serviceStatuses } from "./services.ts";
import { volumeSize } from "./storage.ts";
import { handoverStatus } from "./switchover/report.ts";
import { tlsStatus } from "./tls/status.ts";
import type { PlanContext, StatusInput } from "./types.ts";
import { failedTemplate, provenTemplate } from "./update/rollout.ts";
import { awaitingApproval } from "./update/update-gate.ts";

/** The whole status; latched fields are carried over as they are. */
export function buildStatus(
  observed: Observed,
  context: PlanContext,
  input: StatusInput,
): EtcdClusterStatus {
  const f = gatherFacts(observed, context);
  const old = f.status;
  const live = observed.live !== undefined;
  const counted = f.members.filter((m) => m.peer !== undefined).length;
  // The seed counts only once its cluster id is latched, because it may still fail validation.
  const known = live && old.clusterID !== undefined;
  const full =
    known && f.voterCount >= f.cluster.spec.replicas && f.healthyVoters >= f.cluster.spec.replicas;
  const isAdopted = known && old.seed === undefined;
  const bootstrapped = old.bootstrapped === true || (full && !isMixed(f.cluster)) || isAdopted;
  const leader = live ? f.leader?.name : cannotAsk(f) ? old.leader : undefined;
  // The lineage is the first token. Restores and recoveries change the token but keep the lineage.
  const lineage = old.lineage ?? old.clusterToken;
  const {
    leader: _leader,
    failedTemplate: _failed,
    awaitingApproval: _awaited,
    plainClients: _plain,
    services: _services,
    problems: _problems,
    progress: _progress,
    waitingSince: _waiting,
    standby: _standby,
    role: _role,
    emptyStart: _empty,
    ...kept
  } = old;
  const services = serviceStatuses(f);
  const awaited = awaitingApproval(f);
  const failed = failedTemplate(f);
  const incident = openIncident(f);
  const proven = provenTemplate(f);
  const size = volumeSize(f);
  const since = waitingSince(f, input.plan);
  const { progress } = input.plan;
  const standby = standbyStatus(f);
  const handover = handoverStatus(f);
  const emptyStart = emptyStartOf(f);
  const quota = quotaStatus(f, input.freshFigures);
  const tolerated = toleratedStorage(f, input.freshFigures);
  return {
    ...kept,
    observedGeneration: f.cluster.metadata.generation ?? 0,
    replicas: live ? counted : (old.replicas ?? 0),
    readyReplicas: f.members.filter((m) => m.pod?.ready === true && !m.pod.deleting).length,
    selector: selectorText(podSelector(f.cluster)),
    ...(leader === undefined ? {} : { leader }),
    endpoints: endpoints(f),
    ...(services.length === 0 ? {} : { services }),
    members: memberStatuses(f, input.freshFigures),
    ...(bootstrapped ? { bootstrapped } : {}),
    ...(lineage === undefined ? {} : { lineage }),
    ...(incident === undefined ? {} : { incident }),
    ...(failed === undefined ? {} : { failedTemplate: failed }),
    ...(awaited === undefined ? {} : { awaitingApproval: awaited }),
    ...(size === undefined ? {} : { volumeSize: size }),
    ...(tolerated === undefined ? {} : { toleratedStorage: tolerated }),
    ...earlierRestores(f),
    ...(quota === undefined ? {} : { quota }),
    ...(progress === undefined ? {} : { progress }),
    ...(since === undefined ? {} : { waitingSince: since }),
    ...(standby === undefined ? {} : { standby }),
    ...(handover === undefined ? {} : { handover }),
    ...(emptyStart === undefined ? {} : { emptyStart }),
    ...importStatus(f, input.plan),
    ...tlsStatus(f),
    ...settledConsents(f),
    ...columns(f, input.plan),
    ...(proven === undefined ? {} : { provenTemplate: proven }),
    whenDeleted: observed.takesVolumes || deletesVolumes(f.cluster) ? "Delete" : "Retain",
    ...problemsAndConditions(f, bootstrapped, input),
  };
}

/** The restores before the one in status.transition, and those that failed. */
function earlierRestores({
  status,
  observed,
}: Facts): Pick<EtcdClusterStatus, "restores" | "failedRestores"> {
  const last = pastRestore(status.transition)?.name;
  const all = [...(status.restores ?? []), ...(observed.pastRestores ?? [])];
  const restores = mergeRestores(all.filter(({ name }) => name !== last));
  const failed = [...(observed.failedRestores ?? []), ...(status.failedRestores ?? [])];
  return {
    ...(restores.length === 0 ? {} : { restores }),
    ...(failed.length === 0 ? {} : { failedRestores: mergeRestores(failed) }),
  };
}

/** The updated incident. During a recovery it stays as it was when the user consented. */
function openIncident(f: Facts): Incident | undefined {
  const { incident, transition } = f.status;
  const settled = transition?.kind === "Recovery" && isBeforeSwitch(f, transition);
  if (incident === undefined || settled || hasQuorum(f)) return incident;
  return describe(f, incident);
}

function endpoints(f: Facts): string[] {
  if (f.observed.live === undefined) return [...(f.status.endpoints ?? [])];
  return f.voters.map((m) => clientUrl(f.cluster, m.name));
}

/**
 * The members that are listed or have a StatefulSet. Without a live list, all last known members
 * are kept, even if their objects are gone.
 */
function memberStatuses(f: Facts, freshFigures: boolean): MemberStatus[] {
  const old = new Map((f.status.members ?? []).map((m) => [m.name, m]));
  const here = f.members.filter((m) => m.peer !== undefined || m.statefulSet !== undefined);
  const { transition } = f.status;
  // After a switch, none of the old members belongs to the cluster.
  const isNew = transition?.phase === "Growing" && transition.token === f.status.clusterToken;
  const gone = [...old.values()].filter(
    (o) => o.id !== undefined && !here.some((m) => m.name === o.name),
  );
  const kept = f.observed.live === undefined && !isNew ? gone : [];
  return [...here, ...kept.map((o) => ({ name: o.name }))]
    .sort((a, b) => (a.name < b.name ? -1 : 1))
    .map((m) => memberStatus(f, m, old.get(m.name), freshFigures));
}

function memberStatus(
  f: Facts,
  m: ObservedMember,
  old: MemberStatus | undefined,
  freshFigures: boolean,
): MemberStatus {
  const id = m.peer?.id ?? old?.id;
  const version = m.probe?.version ?? old?.version;
  const fresh = m.probe !== undefined && (freshFigures || old?.raftIndex === undefined);
  const healthy = cannotAsk(f) ? old?.healthy === true : isHealthy(m);
  const statefulSetHash = m.given === undefined ? old?.statefulSetHash : recordHash(m.given);
  const figures = fresh ? m.probe : old;
  const behind = behindSince(f, m);
  const sick = sicknessOf(f, m);
  return {
    name: m.name,
    ...(id === undefined ? {} : { id }),
    ...(m.pod === undefined ? {} : { pod: podName(m.name) }),
    leader: cannotAsk(f) ? old?.leader === true : f.observed.live !== undefined && m === f.leader,
    learner: m.peer?.learner ?? old?.learner ?? false,
    healthy,
    // The time of a hibernation must not count towards the deadlines of a starting member.
    ...(healthy || isHibernated(f.cluster)
      ? {}
      : {
          unhealthySince:
            (isJustPromoted(m, old) ? undefined : old?.unhealthySince) ?? f.context.now,
        }),
    ...(behind === undefined ? {} : { behindSince: behind }),
    ...(sick === undefined ? {} : { sick }),
    ...(version === undefined ? {} : { version }),
    ...(figures?.raftTerm === undefined ? {} : { raftTerm: figures.raftTerm }),
    ...(figures?.raftIndex === undefined ? {} : { raftIndex: figures.raftIndex }),
    ...(figures?.dbSizeBytes === undefined ? {} : { dbSizeBytes: figures.dbSizeBytes }),
    ...(statefulSetHash === undefined ? {} : { statefulSetHash }),
    ...diskFigures(fresh ? (m.probe?.disk ?? old) : old),
    ...storedLog(f, m, old, fresh),
  };
}

function diskFigures(from: Partial<MemberDiskSpace> | undefined): Partial<MemberDiskSpace> {
  const { diskFreeBytes, diskSizeBytes } = from ?? {};
  if (diskFreeBytes === undefined || diskSizeBytes === undefined) return {};
  return { diskFreeBytes, diskSizeBytes };
}
