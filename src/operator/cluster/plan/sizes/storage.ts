/**
 * Plans the growth of volumes and of the default quota, and computes condition StorageReady.
 *
 * The default quota follows the volumes' size.
 *
 * Terms: src/operator/DESIGN.md#terms
 */

import {
  advise,
  type Condition,
  type Explained,
  explain,
  explainStop,
  type MessageLine,
  type Problem,
  type Reason,
  withCause,
  withLines,
} from "../../../types/index.ts";
import {
  fittingQuotaBytes,
  quantityBytes,
  quotaBytes,
  serverQuotaBytes,
  sizeField,
  storageSize,
  wantedQuotaBytes,
} from "../../objects/index.ts";
import type { ObservedMember, ObservedVolume } from "../../observe/types.ts";
import { type Facts, isRemoved, msSince, stepPlan, volumeStep } from "../facts/facts.ts";
import { restartObstacle } from "../facts/headroom.ts";
import { quotaProblem } from "../facts/quota.ts";
import { expansionMsMax } from "../facts/size-restarts.ts";
import { oversized } from "../members/other-storage.ts";
import type { Plan } from "../types.ts";
import { isRolledOut } from "../update/rollout.ts";

/** Space is low when less than this share of a volume is free. */
const freeShareMin = 0.1;

/** The volumes in use, also that of a restore's or recovery's seed. */
export const volumesOf = (facts: Facts): ObservedVolume[] =>
  [
    ...facts.members.filter((it) => !isRemoved(facts, it)),
    ...(facts.observed.next?.members ?? []),
  ].flatMap(({ volume }) =>
    volume === undefined || volume.deleting || volume.lost ? [] : [volume],
  );

/** Needs no quorum, since full volumes may be why there is none. Skips volumes that cannot grow. */
export function growVolumes(facts: Facts): Plan | undefined {
  const size = storageSize(facts.cluster);
  // A seed's volume has no `initialCluster` until it is filled. bootstrap.ts replaces such a volume
  // instead of growing it, unless it has the data of a recovery or a standby.
  const isKept = (volume: ObservedVolume): boolean =>
    volume.role !== "seed" ||
    volume.initialCluster !== undefined ||
    facts.status.transition?.kind === "Recovery" ||
    facts.status.standby !== undefined;
  const volume = volumesOf(facts)
    .filter(isKept)
    .find(
      (claim) =>
        quantityBytes(size) > quantityBytes(claim.size) &&
        !facts.observed.growthRefusals?.has(claim.name),
    );
  if (volume === undefined) return undefined;
  const step = volumeStep(volume.name, volume.uid, { kind: "grow", size });
  return stepPlan(
    step,
    "TendingVolumes",
    `growing volume ${volume.name} from ${volume.size} to ${size}`,
  );
}

/** The actual size of the smallest volume, up to the requested size. Undefined without volumes. */
export const volumeSize = (facts: Facts): string | undefined =>
  volumesOf(facts)
    .flatMap(({ size, capacity = size }) => [size, capacity])
    .sort((a, b) => quantityBytes(a) - quantityBytes(b))[0];

/** The default quota that the volumes allow, if it is larger than the present one. */
function largerQuotaBytes(facts: Facts): number | undefined {
  // Members that join later get volumes of the spec's size.
  const next = Math.min(
    fittingQuotaBytes(volumeSize(facts) ?? "0"),
    wantedQuotaBytes(facts.cluster),
  );
  return next > (facts.status.defaultQuotaBytes ?? serverQuotaBytes) ? next : undefined;
}

/**
 * Why the members cannot restart with a larger default quota. If the spec fixes the quota, the
 * default restarts no member, so nothing is in the way.
 */
function quotaObstacle(facts: Facts): string | undefined {
  const next = largerQuotaBytes(facts);
  const isFixed = facts.cluster.spec.etcdOptions?.quotaBackendBytes !== undefined;
  return next === undefined || isFixed ? undefined : restartObstacle(facts.observed, next);
}

/** Raises the default quota once every volume has grown. The rolling change follows from it. */
export function growQuota(facts: Facts): Plan | undefined {
  const next = largerQuotaBytes(facts);
  // A new quota changes the template's digest. During another change that would hide its failure.
  if (next === undefined || !isRolledOut(facts) || quotaObstacle(facts) !== undefined)
    return undefined;
  const message = `the volumes have ${volumeSize(facts)}: the default quota grows to ${next} bytes`;
  return stepPlan({ kind: "latch", set: { defaultQuotaBytes: next } }, "TendingVolumes", message);
}

function isOverdue(facts: Facts, { size, capacity = size, enlargedAt }: ObservedVolume): boolean {
  const wantedBytes = Math.min(quantityBytes(size), quantityBytes(storageSize(facts.cluster)));
  return quantityBytes(capacity) < wantedBytes && msSince(facts, enlargedAt) >= expansionMsMax;
}

