/**
 * Builds a member's volume and StatefulSet.
 * Terms: src/operator/DESIGN.md#terms
 */
import { createHash } from "node:crypto";
import { bootstrapCluster, parseInitialCluster } from "../../../core/membership/index.ts";
import { hexId } from "../../../core/types.ts";
import {
  controllerRef,
  type EtcdCluster,
  lifeOf,
  type Probes,
  type StatefulSet,
  type Volume,
} from "../../types/index.ts";
import { optionArgs } from "./flags.ts";
import { latchedMemoryRequestMiB, memoryAnnotation } from "./memory.ts";
import {
  aliasSelector,
  annotationClass,
  annotationRole,
  annotationSize,
  annotationSource,
  annotationTemplate,
  clientUrl,
  dataDir,
  inNamespace,
  labelComponent,
  labelToken,
  memberLabels,
  peerServiceName,
  peerUrl,
  podSelector,
  ports,
  servesAliases,
  volumeLabels,
  volumeName,
} from "./names.ts";
import {
  ignoringOldMembers,
  openShiftMetadata,
  podLabels,
  podSpec,
  serverContainer,
  serverImage,
  templateDigest,
  withMemberPlacement,
} from "./pod.ts";
import { graceSecondsDefault, withMemberExtras } from "./pod-extras.ts";
import { compactsForQuota, scaledByQuota, storageSize } from "./quota.ts";
import { memberTlsMounts, tlsArgs } from "./tls.ts";
import { listenUrls } from "./tls-ports.ts";

type Role = "seed" | "member";

interface VolumeParams {
  readonly member: string;
  readonly role: Role;
  readonly token: string;
  /** Digest of the data source of a seed's volume. Absent: an empty keyspace. */
  readonly source?: string | undefined;
  /** Default: `storageSize`. */
  readonly size?: string;
}

/** What a member's StatefulSet is made from. */
interface MemberParams {
  readonly member: string;
  readonly token: string;
  /** The member's --initial-cluster. */
  readonly initialCluster: string;
  /** Name of its PersistentVolumeClaim. */
  readonly claim: string;
}

/** Whether the spec asks to delete the volumes with the cluster. */
export const deletesVolumes = ({ spec }: EtcdCluster): boolean =>
  spec.storage.retentionPolicy?.whenDeleted === "Delete";

/**
 * The member's volume, labelled with its name and token. The cluster owns it only if the retention
 * policy is Delete.
 */
export function buildVolume(cluster: EtcdCluster, params: VolumeParams): Volume {
  const { storage } = cluster.spec;
  const { size = storageSize(cluster) } = params;
  return {
    apiVersion: "v1",
    kind: "PersistentVolumeClaim",
    metadata: {
      name: volumeName(params.member),
      ...inNamespace(cluster),
      labels: { ...volumeLabels(cluster, params.member), [labelToken]: params.token },
      annotations: {
        [annotationRole]: params.role,
        [annotationSize]: size,
        ...(storage.storageClassName === undefined
          ? {}
          : { [annotationClass]: storage.storageClassName }),
        ...(params.source === undefined ? {} : { [annotationSource]: params.source }),
      },
      ...(deletesVolumes(cluster) ? { ownerReferences: [controllerRef(cluster)] } : {}),
    },
    spec: {
      accessModes: ["ReadWriteOnce"],
      ...(storage.storageClassName === undefined
        ? {}
        : { storageClassName: storage.storageClassName }),
      resources: { requests: { storage: size } },
    },
  };
}

/**
 * A member's command line. It can never form a new cluster. See
 * src/operator/cluster/plan/forming/DESIGN.md#forming-a-cluster.
 */
export function memberArgs(
  cluster: EtcdCluster,
  { member, token, initialCluster }: Omit<MemberParams, "claim">,
): string[] {
  return [
    "server",
    `--name=${member}`,
    `--data-dir=${dataDir}`,
    `--listen-client-urls=${listenUrls(cluster, "client")}`,
    `--advertise-client-urls=${clientUrl(cluster, member)}`,
    `--listen-peer-urls=${listenUrls(cluster, "peer")}`,
    `--initial-advertise-peer-urls=${peerUrl(cluster, member)}`,
    `--listen-metrics-urls=http://0.0.0.0:${ports.metrics}`,
    `--initial-cluster=${initialCluster}`,
    "--initial-cluster-state=existing",
    `--initial-cluster-token=${token}`,
    ...clusterIdArg(cluster, token, initialCluster),
    ...tlsArgs(cluster),
    ...optionArgs(cluster),
  ];
}

/**
 * Pins the cluster id, so that the server exits if it finds another cluster's data. A seed, whose
 * --initial-cluster lists only itself, starts before status has the id. So its id is computed as
 * etcd does, from the token and the peer URL. Other members take it from status.
 */
