/** Reports fields of spec.bootstrap that were right for the first start, and are wrong for the next. Pure. */
import {
  type Advice,
  advise,
  annotationRestoredBy,
  type BootstrapRestore,
  editRemedy,
  hasTarget,
  isImporting,
  isStandby,
} from "../../../types/index.ts";
import { lossProblem, waits } from "./outcomes.ts";
import { reads } from "./source.ts";
import { folderOf, hasBucket } from "./states.ts";
import type { LossFacts, Prediction } from "./types.ts";

const mend = (set: Parameters<typeof editRemedy>[0]): Advice =>
  advise`To mend that without a restart, ${editRemedy(set)} in the EtcdCluster and in its manifest`;

/** `isMissing` says that the source would miss the newest state now. */
export function leftoverSource(
  facts: LossFacts,
  restore: BootstrapRestore,
  isMissing: boolean,
): Prediction["problem"] {
  const fault = faultOf(facts, restore);
  if (!hasBucket(facts) || (fault === undefined && !isMissing)) return undefined;
  return lossProblem(
    "the cluster's bootstrap.restore.source could miss the newest stored state",
    fault,
    "Without a source, a new cluster reads the storages of its schedules",
    facts.cluster.metadata.annotations?.[annotationRestoredBy] !== undefined &&
      "A restore has made this cluster, so your files may have no manifest of it yet",
    mend({ "spec.bootstrap.restore.source": null }),
  );
}

/** Looks only at the manifests, so that the problem does not come and go as schedules take turns. */
function faultOf(facts: LossFacts, restore: BootstrapRestore): string | undefined {
  const { source } = restore;
  if (source.location?.key !== undefined) return "Its key names one file";
  if (hasTarget(source)) return "It names one history or one point in time";
  const read = facts.schedules.filter((it) => reads(facts, restore, folderOf(facts, it), it));
  if (read.length === 0) return "It names no storage of the cluster's schedules";
  const active = facts.schedules.filter(({ spec }) => !spec.suspend && !spec.destination.pvc);
  // An archive is ahead of every backup.
  const isAhead = active.some((it) => read.includes(it) && it.spec.continuous);
  const other = active.find((it) => !read.includes(it) && (!isAhead || it.spec.continuous));
  return other && `It leaves out schedule ${other.metadata.name}`;
}

export function leftoverImport(facts: LossFacts): Prediction {
  const why = "its manifest imports an etcd, and does not read the backups";
  if (isImporting(facts.cluster) || !hasBucket(facts)) return waits("Import", why);
  const edit = { "spec.bootstrap.import": null, "spec.bootstrap.restore.ifNoBackup": "Wait" };
  return waits("Import", why, mend(edit));
}

/** The field is left over only after a promotion, and while no switchover back has begun. */
export function leftoverStandby(facts: LossFacts): Prediction {
  const { spec, status } = facts.cluster;
  const why = "its manifest makes it a standby";
  const { replaces } = spec.bootstrap?.restore?.standby ?? {};
  const isLeaving = spec.handover !== undefined || (replaces && replaces === status?.clusterID);
  if (isStandby(facts.cluster) || isLeaving || !hasBucket(facts)) return waits("Standby", why);
  const edit = { "spec.bootstrap.restore.standby": null, "spec.bootstrap.restore.source": null };
  return waits("Standby", why, mend(edit));
}
