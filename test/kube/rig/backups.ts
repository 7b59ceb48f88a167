// Reads and awaits the backups and schedules of cluster a in the default namespace.

import { api, make, settled } from "../../../rigs/kube/environment.ts";
import { until } from "../../../rigs/until.ts";
import { KubeError, type Resource } from "../../../src/operator/runtime/index.ts";
import {
  type CronJob,
  type EtcdBackup,
  type EtcdBackupSchedule,
  type Job,
  type KubeObject,
  resources,
} from "../../../src/operator/types/index.ts";

export const getBackup = (name: string): Promise<EtcdBackup> =>
  api.get(resources.etcdBackups, "default", name);
export const getSchedule = (name: string): Promise<EtcdBackupSchedule> =>
  api.get(resources.etcdBackupSchedules, "default", name);

export const ended = (name: string): Promise<EtcdBackup> =>
  until(`${name} to end`, async () => {
    const backup = await getBackup(name);
    const phase = backup.status?.phase ?? "";
    return ["Succeeded", "Failed", "Unknown"].includes(phase) && backup;
  });

export const ready = (s: EtcdBackupSchedule): string => {
  const found = s.status?.conditions?.[0];
  return `${found?.status} ${found?.reason}`;
};

export const isGone = async (resource: Resource, name: string): Promise<boolean> => {
  try {
    await api.get(resource, "default", name);
    return false;
  } catch (error) {
    if (error instanceof KubeError && error.status === 404) return true;
    throw error;
  }
};

export async function aCluster(): Promise<void> {
  try {
    await api.create(resources.etcdClusters, make("a", {}));
  } catch (error) {
    if (!(error instanceof KubeError && error.status === 409)) throw error;
  }
  await settled("a", 1);
}

/** As `kubectl create job --from=cronjob/...` does. */
export async function jobFrom(cronJob: string, name: string): Promise<void> {
  const from = await api.get<CronJob>(resources.cronJobs, "default", cronJob);
  const template = from.spec?.jobTemplate;
  const owner = { apiVersion: "batch/v1", kind: "CronJob", name: cronJob, controller: true };
  const job = {
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: {
      name,
      namespace: "default",
      labels: template?.metadata?.labels ?? {},
      annotations: {
        ...template?.metadata?.annotations,
        "cronjob.kubernetes.io/instantiate": "manual",
      },
      ownerReferences: [{ ...owner, uid: from.metadata.uid ?? "" }],
    },
    spec: template?.spec,
  } as Job;
  await api.create<KubeObject>(resources.jobs, job);
}

/** Waits until a condition has this status and reason, such as "Copied True CopyComplete". */
export const scheduleWith = (name: string, wanted: string): Promise<EtcdBackupSchedule> =>
  until(`${name} to be ${wanted}`, async () => {
    const schedule = await getSchedule(name);
    const texts = schedule.status?.conditions?.map((c) => `${c.type} ${c.status} ${c.reason}`);
    return texts?.includes(wanted) && schedule;
  });
