/**
 * Decides how far the volumes grow under spec.storage.maxSize. The stages in ../storage.ts then
 * grow them and the quota. See src/operator/cluster/plan/sizes/DESIGN.md#growth.
 *
 * The ceiling is spec.storage.maxSize.
 */

import { binarySize } from "../../../../lib/text/sizes.ts";
import { failureOf, hasReason } from "../../../types/index.ts";
import {
  fittingQuotaBytes,
  quantityBytes,
  quotaBytes,
  quotasPerVolume,
  wantedQuotaBytes,
} from "../../objects/index.ts";
import { type Facts, stepPlan } from "../facts/facts.ts";
import { quotaWarningShare, usedBytes } from "../facts/quota.ts";
import { oversized } from "../members/other-storage.ts";
import type { Plan } from "../types.ts";
import { refusedVolume, volumeSize, volumesOf } from "./storage.ts";

/**
 * The volumes grow once the data fills this share of the quota. The rest has to last through the
 * expansion and a rolling restart.
 */
const growingShare = 0.5;

/**
 * The volume size at which the data fills less than `growingShare` of the quota. 0 if that is true
 * of the present quota.
 */
function sizeForData(facts: Facts): number {
  // A cluster of an older operator may have a larger quota than its volumes hold.
  const size = volumeSize(facts) ?? facts.cluster.spec.storage.size;
  const quota = Math.min(quotaBytes(facts.cluster), fittingQuotaBytes(size));
  const dataBytes = facts.observed.standby?.usedBytes ?? usedBytes(facts);
  const doublings = 1 + Math.floor(Math.log2(dataBytes / (growingShare * quota)));
  if (doublings < 1) return 0;
  return Math.round((quotasPerVolume * quota * 2 ** doublings) / 2 ** 20) * 2 ** 20;
}

/**
 * Twice the size of the seed's volume, if its restore has run out of space. A cluster that is
 * created again from its manifest has the initial size, which its backup may have outgrown.
 *
 * This does not apply to a standby. It keeps its volume and its Job, so its report would not show
 * which size was too small.
 */
function sizeForSeed({ status, life, members }: Facts): number {
  if (life.kind !== "Seeding" || status.transition?.restore?.standby !== undefined) return 0;
  const { job, volume } = members.find((it) => it.name === life.seed) ?? {};
  return volume && hasReason(failureOf(job), "NotEnoughSpace") ? 2 * quantityBytes(volume.size) : 0;
}

/**
 * After spec.storage.maxSize was removed, lowers status.grownSizeBytes to the largest volume's size
 * if the expansion is refused.
 */
function endRefusedGrowth(facts: Facts): Plan | undefined {
  if (refusedVolume(facts) === undefined) return undefined;
  const grownSizeBytes = Math.max(...volumesOf(facts).map((it) => quantityBytes(it.size)));
  if (!(grownSizeBytes < (facts.status.grownSizeBytes ?? 0))) return undefined;
  const message = "spec.storage.maxSize was removed: the volumes no longer grow with the data";
  return stepPlan({ kind: "latch", set: { grownSizeBytes } }, "TendingVolumes", message);
}

/**
 * Raises the quota at once where the data is there already: in a restored seed, and in members that
 * had a fixed quota. Waiting for the volumes and a rolling change would raise NOSPACE.
 */
function raiseQuotaForData(facts: Facts): Plan | undefined {
  const present = quotaBytes(facts.cluster);
  const wanted = wantedQuotaBytes(facts.cluster);
  const isFullSeed =
    facts.life.kind === "Seeding" && usedBytes(facts) >= quotaWarningShare * present;
  const inTemplates = Math.max(0, ...facts.members.map((it) => it.statefulSet?.quotaBytes ?? 0));
  const next = isFullSeed ? wanted : Math.min(inTemplates, wanted);
  if (!(next > present)) return undefined;
  const message = `the data needs a default quota of ${next} bytes`;
  return stepPlan({ kind: "latch", set: { defaultQuotaBytes: next } }, "TendingVolumes", message);
}

/** Records in status.grownSizeBytes the size that the data needs, up to the ceiling. */
export function growWithData(facts: Facts): Plan | undefined {
  const { storage, etcdOptions } = facts.cluster.spec;
  if (storage.maxSize === undefined) return endRefusedGrowth(facts);
  if (etcdOptions?.quotaBackendBytes !== undefined) return undefined;
  const { grownSizeBytes: present = 0 } = facts.status;
  const next = Math.min(
    quantityBytes(storage.maxSize),
    Math.max(present, sizeForData(facts), sizeForSeed(facts)),
  );
  // If the user has lowered the ceiling, the recorded size falls only once no larger volume is
  // left. Until then the user can take the change back.
  const hasShrunk = next < present && facts.voters.length > 0 && oversized(facts).length === 0;
  if (!(next > present || hasShrunk)) return raiseQuotaForData(facts);
  const message = `the data gets ${binarySize(next)} of each volume; spec.storage.maxSize is ${storage.maxSize}`;
  return stepPlan({ kind: "latch", set: { grownSizeBytes: next } }, "TendingVolumes", message);
}
