/**
 * Builds the Jobs that save and delete backups. Pure. See src/operator/backup/DESIGN.md#jobs.
 *
 * A lineage tells apart clusters that had the same name, and a cluster's ancestors are the lineages
 * that it was restored from (docs/concepts.md#lineages). Retention goes by both.
 */
import { endlessWindowMs } from "../../../backup/index.ts";
import { inHours } from "../../../lib/text/duration.ts";
import { slipInAge } from "../../../lib/text/typing-slips.ts";
import {
  type BackupPodParams,
  backupPod,
  clientTlsMounts,
  clientUrl,
  containerName,
  flagsOf,
  inNamespace,
  keyAccess,
  type StorageAccess,
  scaledByQuota,
  scratch,
  siteEnv,
  storageAccess,
  usedRestoresEnv,
  userEnv,
} from "../../cluster/objects/index.ts";
import {
  type BackupLock,
  type BackupOptions,
  type BackupRetention,
  controllerRef,
  type EtcdBackup,
  type EtcdBackupSchedule,
  type EtcdCluster,
  hasOwnData,
  type Job,
  lifeOf,
  type PodIds,
  sharesMembersWithEtcd,
  type V1EnvVar,
  type V1JobSpec,
} from "../../types/index.ts";
import {
  backupLabels,
  componentArchiver,
  componentDelete,
  componentSave,
  componentVerify,
  deleteJobName,
  labelBackup,
  labelJobName,
} from "./names.ts";

const hourSeconds = 3600;
/** The exit code of `quoin backup` for a failure that a retry cannot fix. */
const permanentFailureCode = 3;

/** The number of attempts after the first. Each has its own pod, so that its report can be read. */
const retries = 2;

interface SaveJobInput {
  readonly cluster: EtcdCluster;
  readonly options: BackupOptions;
  readonly schedule?: {
    readonly name: string;
    readonly retention?: BackupRetention;
    /** How far back the archived log is kept. Set if the schedule has spec.continuous. */
    readonly window?: string;
  };
  /** Keys in the schedule's storages that running restores use. */
  readonly inUse?: readonly string[];
  /** Skips the check that an earlier backup and the archived log lead to the new backup. */
  readonly skipsProof?: boolean;
  readonly defaultImage: string;
}

/**
 * Why the cluster cannot be backed up yet, or undefined if it can. A cluster gets its ancestors
 * when its bootstrap restore ends. A Job from before that would lack them, and its backup would
 * look unrelated to the earlier ones.
 */
export function whyNoBackupYet(cluster: EtcdCluster): string | undefined {
  const { lineage, members = [] } = cluster.status ?? {};
  if (lineage !== undefined && hasOwnData(lifeOf(cluster)) && members.length > 0) return undefined;
  if (cluster.status?.standby !== undefined) {
    return `EtcdCluster ${cluster.metadata.name} is a standby; the backup starts once it is promoted`;
  }
  if (cluster.status?.transition?.kind === "Restore") {
    return `EtcdCluster ${cluster.metadata.name} is being restored; the backup starts once it serves`;
  }
  return `EtcdCluster ${cluster.metadata.name} has not formed yet; the backup starts once it has`;
}

/** The spec of a save Job, for both a single backup and a CronJob. */
export function saveJobSpec(input: SaveJobInput): V1JobSpec {
  const own = [`--backup=${input.cluster.metadata.namespace}/$(BACKUP_NAME)`];
  const { flags, access } = saveCommand(input, own);
  // A variable, because older images refuse an unknown flag.
  const env = input.skipsProof ? [{ name: "BACKUP_SKIP_PROOF", value: "true" }] : [];
  return jobSpec(
    input,
    ["backup", "save", ...flags],
    mergeAccess(access, { env }),
    componentSave,
    input.schedule?.name,
  );
}

