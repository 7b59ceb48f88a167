/**
 * Decides whether data fits a cluster, and names the sizes to set. See
 * src/operator/cluster/plan/seed/DESIGN.md#the-size-of-a-restore.
 *
 * By default the operator derives the quota from the volume size. The source is the cluster whose
 * backup or archive is loaded.
 */

import { type BackupSizes, fillsQuota, volumeSizeFor } from "../../../backup/index.ts";
import { binarySize } from "../../../lib/text/sizes.ts";
import { type EtcdCluster, explainStop, lifeOf, type Message } from "../../types/index.ts";
import {
  fittingQuotaBytes,
  quantityBytes,
  quotaBytes,
  serverQuotaBytes,
  storageSize,
  wantedQuotaBytes,
} from "./quota.ts";

export interface SizeRefusal {
  readonly message: Message;
  readonly cause: string;
  /** Set if this spec.storage.size is all that has to change. */
  readonly size?: string;
}

/**
 * A full cluster ends a little above its quota. This allows for that where the source's quota is
 * unknown.
 */
const overshoot = 1.05;

/** The largest quota that the cluster gets without a change of its spec. */
function reachableQuotaBytes(cluster: EtcdCluster): number {
  const { spec } = cluster;
  if (spec.etcdOptions?.quotaBackendBytes !== undefined) return quotaBytes(cluster);
  const present = lifeOf(cluster).kind === "New" ? 0 : quotaBytes(cluster);
  const ceiling = fittingQuotaBytes(spec.storage.maxSize ?? "0");
  return Math.max(present, wantedQuotaBytes(cluster), ceiling);
}

/**
 * Returns a refusal only if the restored cluster would certainly refuse puts. A quota as large as
 * the source's always passes: a cluster that was full is restored full, and serves reads and
 * deletes. The cluster need not exist yet.
 */
export function sizeRefusal(
  cluster: EtcdCluster,
  sizes: BackupSizes = {},
): SizeRefusal | undefined {
  const { liveBytes = 0, quotaBytes: ofSource } = sizes;
  const quota = reachableQuotaBytes(cluster);
  const isTooSmall =
    ofSource === undefined ? liveBytes > overshoot * quota : liveBytes >= quota && ofSource > quota;
  if (!isTooSmall) return undefined;
  const { step, ...size } = adviceFor(cluster, sizes);
  const cause = `the data takes at least ${binarySize(liveBytes)}, and puts are refused at the quota of ${binarySize(quota)}`;
  return { ...size, cause, message: explainStop(cause, step) };
}

/**
 * The quota with which a standby's first member starts after a takeover, on a volume of this actual
 * size.
 */
export function standbyQuotaBytes(cluster: EtcdCluster, volumeSize = "0"): number {
  if (cluster.spec.etcdOptions?.quotaBackendBytes !== undefined) return quotaBytes(cluster);
  const allowed = Math.min(fittingQuotaBytes(volumeSize), wantedQuotaBytes(cluster));
  return Math.max(quotaBytes(cluster), allowed);
}

/** Why a standby would refuse puts. `usedBytes` include past revisions, which a takeover keeps. */
export function standbySizeRefusal(
  cluster: EtcdCluster,
  usedBytes: number,
  volumeSize: string | undefined,
): Message | undefined {
  const quota = standbyQuotaBytes(cluster, volumeSize);
  if (!fillsQuota(usedBytes, quota)) return undefined;
  const size = storageSize(cluster);
  const summary = `the source's data fills the standby's quota of ${binarySize(quota)}`;
  return fillsQuota(usedBytes, standbyQuotaBytes(cluster, size))
    ? explainStop(summary, adviceFor(cluster, { liveBytes: usedBytes }).step)
    : `${summary}, because the volume has not grown to ${size}`;
}

/** The fields of the spec that the user has to raise for data of these sizes. */
function adviceFor(
  { spec: { storage, etcdOptions } }: EtcdCluster,
  sizes: BackupSizes,
): { readonly step: string; readonly size?: string } {
  const size = volumeSizeFor(sizes);
  if (storage.maxSize !== undefined) return { step: `set spec.storage.maxSize to ${size}` };
  const volume = `spec.storage.size to ${size}`;
  const quota = `spec.etcdOptions.quotaBackendBytes to ${fittingQuotaBytes(size)}`;
  // The default quota follows the volume only up to the server's default.
  const isBeyondDefault =
    fittingQuotaBytes(volumeSizeFor({ ...sizes, snapshotBytes: 0 })) > serverQuotaBytes;
  if (etcdOptions?.quotaBackendBytes === undefined && !isBeyondDefault)
    return { step: `set ${volume}`, size };
  const isVolumeLargeEnough = quantityBytes(storage.size) >= quantityBytes(size);
  return { step: isVolumeLargeEnough ? `set ${quota}` : `set ${volume} and ${quota}` };
}
