// Creates and awaits EtcdBackups and EtcdBackupSchedules as a user would.

import { NotYet, until } from "../../rigs/until.ts";
import type { ListedBackup } from "../../src/backup/index.ts";
import {
  type ArchiveStatus,
  type EtcdBackup,
  type EtcdBackupSchedule,
  type Pod,
  resources,
} from "../../src/operator/types/index.ts";
import { execute, kubectlQuoin } from "./commands.ts";
import { api, kubectl } from "./environment.ts";
import { untilLasting } from "./until-lasting.ts";

const backupSeconds = 150;

export class Backups {
  readonly namespace: string;
  readonly cluster: string;

  /** All backups are of this cluster. */
  constructor(namespace: string, cluster: string) {
    this.namespace = namespace;
    this.cluster = cluster;
  }

  /** Makes an EtcdBackup. */
  async begin(name: string, spec: object): Promise<void> {
    await this.#apply("EtcdBackup", name, { clusterRef: { name: this.cluster }, ...spec });
  }

  async makeSchedule(name: string, spec: object): Promise<void> {
    await this.#apply("EtcdBackupSchedule", name, { clusterRef: { name: this.cluster }, ...spec });
  }

  async #apply(kind: string, name: string, spec: object): Promise<void> {
    const metadata = { name, namespace: this.namespace };
    const object = { apiVersion: "quoin.dev/v1alpha1", kind, metadata, spec };
    await kubectl(["apply", "--server-side", "-f", "-"], JSON.stringify(object));
  }

  /** kubectl create job --from=cronjob/...: a run of the schedule now. */
  async runNow(schedule: string, name: string): Promise<void> {
    await this.kubectl("create", "job", name, `--from=cronjob/${schedule}-backup`);
  }

  kubectl(...args: string[]): Promise<string> {
    return kubectl(["-n", this.namespace, ...args]);
  }

  get(name: string): Promise<EtcdBackup> {
    return api.get(resources.etcdBackups, this.namespace, name);
  }

  schedule(name: string): Promise<EtcdBackupSchedule> {
    return api.get(resources.etcdBackupSchedules, this.namespace, name);
  }

  /** The EtcdBackups of a schedule. */
  async of(schedule: string): Promise<readonly EtcdBackup[]> {
    const labelSelector = `quoin.dev/backup-schedule=${schedule}`;
    const options = { namespace: this.namespace, labelSelector };
    return (await api.list<EtcdBackup>(resources.etcdBackups, options)).items;
  }

  /** What `backup list` finds in the storage of the namespace's only schedule. */
  async stored(): Promise<ListedBackup[]> {
    const args = ["-n", this.namespace, "backup", "list", "--output=json"];
    const listing = await execute([kubectlQuoin, ...args]);
    return (JSON.parse(listing) as { backups: ListedBackup[] }).backups;
  }

  /** Waits until the backup has ended, with any result. */
  ended(name: string, seconds = backupSeconds): Promise<EtcdBackup> {
    return untilLasting(
      `EtcdBackup ${name} to end`,
      async () => {
        const backup = await this.get(name);
        const { phase, reason, message } = backup.status ?? {};
        if (phase === "Succeeded" || phase === "Failed" || phase === "Unknown") return backup;
        throw new NotYet(`${phase} ${reason}: ${message}`);
      },
      seconds,
    );
  }

  async succeeded(name: string): Promise<EtcdBackup> {
    const backup = await this.ended(name);
    if (backup.status?.phase === "Succeeded") return backup;
    throw new Error(`${name}: ${backup.status?.reason}: ${backup.status?.message}`);
  }

  /** Phase and reason, such as "Failed AccessDenied". */
  async outcome(name: string): Promise<string> {
    const { status } = await this.ended(name);
    return `${status?.phase} ${status?.reason ?? ""}`.trimEnd();
  }

  /** Waits until BackupReady has this status and reason, such as "True UpToDate". */
  readiness(schedule: string, wanted: string): Promise<EtcdBackupSchedule> {
    return until(`${schedule} to be ${wanted}`, async () => {
      const found = await this.schedule(schedule);
      const ready = found.status?.conditions?.find((c) => c.type === "BackupReady");
      const text = `${ready?.status} ${ready?.reason}`;
      if (text === wanted) return found;
      throw new NotYet(`${text}: ${ready?.message}`);
    });
  }

  /** Waits until the schedule's status says that every write before now is archived. */
  archived(schedule: string): Promise<ArchiveStatus> {
    const nowMs = Date.now();
    const isComplete = (it: ArchiveStatus) => Date.parse(it.completeTime ?? "") >= nowMs;
    return this.archiveShows(schedule, "all writes so far", isComplete);
  }

  archiveShows(
    schedule: string,
    what: string,
    holds: (archive: ArchiveStatus) => boolean,
    seconds = backupSeconds,
  ): Promise<ArchiveStatus> {
    const look = async (): Promise<ArchiveStatus> => {
      const { archive, conditions = [] } = (await this.schedule(schedule)).status ?? {};
      if (archive !== undefined && holds(archive)) return archive;
      throw new NotYet(JSON.stringify([archive, conditions.find((c) => c.type === "Archiving")]));
    };
    return untilLasting(`the archive of ${schedule} to have ${what}`, look, seconds);
  }

  /** The running pod of the schedule's archiver. */
  archiver(schedule: string): Promise<Pod> {
    return until(`the archiver of ${schedule}`, async () => {
      const { items } = await api.list<Pod>(resources.pods, { namespace: this.namespace });
      return items.find(
        ({ metadata, status }) =>
          metadata.name.startsWith(`${schedule}-archiver-`) &&
          metadata.deletionTimestamp === undefined &&
          status?.containerStatuses?.[0]?.state?.running !== undefined,
      );
    });
  }

  /** A pod of this Job in this phase. */
  pod(job: string, phase: "Running" | "Succeeded"): Promise<Pod> {
    const labelSelector = `batch.kubernetes.io/job-name=${job}`;
    return until(`a ${phase} pod of ${job}`, async () => {
      const { items } = await api.list<Pod>(resources.pods, {
        namespace: this.namespace,
        labelSelector,
      });
      return items.find((pod) => pod.status?.phase === phase);
    });
  }
}
