/**
 * Queries the members of one incarnation and joins their answers with their Kubernetes objects.
 *
 * A cluster has two incarnations during a restore or recovery.
 *
 * Terms: src/operator/DESIGN.md#terms
 */

import { messageOf } from "../../../lib/caught.ts";
import { AccessDenied, type EtcdMemberList, type EtcdStatus } from "../../etcd/index.ts";
import type { EtcdCluster, KubeObject } from "../../types/index.ts";
import { isOrphanOf, memberHost, peerHostPort, ports } from "../objects/index.ts";
import type { ObserveContext } from "./context.ts";
import { isInspection, observeInspections } from "./recovery/inspection.ts";
import type { ListedMember, ObservedIncarnation, ObservedMember, Probe } from "./types.ts";
import { observeEdits } from "./workloads/edits.ts";
import type { Objects } from "./workloads/incarnations.ts";
import { podsOfJob, reduceJob } from "./workloads/jobs.ts";
import { isMemberPod, memberOf, reducePod, reduceSet, reduceVolume } from "./workloads/reduce.ts";

/**
 * `oldList` is the member list that an import's old members returned. It is used if none of the
 * operator's members returns one.
 */
export async function observeIncarnation(
  cluster: EtcdCluster,
  objects: Objects,
  endpoints: ReadonlyMap<string, string>,
  context: ObserveContext,
  oldList?: EtcdMemberList,
): Promise<ObservedIncarnation> {
  const own = new Set(objects.pods.map(memberOf));
  const ownEndpoints = [...endpoints].filter(([member]) => own.has(member));
  const known = new Map(ownEndpoints.filter(([member]) => !mayAwaitAdd(cluster, member)));
  const statuses = await probeAll(known, context);
  const found = (await liveMembers(known, statuses, context)) ?? oldList;
  const denied = found instanceof AccessDenied ? found.message : undefined;
  const live = found instanceof AccessDenied ? undefined : found;
  const mayAnswer = (member: string): boolean => !live || peersByMember(cluster, live).has(member);
  const added = ownEndpoints.filter(([member]) => !known.has(member) && mayAnswer(member));
  await probeAll(new Map(added), context, statuses);
  return {
    members: joinMembers(cluster, objects, live, statuses, context.clock.wallMs()),
    ...(live ? { live: { clusterId: live.clusterId, peers: peersOf(live) } } : {}),
    ...(denied === undefined ? {} : { denied }),
  };
}

/**
 * Whether the member may still be waiting for its MemberAdd. It opens no client port until then,
 * and a call to it would delay every reconcile by a whole timeout. So it is called only after the
 * member list has been read, and not if that list lacks it.
 */
const mayAwaitAdd = ({ status }: EtcdCluster, member: string): boolean =>
  member === status?.joining && !status.members?.some((it) => it.name === member && it.id);

interface Statuses {
  readonly answers: Map<string, EtcdStatus>;
  /** Members that answered with AccessDenied. */
  readonly denied: string[];
  readonly errors: Map<string, string>;
}

/** Adds each member's answer or error to `statuses`, and returns it. */
export async function probeAll(
  endpoints: ReadonlyMap<string, string>,
  context: ObserveContext,
  statuses: Statuses = { answers: new Map(), denied: [], errors: new Map() },
): Promise<Statuses> {
  const probe = async (member: string, endpoint: string): Promise<void> => {
    try {
      statuses.answers.set(member, await context.etcd.status(endpoint, context.signal));
    } catch (error) {
      // A member that does not answer is not an error. It just has no status.
      if (error instanceof AccessDenied) statuses.denied.push(member);
      statuses.errors.set(member, messageOf(error).slice(0, 300));
    }
  };
  await Promise.all([...endpoints].map(([member, endpoint]) => probe(member, endpoint)));
  context.signal.throwIfAborted();
  return statuses;
}

/**
 * Returns the first linearizable member list, which proves a quorum. It tries the leader first,
 * sick members last, and no learner. If no member returns one, the result is the AccessDenied of a
 * member that has a quorum but rejects the operator's login, or else undefined.
 */
