// The file `snap/quoin-past`: the archived histories that a member's data descends from.

import type { Disk, Logger } from "../../ports/index.ts";

const pastName = "quoin-past";
const pastMax = 16;
const bytesMax = 4096;

export const isHistoryId = (text: string): boolean => /^[\w-]{1,64}$/.test(text);

/** What a member remembers of these IDs, which are given nearest first. */
export const nearestPast = (ids: readonly string[]): string[] =>
  [...new Set(ids.filter(isHistoryId))].slice(0, pastMax);

/** Replaces the file atomically and durably. It has one ID on each line. */
export async function writePast(
  disk: Disk,
  snapDir: string,
  ids: readonly string[],
): Promise<void> {
  const path = `${snapDir}/${pastName}`;
  await disk.remove(`${path}.tmp`);
  const file = await disk.open(`${path}.tmp`, { create: true });
  const lines = nearestPast(ids).map((id) => `${id}\n`);
  await file.writeDurably([Buffer.from(lines.join(""))], 0).finally(() => file.close());
  await disk.rename(`${path}.tmp`, path);
  await disk.syncDir(snapDir);
}

/** `names` lists `snapDir`. Never rejects: a member can serve without knowing its past. */
export async function readPast(
  { disk, logger }: { readonly disk: Disk; readonly logger: Logger },
  snapDir: string,
  names: readonly string[],
): Promise<string[]> {
  if (!names.includes(pastName)) return [];
  const path = `${snapDir}/${pastName}`;
  try {
    const file = await disk.open(path, { readOnly: true });
    const bytes = await file.read(0, bytesMax).finally(() => file.close());
    // A last line without its end was cut off.
    return nearestPast(Buffer.from(bytes).toString().split("\n").slice(0, -1));
  } catch (error) {
    logger.warn("cannot read which archives the data descends from", {
      path,
      error: String(error),
    });
    return [];
  }
}
