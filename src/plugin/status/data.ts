/** Formats where a cluster's data came from, and what a loss of its namespace would give. */
import {
  type DataOrigin,
  dataOriginOf,
  type EtcdBackupSchedule,
  type EtcdCluster,
  lifeOf,
} from "../../operator/types/index.ts";
import { row } from "./table.ts";

const siteNotes = {
  Silent: "; another Kubernetes wrote it, and had stopped",
  Lost: "; another Kubernetes wrote it, and was declared lost",
  Unknown: "; the data did not say which Kubernetes wrote it",
};

const at = (time: string | undefined): string => (time === undefined ? "" : ` at ${time}`);

/** Empty until the cluster has formed. */
export const describeOrigin = (cluster: EtcdCluster): string =>
  row("Data from", originText(cluster));

function originText(cluster: EtcdCluster): string | undefined {
  const life = lifeOf(cluster);
  if (life.kind !== "Formed") return undefined;
  const {
    lineage = life.token,
    firstStart,
    ancestors = [],
    import: imported,
  } = cluster.status ?? {};
  const isFirst = life.token === lineage;
  if (isFirst && imported !== undefined)
    return `an import of etcd ${imported.sourceVersion ?? ""}`.trim();
  const origin = dataOriginOf(cluster);
  if (origin !== undefined) {
    const site = isFirst ? firstStart?.data?.site : undefined;
    return transitionText(origin, isFirst) + (site ? siteNotes[site] : "");
  }
  if (life.origin === "Adoption") return "the volumes of an earlier EtcdCluster of this name";
  // An operator before 0.17 kept no record.
  if (!isFirst || ancestors.length > 0 || firstStart?.data) return "an earlier restore or recovery";
  return `an empty start${at(firstStart?.time)}`;
}

function transitionText(
  { kind, time, from = "?", stateTime }: DataOrigin,
  isFirst: boolean,
): string {
  const state = stateTime === undefined ? "" : `, with the state of ${stateTime}`;
  const restore = `a restore${isFirst ? "" : " in place"}${at(time)}`;
  switch (kind) {
    case "Backup":
      return `${restore} of the backup ${from}${state}`;
    case "Archive":
      return `${restore} of the archive of ${from}${state}`;
    case "Promotion":
      return `a promotion${at(time)} as the standby of ${from}${state}`;
    case "Recovery":
      return `a quorum recovery${at(time)} from the disk of ${from}`;
  }
}

/** The cluster's status has no time, because that changes with every segment of the archive. */
export function describeLoss(
  cluster: EtcdCluster,
  schedules: readonly EtcdBackupSchedule[],
): string {
  const { folder, message } = cluster.status?.afterLoss ?? {};
  const time = schedules
    .flatMap(({ status: { stored, archive } = {} }) =>
      stored && stored.folder === folder ? (stored.time ?? archive?.completeTime ?? []) : [],
    )
    .toSorted((a, b) => Date.parse(b) - Date.parse(a))[0];
  const until = time === undefined ? "" : `, which is that of ${time}`;
  return row("After a loss", message && message + until);
}