export async function liveMembers(
  endpoints: ReadonlyMap<string, string>,
  { answers, denied }: Statuses,
  context: ObserveContext,
): Promise<EtcdMemberList | AccessDenied | undefined> {
  const rank = (status: EtcdStatus): number =>
    status.sick ? -1 : Number(status.leader === status.memberId);
  const followers = [...answers]
    .filter(([, status]) => status.leader !== undefined && !status.learner)
    .sort(([, a], [, b]) => rank(b) - rank(a));
  let refusal: AccessDenied | undefined;
  for (const member of [...followers.map(([name]) => name), ...denied]) {
    try {
      return await context.etcd.memberList(endpoints.get(member) ?? "", context.signal);
    } catch (error) {
      // The next member may have a quorum or accept the credentials.
      if (error instanceof AccessDenied) refusal = error;
    }
  }
  return refusal;
}

export const peersOf = (live: EtcdMemberList): ListedMember[] =>
  live.members.map((member) => ({
    id: member.id,
    name: member.name,
    peerUrl: member.peerUrls[0] ?? "",
    learner: member.learner,
  }));

/** Groups all objects by member name. Member list entries are matched by peer host:port. */
function joinMembers(
  cluster: EtcdCluster,
  objects: Objects,
  live: EtcdMemberList | undefined,
  { answers, errors }: Statuses,
  nowMs: number,
): ObservedMember[] {
  const uid = cluster.metadata.uid ?? "";
  const volumes = byMember(objects.volumes);
  const sets = byMember(objects.sets);
  const pods = byMember(objects.pods.filter(isMemberPod));
  const jobs = byMember(objects.jobs.filter((it) => !isInspection(it)));
  const inspections = observeInspections(objects, uid, nowMs);
  const peers = peersByMember(cluster, live);
  const maps = [volumes, sets, pods, jobs, inspections, peers];
  const names = new Set(maps.flatMap((map) => [...map.keys()]));
  return [...names].sort().map((name) => {
    const volume = volumes.get(name);
    const set = sets.get(name);
    const pod = pods.get(name);
    const job = jobs.get(name);
    const inspect = inspections.get(name);
    const peer = peers.get(name);
    const known = cluster.status?.members?.find((member) => member.name === name);
    const probe = probeOf(answers.get(name), peer, live?.clusterId);
    const probeError = errors.get(name);
    return {
      name,
      ...(volume ? { volume: reduceVolume(volume, uid) } : {}),
      ...(set ? { statefulSet: { ...reduceSet(set, uid), orphan: isOrphanOf(set, cluster) } } : {}),
      ...observeEdits({ volume, set, pod }, known?.statefulSetHash),
      ...(pod ? { pod: reducePod(pod, nowMs) } : {}),
      ...(job
        ? {
            job: {
              ...reduceJob(job, podsOfJob(job, objects.pods), uid, nowMs),
              orphan: isOrphanOf(job, cluster),
            },
          }
        : {}),
      ...(inspect ? { inspect } : {}),
      ...(peer ? { peer } : {}),
      ...(probe ? { probe } : {}),
      ...(probeError ? { probeError } : {}),
    };
  });
}

function byMember<T extends KubeObject>(objects: readonly T[]): Map<string, T> {
  return new Map(objects.map((it) => [memberOf(it), it]));
}

/** The list entries whose peer host belongs to this cluster's peer Service, by member name. */
function peersByMember(
  cluster: EtcdCluster,
  live: EtcdMemberList | undefined,
): Map<string, ListedMember> {
  const found = new Map<string, ListedMember>();
  for (const peer of live === undefined ? [] : peersOf(live)) {
    const hostPort = peerHostPort(peer.peerUrl);
    const member = /^([^.]+)-0\./.exec(hostPort ?? "")?.[1];
    if (member === undefined) continue;
    if (hostPort === `${memberHost(cluster, member)}:${ports.peer}`) found.set(member, peer);
  }
  return found;
}

/** Ignores an answer from another member or cluster, since pod addresses are reused. */
function probeOf(
  status: EtcdStatus | undefined,
  peer: ListedMember | undefined,
  clusterId: string | undefined,
): Probe | undefined {
  if (status === undefined) return undefined;
  if (peer !== undefined && peer.id !== status.memberId) return undefined;
  if (clusterId !== undefined && status.clusterId !== clusterId) return undefined;
  const { clusterId: _cluster, memberId: _member, learner: _learner, ...probe } = status;
  return probe;
}
