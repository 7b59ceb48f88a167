/**
 * Compares what others have stored in the archiver's history with the members' log.
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import { quoinpb } from "../../client/archive/index.ts";
import {
  type ArchivedHistory,
  type ArchiveStore,
  endOfHistory,
  type HistoryEnd,
  type Segment,
  writeRejection,
} from "../archive/index.ts";
import { isDamage } from "../errors.ts";
import type { LogReader } from "./log-reader.ts";
import type { SegmentWriter } from "./writer.ts";

/**
 * Stores a rejection for each base after the entry `after` whose last entry the members do not
 * have, and resolves to the keys of those bases. A base may be ahead of the stored log. If the data
 * directory is then rolled back, the log continues with other entries, and must not be replayed on
 * that base.
 */
export async function rejectDivergedBases(
  store: ArchiveStore,
  { id, bases }: ArchivedHistory,
  after: number,
  reader: LogReader,
): Promise<string[]> {
  const rejected: string[] = [];
  for (const { manifest, index, term } of bases.filter((it) => it.index > after)) {
    const { checksum = 0, prior = 0 } = manifest.archive ?? {};
    const entry = quoinpb.newPosition({ index, term, checksum, prior });
    if ((await reader.hasEntry(entry)) !== false) continue;
    await writeRejection(store, id, manifest);
    rejected.push(manifest.key);
  }
  return rejected;
}

/**
 * Ends the history if the members lack the last entry that another archiver has stored in it.
 * That archiver may follow a copy of this cluster's data directory. The copy has the hold too, but
 * other entries. Segments up to `checked` were compared before.
 */
export async function checkOtherWriter(
  store: ArchiveStore,
  history: ArchivedHistory,
  checked: HistoryEnd,
  writer: SegmentWriter,
  reader: LogReader,
): Promise<void> {
  const isNew = ({ level, last, endMs }: Segment): boolean =>
    level === 0 && (last > checked.last.index || endMs > checked.endMs);
  const segments = history.segments.filter((it) => isNew(it) && !writer.hasStored(it)).slice(-1);
  const end = await endOfHistory(store, { ...history, segments }).catch((error: unknown) => {
    if (!isDamage(error)) throw error;
  });
  if (end === undefined) return;
  if ((await reader.hasEntry(end.last)) === false) reader.endHistory(writer, "Replaced");
}
