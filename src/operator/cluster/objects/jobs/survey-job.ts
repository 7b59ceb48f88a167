/**
 * Builds the Job that tells the guard which states a folder has. See
 * src/operator/cluster/plan/first-start/DESIGN.md#surveys.
 */

import {
  controllerRef,
  type EtcdCluster,
  type Job,
  sideOf,
  type V1JobSpec,
} from "../../../types/index.ts";
import { digestOf } from "../digest.ts";
import {
  annotationOrderedAt,
  annotationTemplate,
  clusterLabels,
  inNamespace,
  labelComponent,
} from "../names.ts";
import { storageAccess } from "../storage-access.ts";
import { backupLabels, backupPod, siteEnv } from "./backup-pod.ts";
import type { Folder } from "./folders.ts";
import { searchPod } from "./look-up-job.ts";
import { flagsOf } from "./seed-job.ts";

export const componentSurvey = "survey-job";

/** Depends on the UID, so that the Job of an earlier cluster of the same name is never read. */
export const surveyJobName = ({ metadata }: EtcdCluster, { uri }: Folder): string =>
  `survey-${digestOf([metadata.uid, uri])}`;

/** It runs once. The plan records its result, and decides when to run another. */
export function buildSurveyJob(
  cluster: EtcdCluster,
  folder: Folder,
  operatorImage: string,
  now: string,
): Job {
  const labels = { ...clusterLabels(cluster), [labelComponent]: componentSurvey };
  const spec: V1JobSpec = {
    backoffLimit: 0,
    template: surveyPod(cluster, folder, operatorImage, labels),
  };
  return {
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: {
      name: surveyJobName(cluster, folder),
      ...inNamespace(cluster),
      labels,
      annotations: { [annotationTemplate]: digestOf(spec), [annotationOrderedAt]: now },
      ownerReferences: [controllerRef(cluster)],
    },
    spec,
  };
}

/**
 * A schedule's folder is read by a pod like that of its backups, and any other by one like the
 * lookup's. So it is admitted, and has access, wherever those are. Neither gets a key.
 */
function surveyPod(
  cluster: EtcdCluster,
  { storage, schedule, job, cluster: name = sideOf(cluster) }: Folder,
  image: string,
  labels: Readonly<Record<string, string>>,
): V1JobSpec["template"] {
  const { lineage, clusterToken } = cluster.status ?? {};
  const question = flagsOf({ cluster: name, survey: lineage ?? clusterToken });
  const command = ["newest", ...question];
  if (schedule === undefined)
    return searchPod(cluster, { storage, command, ...(job && { job }) }, image, labels, "Never");
  const access = storageAccess(storage, { readOnly: true });
  const withImage = { ...cluster, status: { ...cluster.status, image } };
  return backupPod(
    { options: schedule.spec, cluster: withImage, defaultImage: image },
    ["backup", ...command, ...access.args],
    { ...access, env: [...access.env, ...siteEnv(cluster)] },
    { ...labels, ...backupLabels(cluster.metadata.name, componentSurvey) },
  );
}
