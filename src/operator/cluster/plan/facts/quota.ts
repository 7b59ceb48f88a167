/**
 * Reports how much of the quota the data takes, and what to do before and after it is full.
 * Terms: src/operator/DESIGN.md#terms
 */

import { fillsQuota } from "../../../../backup/index.ts";
import { binarySize } from "../../../../lib/text/sizes.ts";
import {
  advise,
  type EtcdCluster,
  explain,
  type MessageLine,
  type Problem,
  type QuotaStatus,
} from "../../../types/index.ts";
import { compactsForQuota, quotaBytes, serverQuotaBytes } from "../../objects/index.ts";
import type { Facts } from "./facts.ts";

export const quotaWarningShare = 0.8;
/** A change of the usage by this share of the quota is written to status at once. */
const jumpShare = 0.05;

/** Uses the last known size of a member that does not answer. */
export const usedBytes = (facts: Facts): number =>
  Math.max(
    0,
    ...facts.members.map(
      ({ name, probe }) =>
        (probe ?? facts.status.members?.find((it) => it.name === name))?.dbSizeBytes ?? 0,
    ),
  );

/**
 * Whether a member refuses puts. A lower quota in the spec refuses nothing until a member's
 * StatefulSet has it, and that rolling change may have to wait.
 */
export const isOverQuota = (facts: Facts): boolean =>
  usedBytes(facts) >= quotaBytes(facts.cluster) &&
  facts.members.some((it) => usedBytes(facts) >= (it.statefulSet?.quotaBytes ?? serverQuotaBytes));

/**
 * For status.quota. Every status write wakes the watchers. So the numbers change only with
 * `indexesAndSizesDue` (about once a minute), if the limit has changed, or if the usage has jumped
 * or crossed `quotaWarningShare`.
 */
export function quotaStatus(facts: Facts, indexesAndSizesDue: boolean): QuotaStatus | undefined {
  const old = facts.status.quota;
  const used = usedBytes(facts);
  const limitBytes = quotaBytes(facts.cluster);
  const isNear = (bytes: number): boolean => bytes >= quotaWarningShare * limitBytes;
  const isSame =
    (old?.limitBytes ?? limitBytes) === limitBytes && isNear(old?.usedBytes ?? 0) === isNear(used);
  const hasJumped = Math.abs(used - (old?.usedBytes ?? used)) >= jumpShare * limitBytes;
  if (used === 0 || (isSame && !hasJumped && !indexesAndSizesDue)) return old;
  const revisions = facts.members.map((it) => it.probe?.quotaCompactedRevision ?? 0);
  const compactedRevision = Math.max(old?.compactedRevision ?? 0, ...revisions);
  return {
    limitBytes,
    usedBytes: used,
    usedPercent: Math.floor((100 * used) / limitBytes),
    ...(compactedRevision ? { compactedRevision } : {}),
  };
}

/** The messages contain no changing numbers, since each change would cause a status write. */
export function quotaProblem(facts: Facts): Problem<"Alarm" | "DatabaseNearQuota"> | undefined {
  const quota = `the quota of ${binarySize(quotaBytes(facts.cluster))}`;
  const isNear = usedBytes(facts) >= quotaWarningShare * quotaBytes(facts.cluster);
  if (facts.members.some((it) => it.probe?.alarms.includes("NOSPACE"))) {
    const isMemoryFull = facts.members.some((it) => it.probe?.memoryFull);
    const isFull = fillsQuota(usedBytes(facts), quotaBytes(facts.cluster));
    const state = isNear
      ? `the data ${isFull ? "has filled" : "takes over 80 % of"} ${quota}`
      : `the data is below ${quota} now`;
    const room = isMemoryFull
      ? [advise`To make room, compact, delete keys or raise the memory limit`]
      : isNear
        ? roomAdvice(facts)
        : [];
    const advice = explain(
      `puts are refused (alarm:NOSPACE); ${isMemoryFull ? "keys and leases have filled their memory" : state}`,
      "Clear the alarm with etcdctl alarm disarm once there is room",
      ...room,
    );
    return { reason: "Alarm", ...advice };
  }
  if (!isNear) return undefined;
  const summary = isOverQuota(facts)
    ? `the data exceeds ${quota}, so puts are refused`
    : `the data takes over 80 % of ${quota}, and puts are refused at 100 %`;
  return { reason: "DatabaseNearQuota", ...explain(summary, ...roomAdvice(facts)) };
}

/** Larger volumes raise only a default quota that is below its maximum. */
function quotaField(cluster: EtcdCluster): string {
  const quota = quotaBytes(cluster);
  const follows = quota === cluster.status?.defaultQuotaBytes && quota < serverQuotaBytes;
  return follows ? "spec.storage.size" : "spec.etcdOptions.quotaBackendBytes";
}

function roomAdvice({ cluster }: Facts): MessageLine[] {
  const raise = cluster.spec.storage.maxSize
    ? "raise spec.storage.maxSize if the volumes have reached it"
    : `raise the quota by ${quotaField(cluster)}`;
  const toRaise = advise`To keep all data, ${raise}`;
  if (compactsForQuota(cluster))
    return [
      "History is compacted once it is a minute old",
      toRaise,
      advise`Or, if this lasts, delete keys`,
    ];
  return [
    cluster.spec.etcdOptions?.autoCompactionRetention === undefined &&
      "Automatic compaction is off",
    toRaise,
    advise`Or set spec.etcdOptions.quotaCompaction to true if old history takes the space`,
  ];
}
