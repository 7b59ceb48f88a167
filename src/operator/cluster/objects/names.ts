/**
 * Names, labels and annotations of the objects that make up a cluster.
 * Terms: src/operator/DESIGN.md#terms
 */

import {
  type EtcdCluster,
  fieldManager,
  type Job,
  type KubeObject,
  type Labels,
  type LatchedTls,
  labelManagedBy,
  lifeOf,
  type Pod,
  type V1ContainerStatus,
} from "../../types/index.ts";

export const labelCluster = "quoin.dev/cluster";
export const labelMember = "quoin.dev/member";
export const labelComponent = "quoin.dev/component";
/** The token as a label: the client Service selects by it, so a restore can switch at once. */
export const labelToken = "quoin.dev/cluster-token";
/**
 * On the pods that the Services of spec.serviceAliases lead to; its value is the cluster's name.
 */
export const labelServes = "quoin.dev/serves";
/** On a volume that was taken out of its cluster; its value is the cluster's name. */
export const labelDetached = "quoin.dev/detached-from";
/** On a detached volume whose member was replaced as lost or sick; its value is the cause. */
export const labelLost = "quoin.dev/lost";
/** The value of `labelLost` and of status.replacing.cause for a member that stayed sick. */
export const causeSick = "Sick";
/**
 * The value of status.replacing.cause for a member whose volume is not what spec.storage asks for.
 */
export const causeStorage = "StorageChanged";
/**
 * Set only on objects with an owner. If Argo CD tracks by label, it takes an ownerless object for
 * part of the Application of that name, and prunes it because it is not in Git.
 */
export const labelInstance = "app.kubernetes.io/instance";

/** On a volume: its member's --initial-cluster. Absent: it may not start yet. */
export const annotationInitialCluster = "quoin.dev/initial-cluster";
/**
 * On a volume: the scheme of the members' peer URLs after a switch of TLS (http, https or both).
 * Absent: that of the volume's --initial-cluster, which cannot change because a seed's cluster id
 * depends on it.
 */
export const annotationPeerScheme = "quoin.dev/peer-scheme";
/** On a volume: `seed` where its member forms the cluster, else `member`. */
export const annotationRole = "quoin.dev/role";
/** On a volume: the StorageClass that the spec named. Absent: the default one. */
export const annotationClass = "quoin.dev/storage-class";
/** On a volume: the size that the operator last asked for. Absent before 0.6. */
export const annotationSize = "quoin.dev/storage-size";
/**
 * On a volume: when the operator last asked for a larger size. Operators before 0.11 do not set it.
 */
export const annotationEnlargedAt = "quoin.dev/enlarged-at";
/** On a seed's volume and Job: digest of what it is filled with. Absent: an empty keyspace. */
export const annotationSource = "quoin.dev/source";
/**
 * On a StatefulSet and its pods: the `templateDigest`. On a Job: a digest of its settings. The plan
 * replaces an object whose digest differs from the spec's.
 */
export const annotationTemplate = "quoin.dev/template";
/** On the Job that claims a pair's epoch: when the operator created it, by the operator's clock. */
export const annotationOrderedAt = "quoin.dev/ordered-at";
/**
 * On a standby's pod: the spec's `promote` or `takeOver`. The pod reads it as a file through the
 * downward API, so a promotion needs no restart.
 */
export const annotationPromote = "quoin.dev/promote";
/** Beside it, in a pair: when the user asked for the promotion. The standby's claim records that. */
export const annotationConsentTime = "quoin.dev/consent-time";

export const ports = { client: 2379, peer: 2380, metrics: 2381 } as const;
export const dataMount = "/var/lib/quoin";
export const dataDir = `${dataMount}/data`;

export const clientServiceName = (cluster: string): string => `${cluster}-client`;
export const peerServiceName = (cluster: string): string => `${cluster}-peer`;
export const budgetName = (cluster: string): string => cluster;
/** For clients to mount: ca.crt, tls.crt, tls.key, endpoints. */
export const clientSecretName = (cluster: string): string => `${cluster}-client`;
export type TlsPortName = "client" | "peer";
/**
 * The Secret of the client or peer CA. The CAs are separate so that a client cannot impersonate a
 * member.
 */
export const authoritySecretName = (cluster: string, portName: TlsPortName): string =>
  portName === "client" ? `${cluster}-ca` : `${cluster}-peer-ca`;
/** The common name of that CA. A kept CA is recognised by it, so it must never change. */
export const authorityCommonName = (cluster: string, portName: TlsPortName): string =>
  `${cluster} etcd ${portName} authority`;
export const volumeName = (member: string): string => `data-${member}`;
export const podName = (member: string): string => `${member}-0`;
export const seedJobName = (member: string): string => `${member}-init`;
export const inspectJobName = (member: string): string => `${member}-inspect`;
/** labelComponent of inspection Jobs and their pods. */
export const componentInspect = "inspect-job";

