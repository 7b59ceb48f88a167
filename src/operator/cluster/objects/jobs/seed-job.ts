/**
 * Builds the Job that fills a seed's volume. Only this Job can form a cluster. See
 * src/operator/cluster/plan/forming/DESIGN.md#forming-a-cluster.
 *
 * For a standby, this Job replays the source's log, and runs until the promotion.
 */

import { pairVariables, type WantedAccess } from "../../../../backup/index.ts";
import { assertNever } from "../../../../lib/assert.ts";
import {
  type BootstrapRestore,
  controllerRef,
  type EtcdCluster,
  type Job,
  type LatchedRestore,
  type RestoreSettings,
  sideOf,
  targetOf,
  type V1EnvVar,
  type V1PodSpec,
  type V1ResourceRequirements,
} from "../../../types/index.ts";
import { accessEnv, loginEnv, userEnv } from "../access.ts";
import { digestOf } from "../digest.ts";
import {
  fullQuotaMemoryMiB,
  initialMemoryMiB,
  latchedMemoryRequestMiB,
  memoryForDataMiB,
} from "../memory.ts";
import {
  annotationConsentTime,
  annotationPromote,
  annotationSource,
  annotationTemplate,
  containerName,
  dataDir,
  inNamespace,
  labelComponent,
  memberLabels,
  peerUrl,
  seedJobName,
} from "../names.ts";
import {
  ignoringOldMembers,
  jobDigest,
  jobPodMetadata,
  openShiftMetadata,
  podSpec,
  serverContainer,
  serverImage,
} from "../pod.ts";
import { withVolumeJobExtras } from "../pod-extras.ts";
import { quotaBytes } from "../quota.ts";
import { keyAccess, storageAccess, storageUri } from "../storage-access.ts";
import { foreignTlsMounts, memberTlsMounts } from "../tls.ts";
import { claimId, pairEnv } from "./claims.ts";
import {
  type SecretVersions,
  secretsReadAtStart,
  secretVersionsAnnotation,
} from "./secret-versions.ts";

/** Where a seed's data comes from. */
export type SeedSource =
  /** An empty keyspace. With `auth`, it begins with authentication on. */
  | { readonly kind: "init"; readonly auth?: OperatorLogins }
  /**
   * A backup, a state of an archive, or the archive that a standby follows. `needsAuth` changes the
   * digest, so a volume that a Job may have filled without authentication is replaced.
   */
  | { readonly kind: "restore"; readonly restore: LatchedRestore; readonly needsAuth?: true }
  /** A snapshot of a running etcd. `secret` has that cluster's certificates. */
  | {
      readonly kind: "pull";
      readonly endpoints: readonly string[];
      readonly secret: string | undefined;
      readonly hasCertificate: boolean;
      readonly bump: number;
    }
  /** The survivor's data on the volume, converted to a cluster of one. */
  | { readonly kind: "recovery"; readonly survivor: string };

/** The operator's logins: the common names of its certificates, and the Secret with its password. */
interface OperatorLogins {
  readonly rootUsers: readonly string[];
  readonly secret: string | undefined;
}

interface SeedJobParams {
  readonly member: string;
  readonly token: string;
  /** Name of its PersistentVolumeClaim. */
  readonly claim: string;
  readonly source: SeedSource;
  /**
   * The users and the authentication that the Job sets up in the copied data, so that the operator
   * can log in. Only a restore and a pull use it.
   */
  readonly access?: WantedAccess;
  /** The present versions of `standbySecrets`. */
  readonly secretVersions?: SecretVersions | undefined;
}

const revisionBumpDefault = 1_000_000_000;

/** Added to the restored revision, so that no client sees one revision with two contents. */
export const revisionBump = (restore: Pick<RestoreSettings, "revisionBump">): number =>
  restore.revisionBump ?? revisionBumpDefault;

/**
 * Identifies a volume's data source. Undefined for an empty keyspace without authentication.
 *
 * Two digests decide what a changed spec costs before the seed has started. If this one changes,
 * the operator replaces the volume, because a Job may have filled it from the old source. If only
 * `seedJobDigest` changes, the operator replaces the Job and keeps the volume. For example, new
 * credentials for a standby replace its Job, which resumes from the data on the volume. Another
 * bucket replaces the volume too.
 */
