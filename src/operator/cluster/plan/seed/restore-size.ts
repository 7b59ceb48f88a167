/**
 * Compares a restore's data with its cluster. See
 * src/operator/cluster/plan/seed/DESIGN.md#the-size-of-a-restore.
 *
 * A Job fills the seed's volume, and the operator then writes `initialCluster` on the volume to let
 * it start.
 */

import { type BackupSizes, sizesOf, volumeSizeFor } from "../../../../backup/index.ts";
import { filledSeed, type Message, type Transition } from "../../../types/index.ts";
import { quantityBytes, sizeRefusal, sourceDigest, storageSize } from "../../objects/index.ts";
import type { ObservedMember } from "../../observe/types.ts";
import type { Facts } from "../facts/facts.ts";
import { seedSourceOf } from "../facts/phases.ts";

/**
 * The sizes that status recorded when the backup was chosen, updated by what the seed's Job has
 * measured since. Empty for a standby, which standby-capacity.ts checks.
 */
export function restoredSizes(
  facts: Facts,
  transition: Transition | undefined,
  seed?: ObservedMember,
): BackupSizes {
  if (transition?.restore === undefined || transition.restore.standby !== undefined) return {};
  // A Job for an earlier source may still be there.
  const report =
    seed?.job?.source === sourceDigest(seedSourceOf(facts, transition))
      ? filledSeed(seed?.job)
      : undefined;
  const { manifest, reached, liveBytes } = report ?? {};
  return {
    ...transition.sizes,
    ...(manifest && sizesOf(manifest, reached !== undefined)),
    ...(liveBytes !== undefined && { liveBytes }),
  };
}

/**
 * Why the seed must not start: its data would exceed the backend quota. Undefined once it has been
 * allowed to start.
 */
export function refusedSize(
  facts: Facts,
  transition: Transition,
  seed?: ObservedMember,
): Message | undefined {
  if (transition.phase !== "Restoring" || seed?.volume?.initialCluster !== undefined)
    return undefined;
  return sizeRefusal(facts.cluster, restoredSizes(facts, transition, seed))?.message;
}

/**
 * The volume size to advise after a Job has run out of space: at least twice the present one.
 * Replaying an archived log may need more than the snapshot's size suggests.
 */
export function largerSize(facts: Facts): string {
  const doubledGiB = Math.ceil((2 * quantityBytes(storageSize(facts.cluster))) / 2 ** 30);
  const known = volumeSizeFor(restoredSizes(facts, facts.status.transition));
  return quantityBytes(known) > doubledGiB * 2 ** 30 ? known : `${doubledGiB}Gi`;
}
