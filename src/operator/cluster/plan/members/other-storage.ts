/**
 * Finds the volumes that cannot become what spec.storage asks for, and refuses a size that is too
 * small. See src/operator/cluster/plan/members/DESIGN.md#other-storage.
 *
 * A volume cannot shrink or change its StorageClass. So the operator replaces the member that has
 * it, and the new member gets a volume as specified.
 */

import { explainStop, type Problem, withLines } from "../../../types/index.ts";
import {
  fittingQuotaBytes,
  quantityBytes,
  sizeField,
  storageSize,
  wantedQuotaBytes,
} from "../../objects/index.ts";
import type { ObservedMember, ObservedVolume } from "../../observe/types.ts";
import { type Facts, isRemoved } from "../facts/facts.ts";
import { quotaWarningShare, usedBytes } from "../facts/quota.ts";
import type { LatchSet } from "../types.ts";

/** The log and the engine's files need space even without data. */
const sizeMin = "100Mi";
const gibibyte = 2 ** 30;

/**
 * Whether the volume is larger than `wanted`. If its expansion never happened, its capacity counts
 * instead of its request. A driver may have rounded that up to a whole GiB.
 */
function isLarger(volume: ObservedVolume, wanted: string): boolean {
  const { sizeAskedByOperator: size = volume.size, capacity = size } = volume;
  const asked = quantityBytes(size);
  const actual = quantityBytes(capacity);
  const bytes = quantityBytes(wanted);
  return actual < asked ? actual > Math.ceil(bytes / gibibyte) * gibibyte : asked > bytes;
}

/** Admission may give a PVC another class than the one that was named for it. */
export function hasOtherClass(
  facts: Facts,
  { classAskedByOperator, storageClass }: ObservedVolume,
): boolean {
  const { storageClassName } = facts.cluster.spec.storage;
  if (classAskedByOperator !== undefined) return classAskedByOperator !== storageClassName;
  return storageClassName !== undefined && storageClassName !== storageClass;
}

/**
 * Whether the member's volume is too large or has another class. If the spec names no class, any
 * will do.
 */
function differs(facts: Facts, { volume }: ObservedMember): boolean {
  const size = storageSize(facts.cluster);
  const { storageClassName } = facts.cluster.spec.storage;
  if (volume === undefined) return false;
  const specNamesOtherClass =
    storageClassName !== undefined && storageClassName !== volume.storageClass;
  return isLarger(volume, size) || (specNamesOtherClass && hasOtherClass(facts, volume));
}

const storageText = ({ cluster: { spec } }: Facts): string =>
  `${spec.storage.size} ${spec.storage.storageClassName ?? ""}`.trim();

/**
 * What happens to volumes that differ from spec.storage.
 * - undecided: an older operator made the cluster, and no decision is recorded yet. They stay.
 * - tolerate: they differed at the operator's upgrade. They stay until spec.storage changes.
 * - replace: their members are replaced.
 */
function storagePolicy(facts: Facts): "undecided" | "tolerate" | "replace" {
  const { toleratedStorage: recorded, resilienceDefaults } = facts.status;
  if (recorded === undefined && resilienceDefaults === undefined) return "undecided";
  return recorded === storageText(facts) ? "tolerate" : "replace";
}

/** The value of status.toleratedStorage that records the policy "replace". */
const nothingTolerated = "";

/**
 * For status.toleratedStorage: the size and class that the spec had when differing volumes were
 * first tolerated. If no volume differs, the field is first written only when `indexesAndSizesDue`
 * allows a write anyway.
 */
export function toleratedStorage(facts: Facts, indexesAndSizesDue: boolean): string | undefined {
  const { status } = facts;
  const anyDiffers = facts.members.some((it) => !isRemoved(facts, it) && differs(facts, it));
  switch (storagePolicy(facts)) {
    case "replace":
      // A cluster that began with this policy never gets the field.
      return status.toleratedStorage === undefined ? undefined : nothingTolerated;
    case "tolerate":
      return anyDiffers ? storageText(facts) : nothingTolerated;
    case "undecided": {
      if (facts.life.kind !== "Formed") return undefined;
      if (!anyDiffers) return indexesAndSizesDue ? nothingTolerated : undefined;
      const hasSpecChanged = status.observedGeneration !== facts.cluster.metadata.generation;
      return hasSpecChanged ? nothingTolerated : storageText(facts);
    }
  }
}

/** The voters that have to be replaced for spec.storage. */
export function votersOnOtherStorage(facts: Facts): ObservedMember[] {
  return storagePolicy(facts) === "replace" ? facts.voters.filter((it) => differs(facts, it)) : [];
}

/** The voters' volumes that are to be replaced by smaller ones. */
export const oversized = (facts: Facts): ObservedVolume[] =>
  votersOnOtherStorage(facts).flatMap(({ volume }) =>
    volume && isLarger(volume, storageSize(facts.cluster)) ? [volume] : [],
  );

/** The size of a present volume, if the data does not fit spec.storage.size. */
function sizeToKeep(facts: Facts): string | undefined {
  const size = storageSize(facts.cluster);
  const dataFits = usedBytes(facts) < quotaWarningShare * fittingQuotaBytes(size);
  if (dataFits && quantityBytes(size) >= quantityBytes(sizeMin)) return undefined;
  return oversized(facts)[0]?.size;
}

/**
 * Lowers the default backend quota to suit the smaller size, when the last larger volume leaves.
 * The members then restart with it.
 */
export function lowerQuota(facts: Facts, leaving: ObservedMember): LatchSet {
  const [last, another] = oversized(facts);
  const quota = wantedQuotaBytes(facts.cluster);
  const isLast = last && last === leaving.volume && !another && sizeToKeep(facts) === undefined;
  return isLast && quota < (facts.status.defaultQuotaBytes ?? 0)
    ? { defaultQuotaBytes: quota }
    : {};
}

/** The size of a joining member's volume. A repair must not get a size that was refused. */
export const joiningSize = (facts: Facts): string =>
  sizeToKeep(facts) ?? storageSize(facts.cluster);

/** Whether the volume of a member that does not vote yet was made for an earlier spec. */
export const isOutdated = (facts: Facts, volume: ObservedVolume): boolean =>
  hasOtherClass(facts, volume) ||
  (sizeToKeep(facts) === undefined && isLarger(volume, joiningSize(facts)));

/** The message has no changing numbers, since each would cause a status write. */
export function sizeProblem(facts: Facts): Problem<"SizeRefused"> | undefined {
  const kept = sizeToKeep(facts);
  if (kept === undefined) return undefined;
  const message = explainStop(
    withLines(
      `the data does not fit volumes of ${storageSize(facts.cluster)}`,
      `They need at least ${sizeMin}, and more than 6.25 times status.quota.usedBytes`,
      "No member is replaced for spec.storage until then",
    ),
    `raise ${sizeField(facts.cluster)}, or set it back to ${kept}`,
  );
  return { reason: "SizeRefused", message };
}

/** For the message of Degraded=False. */
export const toleratedHint = (facts: Facts): string | undefined =>
  storagePolicy(facts) === "tolerate"
    ? "the volumes have differed from spec.storage since before the operator's upgrade, and are replaced at its next change"
    : undefined;
