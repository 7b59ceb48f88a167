/**
 * Builds the Jobs of spec.reverify, which reads the stored backups again, and of spec.copy, which
 * copies them to a second storage. They need the storage, but no running cluster. Pure.
 */
import {
  digestOf,
  inNamespace,
  keyAccess,
  scratch,
  storageAccess,
} from "../../cluster/objects/index.ts";
import {
  type BackupCopy,
  type BackupReverify,
  type CronJob,
  controllerRef,
  type EtcdBackup,
  type EtcdBackupSchedule,
  type EtcdCluster,
  type Job,
  optionsOf,
  type PodIds,
} from "../../types/index.ts";
import { cronJobOf, timing } from "./cron-job.ts";
import {
  ancestorsEnv,
  deadlineSeconds,
  jobSpec,
  lockArgs,
  mergeAccess,
  retentionArgs,
} from "./jobs.ts";
import {
  annotationDigest,
  backupLabels,
  componentCopy,
  componentVerify,
  copyJobName,
  isExtraBackup,
  verifyCronJobName,
} from "./names.ts";

interface StorageJobInput {
  readonly schedule: EtcdBackupSchedule;
  readonly cluster?: EtcdCluster;
  /**
   * "Assigned" if admission assigns the pod's user and group, as on OpenShift. If absent, the
   * operator sets them. Used only without `cluster`, whose status says the same.
   */
  readonly podIds?: PodIds | undefined;
  /**
   * The storage keys of the backups that running restores read. Retention is off while one is this
   * cluster's.
   */
  readonly inUse?: readonly string[];
  readonly defaultImage: string;
}

/**
 * A Job of spec.reverify reads every backup, so its deadline is that of one backup times this
 * number.
 */
const checkDeadlines = 10;

export const clusterPath = ({ metadata, spec }: EtcdBackupSchedule): string =>
  `${metadata.namespace}/${spec.clusterRef.name}`;

const choiceArgs = (schedule: EtcdBackupSchedule): string[] => [
  `--cluster=${clusterPath(schedule)}`,
  `--schedule=${schedule.metadata.namespace}/${schedule.metadata.name}`,
];

/**
 * The CronJob of spec.reverify. It also runs while the cluster is hibernated, when the backups
 * matter most.
 */
export function buildVerifyCronJob(input: StorageJobInput, reverify: BackupReverify): CronJob {
  const { schedule, cluster } = input;
  const { spec, metadata } = schedule;
  const { verify = "Checksum" } = reverify;
  const options = { ...optionsOf(schedule), verify };
  const access = mergeAccess(storageAccess(spec.destination), keyAccess(spec.encryption, "read"));
  const args = [
    "backup",
    "verify",
    ...choiceArgs(schedule),
    ...access.args,
    `--verify=${verify}`,
    `--scratch-dir=${scratch}`,
  ];
  const labels = backupLabels(spec.clusterRef.name, componentVerify, metadata.name);
  return cronJobOf(schedule, verifyCronJobName(metadata.name), {
    ...timing(schedule, reverify.schedule, spec.suspend === true),
    successfulJobsHistoryLimit: 1,
    failedJobsHistoryLimit: 1,
    jobTemplate: {
      metadata: { labels },
      spec: {
        ...jobSpec({ ...input, options }, args, access, componentVerify, metadata.name),
        activeDeadlineSeconds: checkDeadlines * deadlineSeconds(options, cluster),
      },
    },
  });
}

/** Changes whenever a copy has new work to do, or may now succeed. */
export const copyDigest = ({ spec }: EtcdBackupSchedule, newest: EtcdBackup): string =>
  digestOf([newest.metadata.uid, spec.destination, spec.copy, spec.job ?? {}]);

/**
 * The Job copies `newest`, and every earlier backup that the second storage lacks. With
 * `onlyEncrypted`, it leaves out those from before encryption was turned on.
 */
export function buildCopyJob(
  input: StorageJobInput,
  copy: BackupCopy,
  newest: EtcdBackup,
  onlyEncrypted: boolean,
): Job {
  const { schedule, cluster, inUse } = input;
  const { spec, metadata } = schedule;
  const lineage = newest.status?.lineage ?? "";
  const access = mergeAccess(
    storageAccess(spec.destination, { readOnly: true, direction: "from" }),
    storageAccess(copy.destination, { direction: "to" }),
    // Ancestors are the earlier clusters that this one was restored from. Another lineage means
    // that the cluster was created again since the backup, so its ancestors are not the backup's.
    { env: cluster?.status?.lineage === lineage ? ancestorsEnv(cluster) : [] },
  );
  const args = [
    "backup",
    "copy",
    ...choiceArgs(schedule),
    `--lineage=${lineage}`,
    ...access.args,
    // The user may repeat a restore from the second storage, so an extra backup displaces nothing.
    ...retentionArgs(
      isExtraBackup(newest) ? undefined : copy.retention,
      clusterPath(schedule),
      inUse,
    ),
    ...lockArgs(copy.lock),
    ...(onlyEncrypted ? ["--only-encrypted"] : []),
  ];
  const options = optionsOf(schedule);
  return {
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: {
      name: copyJobName(schedule),
      ...inNamespace(schedule),
      labels: backupLabels(spec.clusterRef.name, componentCopy, metadata.name),
      annotations: { [annotationDigest]: copyDigest(schedule, newest) },
      ownerReferences: [controllerRef(schedule)],
    },
    spec: jobSpec({ ...input, options }, args, access, componentCopy, metadata.name),
  };
}