/** The member's stable DNS name. It ends in `.svc`, so it does not depend on the cluster domain. */
export function memberHost(cluster: EtcdCluster, member: string): string {
  const { name, namespace } = cluster.metadata;
  return `${podName(member)}.${peerServiceName(name)}.${namespace}.svc`;
}

/**
 * The TLS modes that clients and peers use now. During a switch a port may accept more: see
 * tls-ports.ts.
 */
export const tlsOf = (cluster: EtcdCluster): LatchedTls =>
  cluster.status?.tls ?? { client: "Disabled", peer: "Disabled" };

export const hasTls = (cluster: EtcdCluster, portName: TlsPortName): boolean =>
  tlsOf(cluster)[portName] !== "Disabled";

export const scheme = (cluster: EtcdCluster, portName: TlsPortName): string =>
  hasTls(cluster, portName) ? "https" : "http";

export const peerUrl = (cluster: EtcdCluster, member: string): string =>
  `${scheme(cluster, "peer")}://${memberHost(cluster, member)}:${ports.peer}`;

export const clientUrl = (cluster: EtcdCluster, member: string): string =>
  `${scheme(cluster, "client")}://${memberHost(cluster, member)}:${ports.client}`;

/** host:port of a peer URL, the key by which members are matched; undefined if it is no URL. */
export function peerHostPort(url: string): string | undefined {
  const parsed = URL.parse(url);
  if (parsed === null || parsed.hostname === "") return undefined;
  return `${parsed.hostname}:${parsed.port || (parsed.protocol === "https:" ? "443" : "80")}`;
}

/** Labels of every object of a cluster; children inherit none from the EtcdCluster itself. */
export function clusterLabels(cluster: EtcdCluster): Labels {
  return {
    "app.kubernetes.io/name": "quoin",
    [labelInstance]: cluster.metadata.name,
    [labelManagedBy]: fieldManager,
    [labelCluster]: cluster.metadata.name,
  };
}

/**
 * Whether `kubectl delete --cascade=orphan` left this object: it has the cluster's labels and no
 * owner.
 */
export const isOrphanOf = (
  { metadata }: KubeObject,
  cluster: Pick<EtcdCluster, "metadata">,
): boolean =>
  metadata.labels?.[labelCluster] === cluster.metadata.name &&
  metadata.labels[labelManagedBy] === fieldManager &&
  metadata.deletionTimestamp === undefined &&
  (metadata.ownerReferences ?? []).length === 0;

/** Whether the object's controller is an EtcdCluster of this name that no longer exists. */
export const hasEarlierOwner = ({ metadata }: KubeObject, cluster: EtcdCluster): boolean =>
  (metadata.ownerReferences ?? []).some(
    ({ controller, kind, name, uid }) =>
      controller === true &&
      kind === "EtcdCluster" &&
      name === cluster.metadata.name &&
      uid !== cluster.metadata.uid,
  );

export const memberLabels = (cluster: EtcdCluster, member: string): Labels => ({
  ...clusterLabels(cluster),
  [labelMember]: member,
});

/** Omits the instance label, because a retained volume has no owner. */
export function volumeLabels(cluster: EtcdCluster, member: string): Labels {
  const { [labelInstance]: _, ...labels } = memberLabels(cluster, member);
  return labels;
}

/** Selects the pods of members, not those of Jobs. */
export const podSelector = (cluster: EtcdCluster): Labels => ({
  [labelCluster]: cluster.metadata.name,
  [labelComponent]: "member",
});

/** The operator cannot put a new token into the user's Services, so it labels that token's pods. */
export const aliasSelector = ({ metadata }: EtcdCluster): Labels => ({
  [labelServes]: metadata.name,
});

/**
 * Whether pods of this token get the label of `aliasSelector`. A seed gets it only once the
 * operator has validated it and recorded its cluster ID, so that clients do not reach unchecked
 * data.
 */
export function servesAliases(cluster: EtcdCluster, token: string | undefined): boolean {
  const life = lifeOf(cluster);
  return (
    cluster.spec.serviceAliases !== undefined && life.kind === "Formed" && life.token === token
  );
}

export const selectorText = (labels: Labels): string =>
  Object.entries(labels)
    .map(([key, value]) => `${key}=${value}`)
    .join(",");

/** The pod's Ready condition. */
export function isReady(pod: Pod): boolean {
  return hasCondition(pod, "Ready");
}

/** Whether the condition of this type is True. */
export function hasCondition({ status }: Pod | Job, type: string): boolean {
  const conditions: readonly { type: string; status: string }[] = status?.conditions ?? [];
  return conditions.some((it) => it.type === type && it.status === "True");
}

/** Name of Quoin's container in every pod. */
export const containerName = "quoin";

/**
 * The status of Quoin's container. It is found by name, since a service mesh may add its own first.
 */
export const ownContainer = (pod: Pod): V1ContainerStatus | undefined =>
  pod.status?.containerStatuses?.find(({ name }) => name === containerName);

export const inNamespace = (owner: KubeObject): { namespace: string } => ({
  namespace: owner.metadata.namespace ?? "default",
});
