/**
 * Notes that record how far a history's log was encrypted for other recipients than its archiver's
 * present ones.
 * Such log is called "sealed", because a present recipient cannot open it.
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import { encryptionShape } from "../catalog/shapes.ts";
import type { Manifest } from "../types.ts";
import { unlessCold } from "./cold.ts";
import type { ArchivedHistory } from "./contents.ts";
import { encodeJson, readFields } from "./history-record.ts";
import { type ArchivePlace, parseSealedName, sealedKey } from "./names.ts";

/** The log up to the entry `index` has frames that are encrypted like this. */
export interface SealedLog extends Pick<Manifest, "encryption"> {
  readonly index: number;
}

/** Writing the same note again is harmless. */
export function writeSealed(
  { destination, prefix }: ArchivePlace,
  history: string,
  { encryption, index }: SealedLog,
): Promise<void> {
  const key = sealedKey(prefix, history, encryption?.recipients ?? [], index);
  const record = { format: "quoin-archive-sealed/v1", history, index, encryption };
  return destination.writeSmall(key, encodeJson(record));
}

/**
 * The notes that still matter. For each set of recipients that is the furthest one, because it
 * covers the others. It no longer matters once the log up to its entry has expired. `sealed` has
 * the keys in order.
 */
export function activeSealed(sealed: readonly string[], logStart: number): string[] {
  const furthest = new Map(sealed.map((key) => [parseSealedName(key)?.whose, key]));
  return [...furthest.values()].filter((key) => (parseSealedName(key)?.index ?? 0) > logStart);
}

/** A damaged or cold note counts as log that no key opens, which at worst brings a needless base. */
export async function readSealed(
  { destination }: ArchivePlace,
  { sealed, runs }: ArchivedHistory,
): Promise<SealedLog[]> {
  const logs: SealedLog[] = [];
  for (const key of activeSealed(sealed, runs[0]?.after ?? 0)) {
    const record = await unlessCold(readFields(destination, key));
    if (record === undefined) continue;
    const found = record !== "Cold" && record["encryption"];
    const encryption = found && encryptionShape(found) ? found : { recipients: [] };
    logs.push({ index: parseSealedName(key)?.index ?? 0, encryption } as SealedLog);
  }
  return logs;
}
