/**
 * Takes the one step that a reconcile has planned. Every step is idempotent and conditional on what
 * was observed, because a former leader of the operator may still be acting. `Step` in
 * ../plan/types.ts describes each kind.
 */
import { assertNever } from "../../../lib/assert.ts";
import type { ChangeResult } from "../../etcd/index.ts";
import { KubeError, orUndefined } from "../../runtime/index.ts";
import {
  controllerRef,
  type EtcdCluster,
  type EtcdClusterStatus,
  type KubeObject,
  type Pod,
  resourceOf,
  resources,
  type StatefulSet,
  sharesMembersWithEtcd,
} from "../../types/index.ts";
import {
  annotationEnlargedAt,
  annotationInitialCluster,
  annotationPeerScheme,
  annotationRole,
  annotationSize,
  annotationSource,
  hasEarlierOwner,
  inNamespace,
  isOrphanOf,
  labelCluster,
  labelDetached,
  labelLost,
  labelMember,
  labelToken,
} from "../objects/index.ts";
import type { Observation } from "../observe/index.ts";
import { askedMiB } from "../observe/workloads/memory.ts";
import type { LatchSet, Step } from "../plan/index.ts";
import { resizePod } from "../resize.ts";
import type { ActContext } from "./context.ts";
import { changeSecret } from "./secrets.ts";
import { writeSet } from "./stateful-set.ts";

type VolumeChange = Extract<Step, { kind: "patchVolume" }>["change"];

/** "again" asks for another try soon without counting as a failure. */
type ActResult = "done" | "again";

/**
 * Throws KubeError or an etcd client error. A `latch` step only writes a decision to status, so the
 * controller does that together with its own status write.
 */
export async function act(
  step: Exclude<Step, { kind: "latch" }>,
  observation: Observation,
  context: ActContext,
): Promise<ActResult> {
  const { cluster } = observation.observed;
  const { namespace } = cluster.metadata;
  const { signal } = context;
  switch (step.kind) {
    case "create":
      await context.api.create(resourceOf(step.object.kind), step.object, signal);
      return "done";
    case "apply":
      if (step.object.kind === resources.statefulSets.kind) {
        await writeSet(step.object as StatefulSet, step.uid, observation.observed, context);
        return "done";
      }
      await context.api.apply(resourceOf(step.object.kind), withUid(step.object, step.uid), {
        // Do not force a new object: another owner may have just created one with this name.
        force: step.uid !== undefined,
        signal,
      });
      return "done";
    case "select": {
      const { apiVersion, kind } = resources.services;
      const service = {
        apiVersion,
        kind,
        metadata: { name: step.service, ...inNamespace(cluster) },
      };
      const fields = { "/metadata/uid": step.uid, "/spec/selector": step.selector };
      await context.api.setFields(resources.services, service, fields, signal);
      return "done";
    }
    case "secret":
      await changeSecret(context.api, cluster, step, Date.parse(context.now), signal);
      return "done";
    case "adopt":
      await adopt(step, cluster, context);
      return "done";
    case "annotatePod": {
      const metadata = { uid: step.uid, annotations: step.annotations };
      await orUndefined(
        context.api.patch(resources.pods, namespace, step.name, { metadata }, signal),
      );
      return "done";
    }
    case "labelPod": {
      const metadata = { uid: step.uid, labels: step.labels };
      await orUndefined(
        context.api.patch(resources.pods, namespace, step.name, { metadata }, signal),
      );
      return "done";
    }
    case "resizePod": {
      const pod = await orUndefined(
        context.api.get<Pod>(resources.pods, namespace, step.name, signal),
      );
      const isDue = pod?.metadata.uid === step.uid && askedMiB(pod) === step.fromMiB;
      if (isDue) await resizePod(context.api, pod, step.requestMiB, signal);
      return "done";
    }
    case "hold":
      await setFinalizer(cluster, step.finalizer, step.isPresent, context);
      return "done";
    case "patchVolume": {
      const body = volumePatch(cluster, step.uid, step.change, context.now);
      await context.api.patch(resources.volumes, namespace, step.volume, body, signal);
      return "done";
    }
    case "delete": {
      const { uid, resourceVersion } = step;
      // Delete a Job's pods first, so that they do not run beside the next Job.
      const propagation = step.target === "Job" && !step.inBackground ? "Foreground" : "Background";
      const options = { uid, resourceVersion, propagation, signal } as const;
      await orUndefined(context.api.delete(resourceOf(step.target), namespace, step.name, options));
      return "done";
    }
    case "prepareAccess":
      await context.etcd.prepareAccess(endpointOf(observation, step.member), step.access, signal);
      return "done";
    case "memberAdd":
      return retryUnlessDone(
        context.etcd.memberAddLearner(leaderEndpoint(observation), step.peerUrl, signal),
      );
    case "memberPromote":
      return retryUnlessDone(
        context.etcd.memberPromote(leaderEndpoint(observation), step.id, signal),
      );
    case "memberUpdate":
      return retryUnlessDone(
        context.etcd.memberUpdate(leaderEndpoint(observation), step.id, step.peerUrl, signal),
      );
    case "memberRemove":
      return retryUnlessDone(
        context.etcd.memberRemove(leaderEndpoint(observation), step.id, signal),
      );
    case "close":
      return retryUnlessDone(
        context.etcd.closeCluster(leaderEndpoint(observation), step.id, step.after, signal),
      );
    case "raiseRevision":
      return retryUnlessDone(
        context.etcd.raiseRevision(endpointOf(observation, step.member), step.revision, signal),
      );
    case "setQuota":
      await context.etcd.setQuota(leaderEndpoint(observation), step.rule, signal);
      return "done";
    case "moveLeader":
      await context.etcd.moveLeader(endpointOf(observation, step.from), step.id, signal);
      return "done";
    default:
      return assertNever(step);
  }
}