function clusterIdArg(cluster: EtcdCluster, token: string, initialCluster: string): string[] {
  const initial = parseInitialCluster(initialCluster);
  if (initial.ok && initial.value.size === 1) {
    const sha1 = (bytes: Uint8Array): Uint8Array => createHash("sha1").update(bytes).digest();
    const seed = bootstrapCluster(sha1, token, initial.value);
    return seed.ok ? [`--quoin-cluster-id=${hexId(seed.value.clusterId)}`] : [];
  }
  const life = lifeOf(cluster);
  return life.kind === "Formed" && life.token === token
    ? [`--quoin-cluster-id=${life.clusterId}`]
    : [];
}

const quotaCompaction = { name: "ETCD_QUOIN_QUOTA_COMPACTION", value: "true" };

/** One member's StatefulSet: one replica, replaced only when its pod is deleted. */
export function buildStatefulSet(
  cluster: EtcdCluster,
  params: MemberParams,
  defaultImage: string,
): StatefulSet {
  const { member, token } = params;
  const digest = templateDigest(cluster, defaultImage);
  const labels = memberLabels(cluster, member);
  // The label by which the user's Services in spec.serviceAliases select this pod.
  const serves = servesAliases(cluster, token) && aliasSelector(cluster);
  const own = { ...labels, ...serves, [labelComponent]: "member", [labelToken]: token };
  const image = serverImage(cluster, defaultImage);
  const files = memberTlsMounts(cluster);
  const requestMiB = latchedMemoryRequestMiB(cluster);
  const base = serverContainer(cluster, image, memberArgs(cluster, params), requestMiB);
  const container = {
    ...base,
    // A variable, because an older server would reject an unknown flag.
    env: [...(base.env ?? []), ...(compactsForQuota(cluster) ? [quotaCompaction] : [])],
    volumeMounts: [...(base.volumeMounts ?? []), ...files.volumeMounts],
    ports: Object.entries(ports).map(([name, containerPort]) => ({ name, containerPort })),
    ...probes(cluster, cluster.spec.pod?.probes),
  };
  const spread = ignoringOldMembers(podSpec(cluster, params.claim, container), cluster, token);
  const placed = withMemberPlacement(spread, cluster);
  const pod = {
    ...placed,
    volumes: [...(placed.volumes ?? []), ...files.volumes],
    terminationGracePeriodSeconds: graceSecondsDefault,
  };
  return {
    apiVersion: "apps/v1",
    kind: "StatefulSet",
    metadata: {
      name: member,
      ...inNamespace(cluster),
      labels: { ...labels, [labelToken]: token },
      annotations: { [annotationTemplate]: digest },
      ownerReferences: [controllerRef(cluster)],
    },
    spec: {
      replicas: 1,
      serviceName: peerServiceName(cluster.metadata.name),
      podManagementPolicy: "Parallel",
      updateStrategy: { type: "OnDelete" },
      persistentVolumeClaimRetentionPolicy: { whenDeleted: "Retain", whenScaled: "Retain" },
      revisionHistoryLimit: 2,
      selector: { matchLabels: { ...podSelector(cluster), ...memberKey(labels) } },
      template: {
        metadata: {
          labels: podLabels(cluster, own) as Record<string, string>,
          annotations: {
            ...openShiftMetadata(cluster.status?.podIds).annotations,
            ...cluster.spec.pod?.annotations,
            ...memoryAnnotation(requestMiB),
            [annotationTemplate]: digest,
          },
        },
        spec: withMemberExtras(pod, cluster),
      },
    },
  };
}

/**
 * All probes use the plaintext metrics port. The startup probe allows for a long log replay.
 * Liveness needs only a serializable read, never a quorum. /readyz fails on a learner.
 */
const probes = (cluster: EtcdCluster, { startup, liveness, readiness }: Probes = {}) => ({
  startupProbe: {
    httpGet: { path: "/livez", port: ports.metrics },
    periodSeconds: 1,
    timeoutSeconds: 3,
    failureThreshold: scaledByQuota(cluster, 1800),
    ...startup,
  },
  livenessProbe: {
    httpGet: { path: "/livez", port: ports.metrics },
    periodSeconds: 10,
    timeoutSeconds: 5,
    failureThreshold: 6,
    ...liveness,
  },
  readinessProbe: {
    httpGet: { path: "/readyz", port: ports.metrics },
    periodSeconds: 1,
    timeoutSeconds: 3,
    failureThreshold: 5,
    ...readiness,
  },
});

const memberKey = (labels: Readonly<Record<string, string>>): Record<string, string> => ({
  "quoin.dev/member": labels["quoin.dev/member"] ?? "",
});
