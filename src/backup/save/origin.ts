/**
 * Works out of which histories a new backup is a base, and what came before it.
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import { snapshotPast, snapshotPosition } from "../../client/archive/index.ts";
import type { Client } from "../../client/index.ts";
import {
  type ArchiveContents,
  endOf,
  manifestsOf,
  newOrigin,
  noContents,
  toleranceMs,
} from "../archive/index.ts";
import { newestFirst } from "../catalog/manifests.ts";
import type { ChosenMember } from "../cluster/choose-member.ts";
import { hasOtherLog, probe } from "../cluster/log.ts";
import { liveHistories } from "../graph/index.ts";
import type { Identified } from "../identity/find.ts";
import type { Job } from "../job.ts";
import { storeOf } from "../look-up/target.ts";
import type { SaveOptions } from "../options.ts";
import type { BackupOrigin, Manifest, SeenEnd } from "../types.ts";

export interface TakenSnapshot {
  readonly client: Client;
  readonly member: ChosenMember;
  readonly trailers: ReadonlyMap<string, string>;
  readonly startMs: number;
  /**
   * What the storage had under the cluster's name before this backup. Undefined if it cannot be
   * listed.
   */
  readonly before: ArchiveContents | undefined;
  /** The cluster's data ID, its line and its address hashes (../identity/find.ts). */
  readonly identified: Identified["origin"];
}

/**
 * The manifest's fields `origin` and `archive`.
 *
 * Any backup of an archived cluster is a base of the histories for which its member has a hold,
 * unless the member has another log. For example, history H is stored up to entry 200, and the
 * member's data directory is then rolled back to entry 100. The member still has its hold for H,
 * because the hold is in that directory. But it lacks H's entry 200, and its new entries differ
 * from the stored ones. So the backup is no base of H. It names H as a parent, and records that H
 * `differs`.
 */
export async function originAndArchiveOf(
  taken: TakenSnapshot,
  options: SaveOptions,
  job: Job,
): Promise<Pick<Manifest, "archive"> & { readonly origin: BackupOrigin }> {
  const { member, trailers, startMs, before } = taken;
  const position = snapshotPosition(trailers);
  const retainedHistories = position?.histories ?? [];
  const all = before?.histories ?? [];
  const heads = liveHistories(all);
  const differing: string[] = [];
  for (const history of all.filter(
    ({ clusterID }) => clusterID === member.clusterId.toString(16),
  )) {
    const matters =
      position !== undefined && (retainedHistories.includes(history.id) || heads.includes(history));
    // A rolled-back data directory still has the hold of the history that continued without it.
    if (matters && (await hasOtherLog(taken, storeOf(options, job), history, job.signal)))
      differing.push(history.id);
  }
  const histories = retainedHistories.filter((id) => !differing.includes(id));
  const others = [...all.filter((it) => !heads.includes(it)), ...heads].map(
    (it): SeenEnd => ({ ...endOf(it), ...(differing.includes(it.id) && { differs: true }) }),
  );
  const parents = [
    ...retainedHistories.filter((id) => differing.includes(id)),
    ...snapshotPast(trailers),
  ];
  const seenBaseIndex = all
    .flatMap(({ id, bases }) => (histories.includes(id) ? bases : []))
    .reduce((most, { index }) => Math.max(most, index), 0);
  const { others: _, ...unlisted } = newOrigin("backup", noContents, startMs, { parents, others });
  const listed = before && {
    ...newOrigin("backup", before, startMs, { parents, others }),
    firstMs: firstBackupMs(before, member, options) ?? startMs,
    ...(histories.length > 0 && { seenBaseIndex }),
  };
  const known = { ...(listed ?? unlisted), ...taken.identified, ...countsOf(trailers) };
  if (position === undefined) return { origin: known };
  const { histories: _h, timeMs: _t, ...entry } = position;
  const origin = { ...known, entry };
  if (histories.length === 0 && !options.isArchiverBase) return { origin };
  const timeMs = position.timeMs && position.timeMs + (await clockErrorMs(taken, options, job));
  const archive = {
    ...position,
    histories,
    ...(timeMs && { timeMs }),
    ...(options.isArchiverBase && { extra: options.isArchiverBase }),
  };
  return { archive, origin };
}

function countsOf(
  trailers: TakenSnapshot["trailers"],
): Pick<BackupOrigin, "keys" | "liveBytes" | "quotaBytes"> {
  const keys = Number(trailers.get("quoin-keys"));
  const liveBytes = Number(trailers.get("quoin-live-bytes"));
  const quotaBytes = Number(trailers.get("quoin-quota-bytes"));
  return {
    ...(Number.isSafeInteger(keys) && { keys }),
    ...(Number.isSafeInteger(liveBytes) && { liveBytes }),
    // A negative quota is none.
    ...(Number.isSafeInteger(quotaBytes) && quotaBytes > 0 && { quotaBytes }),
  };
}

function firstBackupMs(
  before: ArchiveContents,
  member: ChosenMember,
  options: SaveOptions,
): number | undefined {
  const first = manifestsOf(before)
    .filter(
      (it) =>
        it.cluster.clusterID === member.clusterId.toString(16) && it.lineage === options.lineage,
    )
    .sort(newestFirst)
    .at(-1);
  return first && (first.origin?.firstMs ?? Date.parse(first.startTime));
}

/** What to add to the member's clock if the other members outvote it. The Job's clock only breaks a tie. */
async function clockErrorMs(
  { client, member }: TakenSnapshot,
  { endpoints }: SaveOptions,
  job: Job,
): Promise<number> {
  if (endpoints.length < 2) return 0;
  const offsets = new Map<bigint | undefined, number>();
  const ask = async (endpoint: string): Promise<void> => {
    const { header, wallMs } = await probe(client, endpoint);
    if (wallMs > 0 && header?.clusterId === member.clusterId)
      offsets.set(header.memberId, wallMs - job.nowMs());
  };
  await Promise.allSettled(endpoints.map(ask));
  const votes = [...offsets.values(), ...(offsets.size % 2 === 0 ? [0] : [])].sort((a, b) => a - b);
  const median = votes[votes.length >> 1] ?? 0;
  const errorMs = Math.round(median - (offsets.get(member.memberId) ?? median));
  return Math.abs(errorMs) > toleranceMs ? errorMs : 0;
}