/** Makes the cluster the owner of an object that an earlier EtcdCluster of its name has left. */
async function adopt(
  { target, name, uid }: Extract<Step, { kind: "adopt" }>,
  cluster: EtcdCluster,
  { api, signal }: ActContext,
): Promise<void> {
  const resource = resourceOf(target);
  const { namespace } = cluster.metadata;
  const live = await api.get(resource, namespace, name, signal);
  if (live.metadata.uid !== uid || !(isOrphanOf(live, cluster) || hasEarlierOwner(live, cluster))) {
    throw new KubeError(409, "Conflict", `${target} ${name} has changed`);
  }
  const ownerReferences = [controllerRef(cluster)];
  // The operator has the right to update Secrets, and to patch everything else.
  if (resource === resources.secrets) {
    await api.replace(
      resource,
      { ...live, metadata: { ...live.metadata, ownerReferences } },
      signal,
    );
    return;
  }
  const metadata = { resourceVersion: live.metadata.resourceVersion, ownerReferences };
  await api.patch(resource, namespace, name, { metadata }, signal);
}

/** Adds or removes a finalizer, unless the cluster has changed. */
export async function setFinalizer(
  cluster: EtcdCluster,
  finalizer: string,
  isPresent: boolean,
  { api, signal }: Pick<ActContext, "api" | "signal">,
): Promise<void> {
  const { namespace, name, resourceVersion, finalizers = [] } = cluster.metadata;
  const others = finalizers.filter((it) => it !== finalizer);
  const metadata = { resourceVersion, finalizers: isPresent ? [...others, finalizer] : others };
  await api.patch(resources.etcdClusters, namespace, name, { metadata }, signal);
}

/** `status` with the fields of `set`. A field that is undefined in `set` is removed. */
export function withLatch(status: EtcdClusterStatus, set: LatchSet): EtcdClusterStatus {
  const entries = Object.entries({ ...status, ...set }).filter(([, value]) => value !== undefined);
  return Object.fromEntries(entries) as EtcdClusterStatus;
}

const retryUnlessDone = async (change: Promise<ChangeResult>): Promise<ActResult> =>
  (await change) === "done" ? "done" : "again";

const withUid = (object: KubeObject, uid: string | undefined): KubeObject =>
  uid === undefined ? object : { ...object, metadata: { ...object.metadata, uid } };

function volumePatch(
  cluster: EtcdCluster,
  uid: string,
  change: VolumeChange,
  now: string,
): unknown {
  switch (change.kind) {
    case "initialCluster":
      return {
        metadata: { uid, annotations: { [annotationInitialCluster]: change.initialCluster } },
      };
    case "peerScheme":
      return { metadata: { uid, annotations: { [annotationPeerScheme]: change.scheme } } };
    case "assign": {
      const labels = { [labelMember]: change.member, [labelToken]: change.token };
      const annotations = {
        [annotationRole]: "seed",
        [annotationSource]: change.source,
        // No member starts on a volume without this annotation. So the volume waits until the
        // recovery's Job has converted its data.
        [annotationInitialCluster]: null,
      };
      return { metadata: { uid, labels, annotations } };
    }
    case "detach": {
      const labels = {
        [labelCluster]: null,
        [labelDetached]: cluster.metadata.name,
        ...(change.lost === undefined ? {} : { [labelLost]: change.lost }),
      };
      return { metadata: { uid, labels } };
    }
    case "grow":
      return {
        metadata: {
          uid,
          annotations: { [annotationSize]: change.size, [annotationEnlargedAt]: now },
        },
        spec: { resources: { requests: { storage: change.size } } },
      };
    case "own":
      return { metadata: { uid, ownerReferences: [controllerRef(cluster)] } };
    default:
      return assertNever(change);
  }
}

/** The leader's endpoint, or that of any voter that serves, since members forward requests. */
function leaderEndpoint(observation: Observation): string {
  const { cluster, members, import: imported } = observation.observed;
  // During an import, the leader may be one of the old etcd members.
  const old = sharesMembersWithEtcd(cluster)
    ? (imported?.members ?? []).map((member) => ({ ...member, peer: member }))
    : [];
  const voters = [...members, ...old].filter(
    (member) => member.peer && !member.peer.learner && member.probe && !member.probe.sick?.out,
  );
  const leader = voters.find((member) => member.probe?.leader === member.peer?.id) ?? voters[0];
  return endpointOf(observation, leader?.name ?? "");
}

function endpointOf(observation: Observation, member: string): string {
  const endpoint = observation.endpoints.get(member);
  if (endpoint === undefined) throw new Error(`member ${member || "(none)"} has no address now`);
  return endpoint;
}
