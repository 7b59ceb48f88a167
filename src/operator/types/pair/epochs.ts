/**
 * Detects that the other side of a pair has taken over.
 *
 * A side's archiver reports the newest epoch in the storage that both share. See
 * src/operator/cluster/plan/pair/DESIGN.md#claims.
 */
import { type NewestEpoch, type Successor, storageOf } from "../../../backup/index.ts";
import type { EtcdBackupSchedule } from "../backup/backup.ts";
import type { EtcdCluster } from "../cluster/cluster.ts";
import { epochOf, lifeOf } from "../cluster/life.ts";
import { isHandedOver, isHandingOver } from "./handover.ts";
import { otherSideOf } from "./pair.ts";

/**
 * Names the other side and the storage. Two epoch numbers can be compared only if their scopes are
 * equal.
 */
export const epochScope = (cluster: EtcdCluster, { spec }: EtcdBackupSchedule): string =>
  `${otherSideOf(cluster)} in ${storageOf(spec.destination).uri}`;

/**
 * The newest epoch that the schedule's archiver reports, if the other side has taken it since this
 * side's own. If this side still serves then, there is a split brain.
 *
 * For example, side A serves in epoch 3 and is cut off. The user promotes side B, which claims
 * epoch 4 in the storage. When A's archiver reaches the storage again, it reports epoch 4 for B,
 * and this function returns that epoch.
 *
 * A later epoch is no loss if A has handed over to B, or if A has not formed yet. Nothing is
 * decided while the result of A's own claim is unknown, because A's number may turn out to be the
 * higher one.
 */
export function lostEpoch(
  cluster: EtcdCluster,
  schedule: EtcdBackupSchedule,
): NewestEpoch | undefined {
  const newest = schedule.status?.archive?.turn;
  const handover = cluster.status?.handover;
  const own = epochOf(cluster);
  if (newest?.side === undefined || newest.side !== otherSideOf(cluster)) return undefined;
  if (lifeOf(cluster).kind !== "Formed" || isHandedOver(cluster)) return undefined;
  // The archiver may see a takeover before the handover's Job does.
  if (isHandingOver(cluster) && handover && newest.handover === handover.id) return undefined;
  if (own.kind === "Forced" || own.kind === "Unread") return undefined;
  // This side has no claim to compare with, so only a real claim of the other side counts. The
  // stored result of an old handover is not enough: this side may have reopened since under an
  // older release, which does not record that.
  if (own.kind === "None" || own.scope !== epochScope(cluster, schedule))
    return newest.claimed ? newest : undefined;
  // The numbers are equal if the storage has let both claims succeed.
  return newest.number >= own.number ? newest : undefined;
}

/**
 * `turn` is the successor's epoch, if a pair's epochs show the successor. The two clusters then
 * need no common ancestor, and `revision` may be 0.
 */
export type KnownSuccessor = Successor & { readonly turn?: number };

/** The cluster that has taken this one's place without a handover, as the schedule's archiver reports it. */
export function reportedSuccessor(
  cluster: EtcdCluster,
  schedule: EtcdBackupSchedule,
  epoch = lostEpoch(cluster, schedule),
): KnownSuccessor | undefined {
  const { successor } = schedule.status?.archive ?? {};
  if (epoch === undefined) return successor;
  const name = otherSideOf(cluster) ?? "";
  const promoted = successor?.cluster === name ? successor : undefined;
  const revision = epoch.sharedRevision ?? promoted?.revision ?? 0;
  return { ...promoted, cluster: name, revision, turn: epoch.number };
}