/** What `save` and `archive` need to reach the members and the storage. */
export function saveCommand(
  { cluster, options, schedule, inUse }: SaveJobInput,
  ownFlags: readonly string[],
): { readonly flags: readonly string[]; readonly access: StorageAccess } {
  const { namespace, name } = cluster.metadata;
  const files = clientTlsMounts(cluster);
  const access = mergeAccess(
    storageAccess(options.destination),
    keyAccess(options.encryption, "write"),
    {
      env: [
        ...userEnv(cluster),
        ...ancestorsEnv(cluster),
        ...usedRestoresEnv(cluster),
        ...windowEnv(schedule?.window),
      ],
      volumes: files.volumes,
      volumeMounts: files.volumeMounts,
    },
  );
  const members = cluster.status?.members ?? [];
  // A learner cannot serve a backup. During an import, the Job therefore uses the old members until
  // a new one is a voter.
  const isFollowing =
    sharesMembersWithEtcd(cluster) && !members.some((it) => it.id !== undefined && !it.learner);
  const oldEndpoints = isFollowing ? cluster.spec.bootstrap?.import?.endpoints : undefined;
  const notSick = members.filter((it) => it.sick === undefined);
  const sources = notSick.some((it) => it.healthy) ? notSick : members;
  const endpoints = oldEndpoints ?? sources.map((it) => clientUrl(cluster, it.name)).sort();
  const flags = [
    `--endpoints=${endpoints.join(",")}`,
    ...files.args,
    `--cluster=${namespace}/${name}`,
    ...flagsOf({ clusterId: cluster.status?.clusterID }),
    `--lineage=${cluster.status?.lineage ?? ""}`,
    ...ownFlags,
    ...(schedule ? [`--schedule=${namespace}/${schedule.name}`] : []),
    ...access.args,
    `--compression=${options.compression ?? "zstd"}`,
    `--verify=${options.verify ?? "Checksum"}`,
    `--scratch-dir=${scratch}`,
    ...retentionArgs(schedule?.retention, `${namespace}/${name}`, inUse),
    ...lockArgs(options.lock),
  ];
  return { flags, access };
}

export const mergeAccess = (...parts: readonly Partial<StorageAccess>[]): StorageAccess => ({
  args: parts.flatMap((it) => it.args ?? []),
  envFrom: parts.flatMap((it) => it.envFrom ?? []),
  env: parts.flatMap((it) => it.env ?? []),
  volumes: parts.flatMap((it) => it.volumes ?? []),
  volumeMounts: parts.flatMap((it) => it.volumeMounts ?? []),
});

/** Jobs get every duration in hours, because images before 0.4 know no days. */
export const lockArgs = (lock: BackupLock | undefined): string[] =>
  lock ? [`--lock-period=${inHours(lock.period)}`, `--lock-mode=${lock.mode ?? "Governance"}`] : [];

/** A variable, because older images refuse an unknown flag. */
export function ancestorsEnv({ status }: EtcdCluster): V1EnvVar[] {
  const value = status?.ancestors?.join(",");
  return value ? [{ name: "BACKUP_ANCESTORS", value }] : [];
}

/** A variable, because older images refuse an unknown flag. */
const windowEnv = (value: string | undefined): V1EnvVar[] =>
  value ? [{ name: "BACKUP_ARCHIVE_WINDOW", value }] : [];

/** `endlessWindowMs` as the value of a flag. */
export const longestWindow = `${endlessWindowMs / 3_600_000}h`;

/**
 * How far back spec.continuous keeps the log. While a restore reads this cluster's backups, nothing
 * may expire.
 */
export function archiveWindow(
  { metadata, spec }: EtcdBackupSchedule,
  inUse?: readonly string[],
): string {
  if (isBeingRestored(`${metadata.namespace}/${spec.clusterRef.name}`, inUse)) return longestWindow;
  return inHours(spec.continuous?.window ?? "168h");
}

/** The spec of a Job or a Deployment. */
type WithPod = Pick<V1JobSpec, "template">;

export const argsOf = (spec: WithPod | undefined): string[] =>
  spec?.template.spec?.containers.find(({ name }) => name === containerName)?.args ?? [];

export const encrypts = (spec: WithPod | undefined): boolean =>
  argsOf(spec).some((arg) => arg.startsWith("--encrypt-to"));

/** Whether the Job applies retention, and so may delete old backups. */
export const prunes = (spec: V1JobSpec | undefined): boolean =>
  argsOf(spec).some((arg) => /^--(keep-|max-age=)/.test(arg));

/** Whether this Job's retention may delete the object at `uri`. */
export function mayDelete(spec: V1JobSpec | undefined, uri: string): boolean {
  const flag = argsOf(spec).find((arg) => arg.startsWith("--cluster="));
  return prunes(spec) && uri.includes(`/${flag?.slice("--cluster=".length)}/`);
}

/**
 * Whether a running restore reads a backup of `cluster`, which is `<namespace>/<name>`. `inUse` has
 * the keys of all such backups.
 */
export const isBeingRestored = (cluster: string, inUse: readonly string[] = []): boolean =>
  inUse.some((key) => key.startsWith(`${cluster}/`));

/**
 * Retention is off during a restore, because older images have no other way to protect one backup.
 * It is also off if maxAge may mean months. The other rules alone would delete what that is to keep.
 */
