/**
 * Builds the Job `NAME-room`, which tests whether there is capacity for the pod of a standby's
 * first member. See src/operator/cluster/plan/pair/DESIGN.md#ready-to-take-over.
 *
 * The source closes to clients as soon as the standby is ready to take over. So the operator finds
 * out beforehand whether admission and the scheduler would accept the member's pod.
 */

import { assert } from "../../../../lib/assert.ts";
import { controllerRef, type EtcdCluster, type Job, type V1PodSpec } from "../../../types/index.ts";
import { digestOf } from "../digest.ts";
import { buildStatefulSet } from "../member.ts";
import { annotationTemplate, clusterLabels, inNamespace, labelComponent } from "../names.ts";
import { jobPodMetadata, openShiftMetadata, serverImage } from "../pod.ts";
import { backupLabels } from "./backup-pod.ts";

const component = "room-job";

export const roomJobName = ({ metadata }: EtcdCluster): string => `${metadata.name}-room`;

/**
 * Whether the standby's pod may be admitted and scheduled where the member's would not. If not, the
 * running standby is proof enough, and this Job is not needed.
 */
export function differsFromMember({ spec, status }: EtcdCluster): boolean {
  const own = status?.transition?.restore?.job;
  const { pod = {} } = spec;
  const job = { ...pod, ...spec.job, ...own };
  return (
    (own?.resources ?? own?.tolerations ?? own?.nodeSelector ?? pod.containers) !== undefined ||
    job.priorityClassName !== pod.priorityClassName ||
    job.runtimeClassName !== pod.runtimeClassName ||
    (pod.serviceAccountName !== undefined && job.serviceAccountName !== pod.serviceAccountName)
  );
}

interface RoomJobParams {
  readonly member: string;
  /** The name of the member's PersistentVolumeClaim. */
  readonly claim: string;
  /**
   * The ID of the requested handover. It only changes the Job's digest: each takeover gets a new
   * Job, because the last result may be months old.
   */
  readonly takeOver: string | undefined;
}

export function buildRoomJob(
  cluster: EtcdCluster,
  params: RoomJobParams,
  defaultImage: string,
): Job {
  const set = buildStatefulSet(cluster, { ...params, token: "", initialCluster: "" }, defaultImage);
  const member = set.spec?.template.spec;
  assert(member !== undefined, "a StatefulSet has a pod");
  const template = {
    metadata: jobPodMetadata(
      backupLabels(cluster.metadata.name, component),
      openShiftMetadata(cluster.status?.podIds),
      { labels: cluster.spec.pod?.labels ?? {} },
      cluster.spec.job,
    ),
    spec: idlePod(member, serverImage(cluster, defaultImage)),
  };
  return {
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: {
      name: roomJobName(cluster),
      ...inNamespace(cluster),
      labels: { ...clusterLabels(cluster), [labelComponent]: component },
      annotations: { [annotationTemplate]: digestOf({ template, order: params }) },
      ownerReferences: [controllerRef(cluster)],
    },
    spec: { backoffLimit: 0, template },
  };
}

/**
 * The member's pod, but its containers mount nothing and only print the version. It still names the
 * PVC, so the scheduler keeps it to the volume's nodes. It drops pod affinities and spread
 * constraints: the standby's pod has already satisfied them, and would now count against this one.
 */
function idlePod(member: V1PodSpec, image: string): V1PodSpec {
  const { initContainers = [], affinity, topologySpreadConstraints: _, ...pod } = member;
  const sidecars = initContainers.filter((it) => it.restartPolicy === "Always");
  return {
    ...pod,
    ...(affinity?.nodeAffinity && { affinity: { nodeAffinity: affinity.nodeAffinity } }),
    containers: [...pod.containers, ...sidecars].map(
      ({ name, resources = {}, securityContext = {} }) => ({
        name,
        image,
        resources,
        securityContext,
        imagePullPolicy: "IfNotPresent",
        args: ["version"],
      }),
    ),
    restartPolicy: "Never",
    terminationGracePeriodSeconds: 1,
  };
}