export function sourceDigest(source: SeedSource): string | undefined {
  if (source.kind === "init" && source.auth === undefined) return undefined;
  const location = standbyOf(source)?.source.location;
  if (location === undefined) return digestOf(source);
  // A standby keeps its volume when its credentials, keys, history or Job settings change.
  return digestOf({ follows: storageUri(location, location.cluster ?? ""), of: location.lineage });
}

const standbyOf = (source: SeedSource): LatchedRestore | undefined =>
  source.kind === "restore" && source.restore.standby ? source.restore : undefined;

/** If this changes, the Job is replaced. */
function seedJobDigest(cluster: EtcdCluster, source: SeedSource, defaultImage: string): string {
  const digest = jobDigest(cluster, defaultImage);
  const standby = standbyOf(source);
  if (standby === undefined) return digest;
  const pair = cluster.spec.pair && { ...pairFlags(cluster), env: standbyClaimEnv(cluster) };
  return digestOf({ digest, standby, ...pair });
}

/**
 * The Secrets that a standby reads only at its start. It reloads its private keys, and only init
 * containers mount the members' certificates.
 */
export function standbySecrets(cluster: EtcdCluster, restore: LatchedRestore): string[] {
  const pod = restorePodSpec({ containers: [{ name: containerName }] }, restore, userEnv(cluster));
  return secretsReadAtStart(withVolumeJobExtras(pod, cluster, restore.job), [
    ...keyAccess(restore.encryption, "read").volumes,
    ...memberTlsMounts(cluster).volumes,
  ]);
}

/**
 * In a pair of clusters (spec.pair), lets the standby claim the right to serve when it takes over.
 */
const standbyClaimEnv = (cluster: EtcdCluster): V1EnvVar[] =>
  pairEnv(cluster, claimId(cluster, cluster.status?.clusterToken));

/** A standby's --cluster names its source, so the other side is the standby itself. */
const pairFlags = (cluster: EtcdCluster): { otherSide?: string } =>
  cluster.spec.pair ? { otherSide: sideOf(cluster) } : {};

/**
 * Identifies spec.bootstrap.restore in status.transition, so that the plan notices a changed spec.
 * The fields inside `standby` are left out: setting `promote` must not start the restore again.
 */
export const bootstrapRequest = (restore: BootstrapRestore): string =>
  `bootstrap/${digestOf({ ...restore, standby: restore.standby && {} })}`;

/**
 * The Job has the member's scheduling constraints, because its node decides where the volume is
 * provisioned. Only a restore's Job gets the storage credentials.
 */
export function buildSeedJob(
  cluster: EtcdCluster,
  params: SeedJobParams,
  defaultImage: string,
): Job {
  const { member, claim, source, access } = params;
  const labels = { ...memberLabels(cluster, member), [labelComponent]: "seed-job" };
  const image = serverImage(cluster, defaultImage);
  const container = serverContainer(
    cluster,
    image,
    seedArgs(cluster, params),
    seedMemoryMiB(cluster, source),
  );
  const digest = sourceDigest(source);
  const standby = standbyOf(source);
  const { pod, job } = cluster.spec;
  const own = source.kind === "restore" ? source.restore.job : undefined;
  const placed = ignoringOldMembers(podSpec(cluster, claim, container), cluster, params.token);
  const spec: V1PodSpec = { ...placed, restartPolicy: "OnFailure" };
  const env = access === undefined ? [] : accessEnv(cluster, access);
  const built = withSource(spec, source, env);
  return {
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: {
      name: seedJobName(member),
      ...inNamespace(cluster),
      labels,
      annotations: {
        [annotationTemplate]: seedJobDigest(cluster, source, defaultImage),
        ...(standby &&
          secretVersionsAnnotation(standbySecrets(cluster, standby), params.secretVersions)),
        ...(digest === undefined ? {} : { [annotationSource]: digest }),
      },
      ownerReferences: [controllerRef(cluster)],
    },
    spec: {
      backoffLimit: triesMax(source),
      // By default, Kubernetes starts the next pod while the last one may still write the volume.
      podReplacementPolicy: "Failed",
      template: {
        metadata: jobPodMetadata(
          labels,
          openShiftMetadata(cluster.status?.podIds),
          { labels: pod?.labels ?? {}, annotations: autoscalerAnnotations(source) },
          job,
          own,
        ),
        spec: withVolumeJobExtras(standby ? asStandby(built, cluster) : built, cluster, own),
      },
    },
  };
}

