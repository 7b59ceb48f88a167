/**
 * Builds the Job that closes a cluster or opens it again. See
 * src/operator/cluster/plan/pair/DESIGN.md#handovers.
 */
import { forceReopenVariable, pairVariables } from "../../../../backup/index.ts";
import {
  type ClusterHandover,
  controllerRef,
  type EtcdBackupSchedule,
  type EtcdCluster,
  type Job,
  optionsOf,
  type V1EnvVar,
} from "../../../types/index.ts";
import { userEnv } from "../access.ts";
import { digestOf } from "../digest.ts";
import {
  annotationSource,
  annotationTemplate,
  clientUrl,
  clusterLabels,
  inNamespace,
  labelComponent,
} from "../names.ts";
import { storageAccess } from "../storage-access.ts";
import { clientTlsMounts } from "../tls.ts";
import { backupLabels, backupPod } from "./backup-pod.ts";
import { pairEnv, reopeningClaimId } from "./claims.ts";
import {
  type SecretVersions,
  secretsReadAtStart,
  secretVersionsAnnotation,
} from "./secret-versions.ts";
import { flagsOf, restoreTriesMax } from "./seed-job.ts";

const component = "handover-job";

/** The Jobs for `hand-over` and `reopen` share this name. */
export const handoverJobName = ({ metadata }: EtcdCluster): string => `${metadata.name}-handover`;

/**
 * The command of `quoin backup` for this phase, and its own flags. With `isVoiding`, the command
 * only voids the handover. That needs no member, so it works without a quorum.
 */
export function handoverCommand(
  { phase, id, standby, ifVoided }: ClusterHandover,
  isVoiding = false,
): string[] {
  if (isVoiding) return ["reopen", ...flagsOf({ id }), "--only-void"];
  return phase === "Reopening"
    ? ["reopen", ...flagsOf({ id }), ...(ifVoided ? ["--if-voided"] : [])]
    : ["hand-over", ...flagsOf({ id, standby })];
}

interface HandoverJobParams {
  readonly handover: ClusterHandover;
  readonly isVoiding?: boolean;
  /** Gives the storage and the pod's settings. */
  readonly schedule: EtcdBackupSchedule;
  /** The present versions of `handoverSecrets`. */
  readonly secretVersions?: SecretVersions | undefined;
}

/**
 * The Job has no deadline. It dials the members by name, because a closed member is not in the
 * client Service.
 */
export function buildHandoverJob(
  cluster: EtcdCluster,
  { handover, isVoiding, schedule, secretVersions }: HandoverJobParams,
  defaultImage: string,
): Job {
  const { namespace, name } = cluster.metadata;
  const { members = [], clusterID } = cluster.status ?? {};
  const files = clientTlsMounts(cluster);
  const storage = storageAccess(schedule.spec.destination);
  const endpoints = members
    .map((it) => clientUrl(cluster, it.name))
    .sort()
    .join(",");
  const command = handoverCommand(handover, isVoiding);
  const args = [
    "backup",
    ...command,
    ...flagsOf({ cluster: `${namespace}/${name}`, endpoints, clusterId: clusterID }),
    ...files.args,
    ...storage.args,
  ];
  const env = handover.phase === "Reopening" ? reopeningEnv(cluster, handover) : [];
  const { metadata, spec } = handoverPod(cluster, schedule, { args, env, defaultImage });
  const template = { metadata, spec: { ...spec, restartPolicy: "OnFailure" } };
  return {
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: {
      name: handoverJobName(cluster),
      ...inNamespace(cluster),
      labels: { ...clusterLabels(cluster), [labelComponent]: component },
      annotations: {
        [annotationSource]: command.join(" "),
        [annotationTemplate]: digestOf({ template }),
        ...secretVersionsAnnotation(handoverSecrets(cluster, schedule), secretVersions),
      },
      ownerReferences: [controllerRef(cluster)],
    },
    spec: { backoffLimit: restoreTriesMax, template },
  };
}

/** The claim of a pair's next epoch, and the user's consent if there is one. */
function reopeningEnv(cluster: EtcdCluster, handover: ClusterHandover): V1EnvVar[] {
  const claim = pairEnv(cluster, reopeningClaimId(cluster, handover));
  if (handover.ifVoided) return claim;
  // The phase began when the operator saw the consent.
  const time = cluster.spec.pair ? [{ name: pairVariables.chosenAt, value: handover.since }] : [];
  return [...claim, { name: forceReopenVariable, value: "true" }, ...time];
}

interface HandoverRun {
  readonly args: readonly string[];
  readonly env: readonly V1EnvVar[];
  readonly defaultImage: string;
}

function handoverPod(
  cluster: EtcdCluster,
  schedule: EtcdBackupSchedule,
  { args, env, defaultImage }: HandoverRun,
): ReturnType<typeof backupPod> {
  const files = clientTlsMounts(cluster);
  const storage = storageAccess(schedule.spec.destination);
  const access = {
    ...storage,
    env: [...storage.env, ...userEnv(cluster), ...env],
    volumes: [...storage.volumes, ...files.volumes],
    volumeMounts: [...storage.volumeMounts, ...files.volumeMounts],
  };
  const params = { cluster, options: optionsOf(schedule), defaultImage };
  return backupPod(params, args, access, backupLabels(cluster.metadata.name, component));
}

/** The Secrets that the Job reads only at its start. Each new connection reads the certificates. */
export function handoverSecrets(cluster: EtcdCluster, schedule: EtcdBackupSchedule): string[] {
  const { spec } = handoverPod(cluster, schedule, { args: [], env: [], defaultImage: "" });
  return secretsReadAtStart(spec, clientTlsMounts(cluster).volumes);
}
