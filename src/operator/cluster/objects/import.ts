/** Builds the objects of an import. See src/operator/cluster/plan/import/DESIGN.md#imports. */

import { controllerRef, type EtcdCluster, type Job } from "../../types/index.ts";
import { digestOf } from "./digest.ts";
import { withoutMemberSettings } from "./jobs/look-up-job.ts";
import {
  annotationTemplate,
  clusterLabels,
  hasTls,
  inNamespace,
  labelComponent,
  peerServiceName,
  podSelector,
} from "./names.ts";
import { jobPodMetadata, openShiftMetadata, podSpec, serverContainer, serverImage } from "./pod.ts";
import { withVolumeJobExtras } from "./pod-extras.ts";
import { memberTlsMounts, peerMount } from "./tls.ts";

/** Both names have the UID, so that a second attempt does not find the results of the first. */
export const peerCheckName = ({ metadata }: EtcdCluster): string => `check-peers-${metadata.uid}`;
/** The EtcdBackup that is taken before the first old member is replaced. */
export const importBackupName = ({ metadata }: EtcdCluster): string =>
  `${metadata.name}-import-${metadata.uid?.slice(0, 8)}`;

/**
 * Builds the Job that dials the old members' peer ports. Its pod has the members' labels,
 * certificate and DNS domain, so that network policies and the old members treat it as a member. It
 * has no label with a member's name or token, so the client Service and the plan ignore it.
 */
export function buildPeerCheck(
  cluster: EtcdCluster,
  clusterId: string,
  peerUrls: readonly string[],
  defaultImage: string,
): Job {
  const reduced = withoutMemberSettings(cluster);
  const files = memberTlsMounts(cluster);
  const container = serverContainer(reduced, serverImage(cluster, defaultImage), [
    "check-peers",
    `--cluster-id=${clusterId}`,
    ...(hasTls(cluster, "peer") ? [`--tls-dir=${peerMount}`] : []),
    "--report=/dev/termination-log",
    ...peerUrls.toSorted(),
  ]);
  const pod = {
    ...podSpec(reduced, "", { ...container, env: [], volumeMounts: [...files.volumeMounts] }),
    volumes: [...files.volumes],
    hostname: "check-peers",
    subdomain: peerServiceName(cluster.metadata.name),
    restartPolicy: "Never",
  };
  const metadata = jobPodMetadata(
    { ...clusterLabels(cluster), ...podSelector(cluster) },
    openShiftMetadata(cluster.status?.podIds),
    { labels: cluster.spec.pod?.labels ?? {} },
    cluster.spec.job,
  );
  const spec = { backoffLimit: 0, template: { metadata, spec: withVolumeJobExtras(pod, reduced) } };
  return {
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: {
      name: peerCheckName(cluster),
      ...inNamespace(cluster),
      labels: { ...clusterLabels(cluster), [labelComponent]: "check-peers-job" },
      annotations: { [annotationTemplate]: digestOf(spec) },
      ownerReferences: [controllerRef(cluster)],
    },
    spec,
  };
}
