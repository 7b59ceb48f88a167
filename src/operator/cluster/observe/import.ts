/**
 * Reads the Kubernetes objects that an import depends on, and matches the old members' answers.
 * Terms: src/operator/DESIGN.md#terms
 */

import { type EtcdStatus, hostOf } from "../../etcd/index.ts";
import { orUndefined, type Resource } from "../../runtime/index.ts";
import {
  type EtcdBackup,
  type EtcdBackupSchedule,
  type EtcdCluster,
  isImporting,
  type KubeObject,
  labelsOfPods,
  resources,
  type Service,
  type StatefulSet,
  sharesMembersWithEtcd,
} from "../../types/index.ts";
import { importBackupName, peerCheckName } from "../objects/index.ts";
import type { ObserveContext } from "./context.ts";
import { probeNamespaceEnding } from "./final-backup.ts";
import { podsAt } from "./import-routes.ts";
import { peersOf } from "./members.ts";
import { listNetworkPolicies } from "./network-policies.ts";
import { observeStandaloneJob } from "./recovery/look-up.ts";
import type { ObservedImport, ObservedIncarnation, OldCluster, OldMember } from "./types.ts";

/** Makes no request once the import has completed and its last action is done. Throws KubeError. */
export async function observeImport(
  cluster: EtcdCluster,
  old: OldCluster | undefined,
  present: ObservedIncarnation,
  context: ObserveContext,
): Promise<ObservedImport | undefined> {
  const { metadata, spec, status } = cluster;
  if (status?.import === undefined) return undefined;
  const { phase, action } = status.import;
  // The user's objects lack the label that the caches select by.
  const find = async <T extends KubeObject>(resource: Resource, name: string | undefined) =>
    name
      ? orUndefined(context.api.get<T>(resource, metadata.namespace, name, context.signal))
      : undefined;
  const asked = spec.bootstrap?.import;
  const setName = isImporting(cluster) ? asked?.statefulSet : action?.scale?.statefulSet;
  const set = await find<StatefulSet>(resources.statefulSets, setName);
  const replicas = set?.spec?.replicas;
  if (!isImporting(cluster)) return { old, members: [], replicas };
  const isEarly = phase === "Checking" || phase === "Following";
  const scheduleName = isEarly ? asked?.backup?.scheduleRef.name : undefined;
  const [services, peerCheck, schedule, backup, isNamespaceEnding] = await Promise.all([
    Promise.all((spec.serviceAliases ?? []).map((it) => find<Service>(resources.services, it))),
    isEarly ? observeStandaloneJob(cluster, context, peerCheckName(cluster)) : undefined,
    find<EtcdBackupSchedule>(resources.etcdBackupSchedules, scheduleName),
    find<EtcdBackup>(resources.etcdBackups, scheduleName && importBackupName(cluster)),
    metadata.deletionTimestamp !== undefined &&
      probeNamespaceEnding(cluster, context.api, context.signal),
  ]);
  return {
    old,
    replicas,
    peerCheck,
    schedule,
    backup,
    isNamespaceEnding,
    network: phase === "Checking" ? await observeNetwork(cluster, set, context) : undefined,
    isRolling: set !== undefined && isRolling(set),
    members: oldMembers(cluster, old, present),
    services: services.filter((it) => it !== undefined),
  };
}

async function observeNetwork(
  cluster: EtcdCluster,
  set: StatefulSet | undefined,
  context: ObserveContext,
): Promise<ObservedImport["network"]> {
  const options = { namespace: cluster.metadata.namespace, signal: context.signal };
  const policies = await listNetworkPolicies(context.api, options);
  if (policies === "Forbidden") return policies;
  const endpoints = policies.length === 0 ? [] : (cluster.spec.bootstrap?.import?.endpoints ?? []);
  const pods = await Promise.all(endpoints.map((url) => podsAt(hostOf(url), cluster, context)));
  const oldPods = pods.flat().map(({ metadata }) => metadata.labels ?? {});
  return { policies, oldPods: [...oldPods, ...(set ? labelsOfPods(set) : [])] };
}

/**
 * Whether a rollout is in progress. With OnDelete, and below a partition, pods keep their old
 * template indefinitely, which does not count.
 */
export function isRolling({ metadata, spec, status }: StatefulSet): boolean {
  const { type, rollingUpdate } = spec?.updateStrategy ?? {};
  if (type === "OnDelete" || status?.updateRevision === undefined) return false;
  const { observedGeneration = 0, replicas, updatedReplicas = 0 } = status;
  const partition = rollingUpdate?.partition ?? 0;
  return (
    observedGeneration < (metadata.generation ?? 0) ||
    updatedReplicas < replicas - partition ||
    (partition === 0 && status.currentRevision !== status.updateRevision)
  );
}

/**
 * The entries of the member list that the operator does not run, each with the endpoint that
 * answered as that member. Once new members have joined, the list is the shared cluster's. Before
 * that, it is the one that the old endpoints returned.
 */
export function oldMembers(
  cluster: EtcdCluster,
  old: OldCluster | undefined,
  { live, members }: ObservedIncarnation,
): OldMember[] {
  const list = sharesMembersWithEtcd(cluster)
    ? live
    : old?.list && { ...old.list, peers: peersOf(old.list) };
  return (list?.peers ?? [])
    .filter(({ id }) => !members.some((it) => it.peer?.id === id))
    .map((peer) => {
      const isFromPeer = (answer: EtcdStatus): boolean =>
        answer.memberId === peer.id && answer.clusterId === list?.clusterId;
      const [endpoint, probe] = [...(old?.answers ?? [])].find(([, it]) => isFromPeer(it)) ?? [];
      return { ...peer, name: peer.name || peer.id, endpoint, probe };
    });
}
