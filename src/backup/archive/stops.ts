/**
 * Notes that an archiver has stopped in order. They tell a log that was ended on purpose from one
 * whose cluster was lost (DESIGN.md#open-logs).
 */

import type { ArchivedHistory } from "./contents.ts";
import type { HistoryEnd } from "./frames.ts";
import { encodeJson } from "./history-record.ts";
import { type ArchivePlace, stopKey } from "./names.ts";
import { endOf } from "./origin.ts";

/** Writing the same note again is harmless. */
export function writeStop(
  { destination, prefix }: ArchivePlace,
  history: string,
  { last, endMs }: HistoryEnd,
): Promise<void> {
  const record = { format: "quoin-archive-stop/v1", history };
  return destination.writeSmall(stopKey(prefix, history, last.index, endMs), encodeJson(record));
}

/** Whether a note names the end of the log. A later segment outdates it. Only its key is read. */
export function wasStopped(prefix: string, history: ArchivedHistory): boolean {
  const { last, endMs } = endOf(history);
  return history.stops.some((key) => key >= stopKey(prefix, history.id, last, endMs));
}
