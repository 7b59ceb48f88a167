/**
 * Finds a cluster that was promoted from this one's archive. It lists no log but that cluster's
 * last.
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import { type ArchivePlace, type HistoryRecord, pollSegments } from "../archive/index.ts";
import type { Successor } from "../archive-types.ts";
import { sequenceOf } from "../catalog/manifests.ts";
import { isRefusedListing } from "../errors.ts";
import { descendsFrom, promotionBeside } from "../graph/index.ts";
import { inGroups, type NameRecord, namesIn, readNameRecords } from "./relatives.ts";

/** A cluster that has stored nothing for this long counts as deleted, as after a rehearsal. */
const silenceMsMax = { log: 3_600_000, backups: 2 * 86_400_000 };

interface Asking {
  readonly lineage: string;
  readonly clusterId?: bigint;
  /** The history that the archiver is writing. Undefined while no member has confirmed one. */
  readonly history: string | undefined;
}

const isHistory = (nameRecord: NameRecord): nameRecord is HistoryRecord => "id" in nameRecord;

/**
 * Lets an archiver detect split brain: a standby was promoted from its cluster's log, and is still
 * storing. Of several, it returns the one that left at the lowest revision. Names that the
 * credentials cannot read are skipped. Rejects if the storage fails.
 */
export async function findPromoted(
  { destination, prefix }: ArchivePlace,
  { lineage, clusterId, history }: Asking,
  nowMs: number,
): Promise<Successor | undefined> {
  const orNone = (error: unknown): [] => {
    if (!isRefusedListing(error)) throw error;
    return [];
  };
  const recordsOfName = async (name: string): Promise<NameRecord[]> =>
    await readNameRecords({ destination, prefix: name }).then(
      ({ records }) => records.toSorted((a, b) => sequenceOf(a) - sequenceOf(b)),
      orNone,
    );
  const here = await recordsOfName(prefix);
  const isOwn = (record: HistoryRecord): boolean =>
    history === undefined
      ? record.lineage === lineage &&
        (clusterId?.toString(16) ?? record.clusterID) === record.clusterID
      : record.id === history;
  const own = here.filter(isHistory).findLast(isOwn);
  if (own === undefined) return undefined;
  const promotionOf = (nameRecord: NameRecord) => promotionBeside(own, nameRecord);
  const examine = async (name: string): Promise<Successor[]> => {
    const promoted = (name === prefix ? here : await recordsOfName(name)).filter(promotionOf);
    const newest = promoted.at(-1);
    const log = promoted.findLast(isHistory);
    // The own cluster may descend from that promotion although it does not name it, because its
    // list of parents is truncated.
    if (newest === undefined || (log && descendsFrom(own, log))) return [];
    const segments = log ? await pollSegments({ destination, prefix: name }, log.id) : [];
    const lastMs = Math.max(segments.at(-1)?.endMs ?? 0, sequenceOf(newest));
    if (nowMs - lastMs > silenceMsMax[log ? "log" : "backups"]) return [];
    const revision = promotionOf(newest)?.revision ?? 0;
    return [{ cluster: name.slice(0, -1), ...(log && { history: log.id }), revision }];
  };
  const names = new Set([prefix, ...(await namesIn(destination, orNone))]);
  return (await inGroups([...names], examine)).sort((a, b) => a.revision - b.revision)[0];
}
