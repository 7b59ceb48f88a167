/**
 * Adds an EtcdBackupSchedule to the objects of an import. If the old etcd has the snapshotter
 * CronJob of Bitnami's chart, the schedule takes its times.
 */
import {
  type BackupDestination,
  type CronJob,
  type EtcdBackupScheduleSpec,
  type EtcdClusterSpec,
  resources,
} from "../../operator/types/index.ts";
import { destinationOf, jobOf } from "../backups/storage.ts";
import { kubectlFor } from "../commands/printed.ts";
import { Refusal } from "../context.ts";
import { addObject, type ImportDraft, listIfAllowed } from "./draft.ts";

/** The backups' volume has five times the quota. It holds these three backups and the next one, even if nothing compresses. */
const keptOnVolume = { keepLast: 3 };
const keptElsewhere = { keepLast: 7, keepDaily: 7 };

/** Returns the schedule's name, or undefined with --skip-backup. */
export async function addSchedule(
  draft: ImportDraft,
  storage: EtcdClusterSpec["storage"],
): Promise<string | undefined> {
  const { name, set, flags, dropped } = draft;
  const cronJobs = await listIfAllowed<CronJob>(draft, resources.cronJobs);
  const [snapshotter, defrag] = ["snapshotter", "defrag"].map((job) =>
    cronJobs.find(({ metadata }) => metadata.name === `${set.metadata.name}-${job}`.slice(0, 52)),
  );
  if (defrag) dropped.push(`CronJob ${defrag.metadata.name}: Quoin frees disk space by itself`);
  if (snapshotter)
    dropped.push(`the snapshots and the retention of CronJob ${snapshotter.metadata.name}`);
  checkDisasterRecovery(draft, snapshotter);
  if (flags["skip-backup"]) return undefined;
  const { schedule = "0 3 * * *", timeZone } = snapshotter?.spec ?? {};
  const spec: EtcdBackupScheduleSpec = {
    clusterRef: { name },
    schedule,
    ...(timeZone && { timeZone }),
    destination:
      flags.storage === undefined ? addVolume(draft, storage) : destinationOf(flags.storage, flags),
    retention: flags.storage === undefined ? keptOnVolume : keptElsewhere,
    ...jobOf(flags),
  };
  return addObject(draft, resources.etcdBackupSchedules, "", { spec });
}

function checkDisasterRecovery(
  { set, pod, settings, flags, context, warnings }: ImportDraft,
  snapshotter: CronJob | undefined,
): void {
  if (!/^(yes|true|1)$/i.test(settings.get("disaster-recovery")?.value ?? "")) return;
  const volume = pod.volumes?.find(({ name }) => name === "snapshot-volume");
  const claim = volume?.persistentVolumeClaim?.claimName ?? `${set.metadata.name}-snapshotter`;
  const keep = `KEEP THE OLD SNAPSHOTS FIRST: ${kubectlFor(context)} annotate pvc ${claim} helm.sh/resource-policy=keep\n    Bitnami's charts before 10.7.1 delete their claim with the upgrade that turns off disasterRecovery or etcd.`;
  if (flags.snapshot) {
    warnings.push(keep);
    return;
  }
  const times = snapshotter?.spec?.schedule;
  const schedule =
    times && !flags["skip-backup"]
      ? `\n    That removes the snapshotter, so the new schedule will be daily. For the old times, set its spec.schedule to "${times}".`
      : "";
  throw new Refusal(
    `the old release has disasterRecovery, so an old pod that restarts during the move would replace its data with a snapshot
  - ${keep}
  - Then turn off disasterRecovery in the old release, and run this command again.${schedule}`,
  );
}

function addVolume(
  draft: ImportDraft,
  { size, storageClassName }: EtcdClusterSpec["storage"],
): BackupDestination {
  const spec = {
    accessModes: ["ReadWriteOnce"],
    storageClassName,
    resources: { requests: { storage: size } },
  };
  const claimName = addObject(draft, resources.volumes, "-backups", { spec });
  draft.changed.push(
    `backups: to the new claim ${claimName}, which is lost with the namespace; --storage names a bucket`,
  );
  return { pvc: { claimName } };
}