/** A growth that the API server has accepted, but that does not reach the volumes or the quota. */
export function stuckGrowth(facts: Facts): Problem<"GrowthStuck"> | undefined {
  const volume = volumesOf(facts).find((it) => isOverdue(facts, it));
  if (volume === undefined) {
    const obstacle = quotaObstacle(facts);
    const message = explainStop(
      withCause(
        `the members cannot restart with the quota for volumes of ${volumeSize(facts)}`,
        obstacle,
      ),
      "make room in the namespace, or set spec.resources",
    );
    return obstacle === undefined ? undefined : { reason: "GrowthStuck", message };
  }
  const { name, size, capacity, expansion, enlargedAt } = volume;
  const restart = enlargedAt
    ? "its member restarts once for that, within spec.maintenanceWindows if there are any"
    : "kubectl quoin restart mounts it again";
  const hint = expansion?.awaitsMount
    ? (restartObstacle(facts.observed) ?? restart)
    : "a provider may limit expansions, as EBS does to four in 24 hours";
  const message = explainStop(
    withLines(
      `volume ${name} has not grown to ${size}`,
      `Cause: ${expansion?.message ?? "no storage driver has answered"}; ${hint}`,
    ),
    `correct what kubectl -n ${facts.cluster.metadata.namespace} describe pvc ${name} shows`,
    `set ${sizeField(facts.cluster)} back to ${capacity}`,
  );
  return { reason: "GrowthStuck", message };
}

/** PVCs that are not bound yet refuse every change, so only bound ones count. */
export const refusedVolume = (facts: Facts): ObservedVolume | undefined =>
  volumesOf(facts).find(
    (it) => it.capacity !== undefined && facts.observed.growthRefusals?.has(it.name),
  );

export function growthRefusal(facts: Facts): Explained | undefined {
  const volume = refusedVolume(facts);
  if (volume === undefined) return undefined;
  return explain(
    `volume ${volume.name} cannot grow to ${storageSize(facts.cluster)}`,
    `Cause: ${facts.observed.growthRefusals?.get(volume.name)}`,
    advise`To go on, allow the expansion`,
    advise`Or set ${sizeField(facts.cluster)} back to ${volumeSize(facts)}`,
  );
}

/** Names the members that exited because their volume is full, and says what to do. */
export function fullVolumes(facts: Facts): string | undefined {
  const full = facts.members.filter(
    ({ pod, probe }) => probe === undefined && pod?.ready === false && pod.outOfSpace,
  );
  return full.length === 0 ? undefined : `the volume is full for ${names(full)}`;
}

const names = (members: readonly ObservedMember[]): string =>
  members.map((it) => it.name).join(", ");

function roomAdvice(facts: Facts): MessageLine {
  const size = storageSize(facts.cluster);
  if (!(quantityBytes(size) > quantityBytes(volumeSize(facts) ?? "")))
    return advise`To make room, raise spec.storage.size`;
  if (facts.cluster.spec.paused === true)
    return advise`To let the volumes grow, remove spec.paused`;
  return refusedVolume(facts) === undefined
    ? `The volumes are growing to ${size} (see kubectl describe pvc)`
    : `The volumes cannot grow to ${size}. Problem StepFailed says why`;
}

/** The free share of a member's volume. Uses the last known values if it does not answer. */
function freeShare(facts: Facts, member: ObservedMember): number | undefined {
  const { diskFreeBytes, diskSizeBytes } =
    member.probe?.disk ?? facts.status.members?.find(({ name }) => name === member.name) ?? {};
  if (diskFreeBytes === undefined || diskSizeBytes === undefined) return undefined;
  // A volume that is a directory of the node reports the node's whole disk.
  return (
    diskFreeBytes /
    Math.min(diskSizeBytes, quantityBytes(member.volume?.size ?? "") || diskSizeBytes)
  );
}

/** A warning only: lowering the quota of a running cluster could raise the alarm. */
export function quotaWarning(facts: Facts): Problem<"QuotaExceedsVolume"> | undefined {
  const quota = quotaBytes(facts.cluster);
  const size = volumeSize(facts);
  if (size === undefined || !(quota > fittingQuotaBytes(size))) return undefined;
  // The spec's size was lowered. The default quota falls when the last larger volume is replaced.
  if (oversized(facts).length > 0 && quota === facts.status.defaultQuotaBytes) return undefined;
  const message = explainStop(
    `volumes of ${size} can fill up before the quota of ${quota} bytes raises its alarm`,
    "raise spec.storage.size to five times the quota",
    `set spec.etcdOptions.quotaBackendBytes to ${fittingQuotaBytes(size)}, if the data is smaller`,
  );
  return { reason: "QuotaExceedsVolume", message };
}

type StorageState = Problem<Reason<"cluster", "StorageReady">>;

/** The messages contain no changing numbers, since each change would cause a status write. */
export function spaceProblem(facts: Facts): StorageState | undefined {
  const full = fullVolumes(facts);
  if (full !== undefined)
    return { reason: "VolumeFull", message: explain(full, roomAdvice(facts)).message };
  const low = facts.members.filter((it) => (freeShare(facts, it) ?? 1) < freeShareMin);
  if (low.length === 0) return undefined;
  const { message } = explain(
    `less than a tenth of the volume is free for ${names(low)}`,
    roomAdvice(facts),
  );
  return { reason: "SpaceLow", message };
}

/**
 * For condition StorageReady. It checks the quota itself, and does not read status.problems. That
 * list has the quota's problem only while the cluster serves, and its Alarm may be CORRUPT.
 */
export function storageCondition(
  facts: Facts,
  space: StorageState | undefined,
): Pick<Condition, "status"> & StorageState {
  const problem = space ?? quotaProblem(facts);
  if (problem !== undefined) return { status: "False", ...problem };
  const isKnown = facts.members.some((it) => freeShare(facts, it) !== undefined);
  const usual: StorageState = isKnown
    ? { reason: "EnoughSpace", message: "no member reports less than a tenth of its volume free" }
    : { reason: "SpaceNotReported", message: "no member has reported its free space" };
  return { status: isKnown ? "True" : "Unknown", ...(quotaWarning(facts) ?? usual) };
}
