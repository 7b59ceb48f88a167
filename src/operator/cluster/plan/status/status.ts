/**
 * Builds a cluster's status from the observation and the plan. Pure.
 * Terms: src/operator/DESIGN.md#terms
 */

import type { MemberDiskSpace } from "../../../etcd/index.ts";
import {
  dataOriginOf,
  type EtcdClusterStatus,
  type Incident,
  isHibernated,
  type MemberStatus,
  mergeRestores,
  pastRestore,
  sharesMembersWithEtcd,
} from "../../../types/index.ts";
import {
  clientUrl,
  deletesVolumes,
  podName,
  podSelector,
  recordHash,
  selectorText,
} from "../../objects/index.ts";
import type { Observed, ObservedMember } from "../../observe/types.ts";
import { afterLossOf } from "../after-loss/status.ts";
import { lacksAccess } from "../facts/credentials.ts";
import { type Facts, gatherFacts, hasQuorum, isHealthy, isJustPromoted } from "../facts/facts.ts";
import { isBeforeSwitch } from "../facts/phases.ts";
import { quotaStatus } from "../facts/quota.ts";
import { firstStartStatus } from "../first-start/record.ts";
import { grantsOf } from "../grants.ts";
import { importStatus } from "../import/phases.ts";
import { behindSince } from "../members/behind.ts";
import { toleratedStorage } from "../members/other-storage.ts";
import { sicknessOf } from "../members/sick.ts";
import { consentStatus } from "../pair/consent-time.ts";
import { settledConsents } from "../pair/consents.ts";
import { handoverStatus } from "../pair/report.ts";
import { standbyStatus } from "../pair/standby.ts";
import { describeIncident } from "../recovery/incident.ts";
import { storedLog } from "../recovery/log-figures.ts";
import { serviceStatuses } from "../services.ts";
import { volumeSize } from "../sizes/storage.ts";
import { tlsStatus } from "../tls/status.ts";
import type { PlanContext, StatusInput } from "../types.ts";
import { failedTemplate, provenTemplate } from "../update/rollout.ts";
import { awaitingApproval } from "../update/update-gate.ts";
import { columns } from "./columns.ts";
import { problemsAndConditions } from "./conditions.ts";
import { waitingSince } from "./no-progress.ts";

/**
 * The whole status. Fields that record a decision (latches) are carried over as they are, because
 * only a plan's step changes them.
 */