export function retentionArgs(
  retention: BackupRetention | undefined,
  cluster: string,
  inUse?: readonly string[],
): string[] {
  if (isBeingRestored(cluster, inUse) || slipInAge(retention?.maxAge ?? "")) return [];
  const { keepLast, maxAge, keepDaily, keepWeekly, keepMonthly } = retention ?? {};
  return Object.entries({
    "keep-last": keepLast,
    "max-age": maxAge && inHours(maxAge),
    "keep-daily": keepDaily,
    "keep-weekly": keepWeekly,
    "keep-monthly": keepMonthly,
  }).flatMap(([flag, value]) => (value === undefined ? [] : [`--${flag}=${value}`]));
}

/**
 * The Job of an EtcdBackup that does not come from a CronJob. If a schedule owns the EtcdBackup,
 * the schedule's retention applies to its artifact.
 */
export function buildSaveJob(backup: EtcdBackup, cluster: EtcdCluster, defaultImage: string): Job {
  const { name, ownerReferences = [] } = backup.metadata;
  const schedule = ownerReferences.find((it) => it.controller && it.kind === "EtcdBackupSchedule");
  return {
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: {
      name,
      ...inNamespace(backup),
      labels: backupLabels(cluster.metadata.name, componentSave),
      ownerReferences: [controllerRef(backup)],
    },
    spec: saveJobSpec({
      cluster,
      options: backup.spec,
      ...(schedule ? { schedule: { name: schedule.name } } : {}),
      // The final backup of a deleted cluster skips the proof of the log, so that it ends sooner.
      // The archiver may be gone by then, and the members keep taking writes that no backup will
      // have.
      skipsProof: cluster.metadata.deletionTimestamp !== undefined,
      defaultImage,
    }),
  };
}

/** The Job that deletes an artifact. `podIds` is used if the cluster no longer exists. */
export function buildDeleteJob(
  backup: EtcdBackup,
  key: string,
  cluster: EtcdCluster | undefined,
  defaultImage: string,
  podIds?: PodIds,
): Job {
  const { name, uid: backupUid = "" } = backup.metadata;
  const access = storageAccess(backup.spec.destination);
  const args = [
    "backup",
    "delete",
    ...access.args,
    `--key=${key}`,
    `--lineage=${backup.status?.lineage ?? ""}`,
  ];
  const input = { options: backup.spec, defaultImage, podIds, ...(cluster ? { cluster } : {}) };
  const labels = backupLabels(backup.spec.clusterRef.name, componentDelete);
  return {
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: {
      name: deleteJobName(backupUid),
      ...inNamespace(backup),
      labels: { ...labels, [labelBackup]: name },
      ownerReferences: [controllerRef(backup)],
    },
    spec: jobSpec(input, args, access, componentDelete),
  };
}

export function jobSpec(
  input: BackupPodParams,
  args: readonly string[],
  access: StorageAccess,
  component: string,
  schedule?: string,
): V1JobSpec {
  const fieldRef = { fieldPath: `metadata.labels['${labelJobName}']` };
  const named = mergeAccess({ env: [{ name: "BACKUP_NAME", valueFrom: { fieldRef } }] }, access);
  return {
    backoffLimit: retries,
    podFailurePolicy: {
      rules: [
        // A drain does not count as a failed attempt. With any failure policy, Kubernetes starts the
        // next attempt only after the last pod has ended, so on a dead node only the deadline ends the Job.
        { action: "Ignore", onPodConditions: [{ type: "DisruptionTarget", status: "True" }] },
        {
          action: "FailJob",
          onExitCodes: { containerName, operator: "In", values: [permanentFailureCode] },
        },
      ],
    },
    activeDeadlineSeconds: deadlineSeconds(input.options, input.cluster),
    template: jobPod(input, args, named, component, schedule),
  };
}

/** The pod of a Job or an archiver. */
export function jobPod(
  input: BackupPodParams,
  args: readonly string[],
  access: StorageAccess,
  component: string,
  schedule?: string,
): ReturnType<typeof backupPod> {
  const { verify, clusterRef } = input.options;
  const runsTrialRestore =
    [componentSave, componentVerify, componentArchiver].includes(component) && verify === "Restore";
  return backupPod(
    input,
    args,
    mergeAccess(access, { env: siteEnv(input.cluster) }),
    backupLabels(clusterRef.name, component, schedule),
    runsTrialRestore,
  );
}

/**
 * The default deadline of an hour grows with the cluster's quota. The CRDs fill in that default, so
 * an explicit 3600 looks the same and grows too.
 */
export function deadlineSeconds(options: BackupOptions, cluster: EtcdCluster | undefined): number {
  const seconds = options.activeDeadlineSeconds ?? hourSeconds;
  return seconds === hourSeconds && cluster !== undefined
    ? scaledByQuota(cluster, seconds)
    : seconds;
}