/**
 * A Job that gives up loses its pod. With authentication, only that pod's last message shows that
 * the image is too old.
 */
const triesMax = (source: SeedSource): number =>
  source.kind === "restore" || (source.kind === "init" && source.auth) ? restoreTriesMax : 6;

/**
 * Keeps autoscalers from evicting a Job that would have to start over while clients wait. A standby
 * resumes from its volume, and would hold its node for months.
 */
function autoscalerAnnotations(source: SeedSource): Record<string, string> {
  if (source.kind === "init" || standbyOf(source)) return {};
  return {
    "karpenter.sh/do-not-disrupt": "true",
    "cluster-autoscaler.kubernetes.io/safe-to-evict": "false",
  };
}

/**
 * The memory request of a seed's Job:
 * - A restore requests what a member needs for the backup's size. If that is unknown, it requests
 *   what the seed will, so that it can run wherever the cluster can.
 * - A standby and a pull request enough for a full quota, because their data may grow to that.
 * - The other Jobs request little, so that a full node cannot delay a recovery.
 */
function seedMemoryMiB(cluster: EtcdCluster, source: SeedSource): number | undefined {
  const { kind } = source;
  if (kind === "init" || kind === "recovery") return initialMemoryMiB;
  if (kind === "pull" || standbyOf(source)) return fullQuotaMemoryMiB(cluster);
  const bytes = cluster.status?.transition?.sizes?.snapshotBytes;
  return bytes === undefined ? latchedMemoryRequestMiB(cluster) : memoryForDataMiB(cluster, bytes);
}

/** A choice in the message about a restore's pod that is refused or cannot run. */
export const restoreResourcesAdvice =
  "If its resources are the cause, set job.resources in spec.bootstrap.restore, or in a new EtcdRestore";

function withSource(spec: V1PodSpec, source: SeedSource, env: readonly V1EnvVar[]): V1PodSpec {
  if (source.kind === "restore") return restorePodSpec(spec, source.restore, env);
  if (source.kind === "init") {
    const login = loginEnv(source.auth?.secret, "INIT");
    const containers = spec.containers.map((it) => ({ ...it, env: [...(it.env ?? []), ...login] }));
    return { ...spec, containers };
  }
  if (source.kind !== "pull") return spec;
  const files = foreignTlsMounts(source.secret, source.hasCertificate);
  return {
    ...spec,
    containers: spec.containers.map((container) => ({
      ...container,
      args: [...(container.args ?? []), ...files.args],
      env: [...(container.env ?? []), ...env],
      volumeMounts: [...(container.volumeMounts ?? []), ...files.volumeMounts],
    })),
    volumes: [...(spec.volumes ?? []), ...files.volumes],
  };
}

const promotion = { name: "backup-promotion", dir: "/etc/quoin/backup-promotion", file: "promote" };

/**
 * The kubelet rewrites the file when the pod's annotation changes, so a promotion restarts nothing.
 */
function asStandby(spec: V1PodSpec, cluster: EtcdCluster): V1PodSpec {
  const { name, dir, file } = promotion;
  const quota = { name: "BACKUP_MEMBER_QUOTA_BYTES", value: String(quotaBytes(cluster)) };
  const timeFile = { name: pairVariables.consentTimeFile, value: `${dir}/consent-time` };
  const item = (path: string, annotation: string) => ({
    path,
    fieldRef: { fieldPath: `metadata.annotations['${annotation}']` },
  });
  const items = [item(file, annotationPromote), item("consent-time", annotationConsentTime)];
  return {
    ...spec,
    containers: spec.containers.map((container) => ({
      ...container,
      env: [...(container.env ?? []), quota, timeFile, ...standbyClaimEnv(cluster)],
      volumeMounts: [...(container.volumeMounts ?? []), { name, mountPath: dir, readOnly: true }],
    })),
    volumes: [...(spec.volumes ?? []), { name, downwardAPI: { items } }],
  };
}

/** In effect unlimited, because the user can fix a wrong key or a missing bucket at any time. */
export const restoreTriesMax = 100_000;