export function buildStatus(
  observed: Observed,
  context: PlanContext,
  input: StatusInput,
): EtcdClusterStatus {
  const facts = gatherFacts(observed, context);
  const { status: old, life } = facts;
  const live = observed.live !== undefined;
  const listedCount = facts.members.filter((it) => it.peer !== undefined).length;
  // The first member of a new cluster counts only once status has its cluster id, because it may
  // still fail validation.
  const hasOwnMemberList = live && life.kind === "Formed";
  const hasAllVoters =
    hasOwnMemberList &&
    facts.voterCount >= facts.cluster.spec.replicas &&
    facts.healthyVoters >= facts.cluster.spec.replicas;
  const bootstrapped =
    old.bootstrapped === true ||
    (hasAllVoters && !sharesMembersWithEtcd(facts.cluster)) ||
    (hasOwnMemberList && life.origin === "Adoption");
  const lastKnownLeader = lacksAccess(facts) ? old.leader : undefined;
  const leader = live ? facts.leader?.name : lastKnownLeader;
  // The lineage is the cluster's first --initial-cluster-token, and labels its backups. Restores
  // and recoveries change the token but keep the lineage.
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
    consent: _consent,
    role: _role,
    afterLoss: _afterLoss,
    dataOrigin: _dataOrigin,
    emptyStart: _empty,
    guard: _guard,
    ...kept
  } = old;
  const services = serviceStatuses(facts);
  const awaited = awaitingApproval(facts);
  const failed = failedTemplate(facts);
  const incident = openIncident(facts);
  const proven = provenTemplate(facts);
  const size = volumeSize(facts);
  const since = waitingSince(facts, input.plan);
  const { progress } = input.plan;
  const standby = standbyStatus(facts);
  const handover = handoverStatus(facts);
  const dataOrigin = dataOriginOf(facts.cluster);
  const afterLoss = afterLossOf(facts);
  const quota = quotaStatus(facts, input.indexesAndSizesDue);
  const tolerated = toleratedStorage(facts, input.indexesAndSizesDue);
  return {
    ...kept,
    observedGeneration: facts.cluster.metadata.generation ?? 0,
    replicas: live ? listedCount : (old.replicas ?? 0),
    readyReplicas: facts.members.filter((it) => it.pod?.ready === true && !it.pod.deleting).length,
    selector: selectorText(podSelector(facts.cluster)),
    ...(leader === undefined ? {} : { leader }),
    endpoints: endpoints(facts),
    ...(services.length === 0 ? {} : { services }),
    grants: grantsOf(facts),
    members: memberStatuses(facts, input.indexesAndSizesDue),
    ...(bootstrapped ? { bootstrapped } : {}),
    ...(lineage === undefined ? {} : { lineage }),
    ...(context.site && { site: context.site }),
    ...(incident === undefined ? {} : { incident }),
    ...(failed === undefined ? {} : { failedTemplate: failed }),
    ...(awaited === undefined ? {} : { awaitingApproval: awaited }),
    ...(size === undefined ? {} : { volumeSize: size }),
    ...(tolerated === undefined ? {} : { toleratedStorage: tolerated }),
    ...earlierRestores(facts),
    ...(quota === undefined ? {} : { quota }),
    ...(progress === undefined ? {} : { progress }),
    ...(since === undefined ? {} : { waitingSince: since }),
    ...(standby === undefined ? {} : { standby }),
    ...(handover === undefined ? {} : { handover }),
    ...firstStartStatus(facts, input.plan),
    ...(dataOrigin === undefined ? {} : { dataOrigin }),
    ...(afterLoss === undefined ? {} : { afterLoss }),
    ...importStatus(facts, input.plan),
    ...tlsStatus(facts),
    ...settledConsents(facts),
    ...consentStatus(facts),
    ...columns(facts, input.plan),
    ...(proven === undefined ? {} : { provenTemplate: proven }),
    whenDeleted: observed.ownsAnyVolume || deletesVolumes(facts.cluster) ? "Delete" : "Retain",
    ...problemsAndConditions(facts, bootstrapped, input),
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

/**
 * The updated record of a lost quorum. During a recovery it stays as it was when the user
 * consented.
 */
function openIncident(facts: Facts): Incident | undefined {
  const { incident, transition } = facts.status;
  const isRecovering = transition?.kind === "Recovery" && isBeforeSwitch(facts, transition);
  if (incident === undefined || isRecovering || hasQuorum(facts)) return incident;
  return describeIncident(facts, incident);
}

function endpoints(facts: Facts): string[] {
  if (facts.observed.live === undefined) return [...(facts.status.endpoints ?? [])];
  return facts.voters.map((it) => clientUrl(facts.cluster, it.name));
}

/**
 * The members that are listed or have a StatefulSet. Without a live list, all last known members
 * are kept, even if their objects are gone.
 */
function memberStatuses(facts: Facts, indexesAndSizesDue: boolean): MemberStatus[] {
  const old = new Map((facts.status.members ?? []).map((it) => [it.name, it]));
  const present = facts.members.filter(
    (it) => it.peer !== undefined || it.statefulSet !== undefined,
  );
  const { transition } = facts.status;
  // Once a restore or recovery has switched to its new members, none of the old ones belongs to the
  // cluster.
  const isNew = transition?.phase === "Growing" && transition.token === facts.status.clusterToken;
  const gone = [...old.values()].filter(
    (it) => it.id !== undefined && !present.some((member) => member.name === it.name),
  );
  const kept = facts.observed.live === undefined && !isNew ? gone : [];
  return [...present, ...kept.map((it) => ({ name: it.name }))]
    .sort((a, b) => (a.name < b.name ? -1 : 1))
    .map((it) => memberStatus(facts, it, old.get(it.name), indexesAndSizesDue));
}

function memberStatus(
  facts: Facts,
  member: ObservedMember,
  old: MemberStatus | undefined,
  indexesAndSizesDue: boolean,
): MemberStatus {
  const id = member.peer?.id ?? old?.id;
  const version = member.probe?.version ?? old?.version;
  const takesNewFigures =
    member.probe !== undefined && (indexesAndSizesDue || old?.raftIndex === undefined);
  const healthy = lacksAccess(facts) ? old?.healthy === true : isHealthy(member);
  const statefulSetHash =
    member.recorded === undefined ? old?.statefulSetHash : recordHash(member.recorded);
  const figures = takesNewFigures ? member.probe : old;
  const behind = behindSince(facts, member);
  const sick = sicknessOf(facts, member);
  return {
    name: member.name,
    ...(id === undefined ? {} : { id }),
    ...(member.pod === undefined ? {} : { pod: podName(member.name) }),
    leader: lacksAccess(facts)
      ? old?.leader === true
      : facts.observed.live !== undefined && member === facts.leader,
    learner: member.peer?.learner ?? old?.learner ?? false,
    healthy,
    // The time of a hibernation must not count towards the deadlines of a starting member.
    ...(healthy || isHibernated(facts.cluster)
      ? {}
      : {
          unhealthySince:
            (isJustPromoted(member, old) ? undefined : old?.unhealthySince) ?? facts.context.now,
        }),
    ...(behind === undefined ? {} : { behindSince: behind }),
    ...(sick === undefined ? {} : { sick }),
    ...(version === undefined ? {} : { version }),
    ...(figures?.raftTerm === undefined ? {} : { raftTerm: figures.raftTerm }),
    ...(figures?.raftIndex === undefined ? {} : { raftIndex: figures.raftIndex }),
    ...(figures?.dbSizeBytes === undefined ? {} : { dbSizeBytes: figures.dbSizeBytes }),
    ...(statefulSetHash === undefined ? {} : { statefulSetHash }),
    ...diskFigures(takesNewFigures ? (member.probe?.disk ?? old) : old),
    ...storedLog(facts, member, old, takesNewFigures),
  };
}

function diskFigures(from: Partial<MemberDiskSpace> | undefined): Partial<MemberDiskSpace> {
  const { diskFreeBytes, diskSizeBytes } = from ?? {};
  if (diskFreeBytes === undefined || diskSizeBytes === undefined) return {};
  return { diskFreeBytes, diskSizeBytes };
}
