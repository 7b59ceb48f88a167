/**
 * Plans the deletion of an EtcdBackup with deletionPolicy Delete, whose stored file, the artifact,
 * must go too. Pure. The step `hold` adds or removes the finalizer.
 */
import { storageKey } from "../../cluster/objects/index.ts";
import { isCopy } from "../../record.ts";
import { advise, explain, hasSucceeded, manualRemedy } from "../../types/index.ts";
import { buildDeleteJob } from "../objects/jobs.ts";
import type { ObservedBackup } from "../observe/observe.ts";
import type { BackupNotice, BackupPlan } from "./types.ts";

/** The finalizer is removed after this time, even if the artifact could not be deleted. */
const waitMsMax = 600_000;

/**
 * Runs a Job that deletes the artifact, then removes the finalizer. If the Job fails, the finalizer
 * is removed too, and an Event names the artifact that is left.
 */
export function planDeletion(observed: ObservedBackup, hasFinalizer: boolean): BackupPlan {
  const { metadata, spec, status = {} } = observed.backup;
  if (!hasFinalizer) return { status };
  const release = (notice?: BackupNotice): BackupPlan => ({
    status,
    step: { kind: "hold", hasFinalizer: false },
    ...(notice ? { notice } : {}),
  });
  if (spec.deletionPolicy !== "Delete") return release();
  const sinceMs = observed.nowMs - Date.parse(metadata.deletionTimestamp ?? "");
  const isLate = sinceMs > waitMsMax;
  const { job, deleteJob } = observed;
  if (job?.state === "running" && job.controlled && !job.stranded && !isLate) {
    const wait = { status, requeueMs: 2_000 };
    if (job.deleting) return wait;
    return { ...wait, step: { kind: "delete", target: "Job", name: job.name, uid: job.uid } };
  }
  const { artifact } = status;
  const key = artifact && storageKey(spec.destination, artifact.uri);
  if (artifact === undefined || key === undefined) return release();
  if (hasSucceeded(deleteJob) || deleteJob?.state === "complete") {
    const message = `deleted ${artifact.uri}`;
    return release({ type: "Normal", reason: "ArtifactDeleted", message });
  }
  const artifactLeft = (why: string, when = ""): BackupNotice => {
    const { message } = explain(
      `${artifact.uri} was not deleted`,
      `Cause: ${why}`,
      advise`If nothing needs it, ${manualRemedy(`delete it by hand${when}`, "that backup")}`,
    );
    return { type: "Warning", reason: "ArtifactLeft", message };
  };
  // A namespace restore, as by Velero, has made this object from another one that may still exist.
  if (isCopy(observed.backup) || !key.startsWith(`${metadata.namespace}/`)) {
    return release(artifactLeft("this EtcdBackup is a copy, and the original may still need it"));
  }
  // A lock may last for years, and the finalizer would hold up the namespace's deletion.
  if (artifact.lock !== undefined && Date.parse(artifact.lock.until) > observed.nowMs) {
    return release(artifactLeft("it is locked", ` after ${artifact.lock.until}`));
  }
  if (deleteJob?.state === "failed" || isLate) {
    const { report, stuck, exitMessage } = deleteJob ?? {};
    const usedBy = observed.inUse?.find(({ uri }) => uri === artifact.uri)?.by;
    const usedByText = usedBy && `${usedBy} is using it`;
    const stranded = observed.holder ?? deleteJob?.stranded;
    const nodeText = stranded && `node ${stranded.node} does not end pod ${stranded.name}`;
    const why = report?.message ?? stuck ?? exitMessage ?? usedByText ?? nodeText;
    return release(artifactLeft(why ?? "no answer in time"));
  }
  if (deleteJob !== undefined || observed.holder !== undefined) return { status, requeueMs: 5_000 };
  // Wait for the restore that uses the artifact. If the time runs out, the artifact stays.
  if (observed.inUse?.some(({ uri }) => uri === artifact.uri)) return { status, requeueMs: 5_000 };
  const object = buildDeleteJob(
    observed.backup,
    key,
    observed.cluster,
    observed.defaultImage,
    observed.podIds,
  );
  return {
    status,
    step: { kind: "create", object },
    ifNamespaceEnds: {
      step: { kind: "hold", hasFinalizer: false },
      notice: artifactLeft("the namespace is being deleted, so no Job can start"),
    },
    requeueMs: 1_000,
  };
}