/** Adds the storage access and the restore's Job settings to a Job's pod. */
export function restorePodSpec(
  spec: V1PodSpec,
  { source, encryption, job = {} }: RestoreSettings,
  env: readonly V1EnvVar[],
): V1PodSpec {
  const access = storageAccess(source.location ?? {}, { readOnly: true });
  const keys = keyAccess(encryption, "read");
  const secrets = [...(spec.imagePullSecrets ?? []), ...(job.imagePullSecrets ?? [])];
  const tolerations = [...(spec.tolerations ?? []), ...(job.tolerations ?? [])];
  return {
    ...spec,
    ...(secrets.length > 0 ? { imagePullSecrets: secrets.map(({ name = "" }) => ({ name })) } : {}),
    ...(tolerations.length > 0 ? { tolerations } : {}),
    ...(job.nodeSelector ? { nodeSelector: { ...spec.nodeSelector, ...job.nodeSelector } } : {}),
    containers: spec.containers.map((container) => ({
      ...container,
      env: [...(container.env ?? []), ...access.env, ...env],
      envFrom: [...access.envFrom],
      ...(job.resources ? { resources: job.resources as V1ResourceRequirements } : {}),
      volumeMounts: [
        ...(container.volumeMounts ?? []),
        ...access.volumeMounts,
        ...keys.volumeMounts,
      ],
    })),
    volumes: [...(spec.volumes ?? []), ...access.volumes, ...keys.volumes],
  };
}

function seedArgs(cluster: EtcdCluster, { member, token, source }: SeedJobParams): string[] {
  const identity = [
    `--data-dir=${dataDir}`,
    `--name=${member}`,
    `--initial-advertise-peer-urls=${peerUrl(cluster, member)}`,
    `--initial-cluster=${member}=${peerUrl(cluster, member)}`,
    `--initial-cluster-token=${token}`,
  ];
  switch (source.kind) {
    case "init":
      return ["util", "init", ...identity, ...(source.auth ? authArgs(source.auth) : [])];
    case "restore":
      return ["backup", ...restoreArgs(cluster, source.restore), ...identity];
    case "pull": {
      const endpoints = `--endpoints=${source.endpoints.join(",")}`;
      return ["backup", "pull", endpoints, ...bumpArgs(source.bump), ...identity];
    }
    case "recovery": {
      // The bump skips the lost revisions, which clients may have seen. A side of a pair bumps
      // twice, because a promotion of the other side may have used the revisions after the first
      // bump.
      const bumps = cluster.spec.pair ? 2 : 1;
      const bump = [`--bump-revision=${bumps * revisionBumpDefault}`, "--mark-compacted"];
      return ["util", "force-new", ...bump, ...identity];
    }
    default:
      return assertNever(source);
  }
}

/**
 * These are flags, so that an image without them fails. It would ignore a variable, and form an open
 * cluster. Kubernetes would expand `$(NAME)` in a user's name, and reads `$$` as `$`.
 */
const authArgs = ({ rootUsers }: OperatorLogins): string[] => [
  "--enable-auth",
  ...rootUsers.map((name) => `--root-user=${name.replaceAll("$", () => "$$")}`),
];

const bumpArgs = (bump: number): string[] => [
  `--revision-bump=${bump}`,
  ...(bump > 0 ? ["--mark-compacted"] : []),
];

function restoreArgs(owner: EtcdCluster, restore: LatchedRestore): string[] {
  const { source, standby } = restore;
  const { key, checksum, cluster, lineage } = source.location;
  const promoteFile = `${promotion.dir}/${promotion.file}`;
  const choice = standby
    ? flagsOf({ cluster, lineage, history: source.history, promoteFile, ...pairFlags(owner) })
    : flagsOf({ key, checksum, ...targetOf(source) });
  return [
    standby ? "standby" : "restore",
    ...storageAccess(source.location).args,
    ...keyAccess(restore.encryption, "read").args,
    ...choice,
    ...bumpArgs(revisionBump(restore)),
    ...(restore.skipHashCheck && !standby ? ["--skip-hash-check"] : []),
  ];
}

/** A flag for each field that is set: `targetTime` becomes `--target-time`. */
export const flagsOf = (fields: Readonly<Record<string, string | number | undefined>>): string[] =>
  Object.entries(fields).flatMap(([name, value]) => {
    const flag = name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
    return value === undefined || value === "" ? [] : [`--${flag}=${value}`];
  });
