/**
 * Records that a segment is damaged, or that a backup is no base of a history that it names.
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import { baseName } from "../object-keys.ts";
import type { Manifest } from "../types.ts";
import { encodeJson } from "./history-record.ts";
import { type ArchivePlace, rejectionKey, type Segment } from "./names.ts";

/**
 * A segment's rejection includes its size and time. So it no longer applies once the user has
 * replaced the object.
 */
export const rejectedName = (object: Segment | Manifest): string =>
  "modifiedMs" in object
    ? `${baseName(object.key)}-${object.sizeBytes}-${Math.floor(object.modifiedMs)}`
    : baseName(object.key);

/** Writing the same rejection again is harmless. */
export function writeRejection(
  { destination, prefix }: ArchivePlace,
  history: string,
  object: Segment | Manifest,
): Promise<void> {
  const record = { format: "quoin-archive-rejection/v1", history, key: object.key };
  return destination.writeSmall(
    rejectionKey(prefix, history, rejectedName(object)),
    encodeJson(record),
  );
}
