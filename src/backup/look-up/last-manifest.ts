/**
 * Finds the last manifest in a folder that may be another program's.
 *
 * Any folder two levels deep looks like a cluster's name, and it may have millions of objects. The
 * name of a backup begins with its time, so the listing jumps over the keys that cannot be a
 * backup's. It misses no backup, also if the folder has both kinds of objects.
 */

import type { ArchivePlace } from "../archive/index.ts";
import { parseArtifactKey, parseRecordKey } from "../object-keys.ts";
import type { StoredObject } from "../types.ts";

export interface ListedManifest extends StoredObject {
  /** The key of its backup. */
  readonly artifact: string;
}

/** How the name of a backup begins. A zero stands for any digit. */
const timeShape = "00000000T000000Z-";
/** Linux's clock cannot show this year, nor one before 1970, however wrong it is. */
const yearBeyond = "2263";
/** What S3 gives with one request. */
const pageKeys = 1000;

export const lastManifestIn = async (place: ArchivePlace): Promise<ListedManifest | undefined> =>
  (await lastOfYears(place, "2")) ?? (await lastOfYears(place, "19"));

/** `digits` begin the year. They keep the listing out of the name's archive. */
async function lastOfYears(
  { destination, prefix }: ArchivePlace,
  digits: string,
): Promise<ListedManifest | undefined> {
  const before = prefix + yearBeyond;
  let manifest: ListedManifest | undefined;
  let after: string | undefined;
  do {
    const objects = destination.list(prefix + digits, { after, before, enough: pageKeys });
    let count = 0;
    after = undefined;
    for await (const object of objects) {
      const record = parseRecordKey(object.key);
      if (record?.role === "manifest" && parseArtifactKey(record.artifact))
        manifest = { ...object, artifact: record.artifact };
      if (++count < pageKeys) continue;
      after = prefix + skipFrom(object.key.slice(prefix.length));
      break;
    }
  } while (after?.startsWith(prefix + digits));
  return manifest;
}

/**
 * Where a listing may continue after `name`, which begins with a digit. No backup's name lies
 * between the two. After "2026-01-05.log" that is "20260", and after "20f3c1" it is "21".
 */
function skipFrom(name: string): string {
  for (const [at, lowest] of [...timeShape].entries()) {
    const highest = lowest === "0" ? "9" : lowest;
    if (name.charAt(at) < lowest) return name.slice(0, at) + lowest;
    if (name.charAt(at) > highest)
      return name.slice(0, at - 1) + String.fromCharCode(name.charCodeAt(at - 1) + 1);
  }
  return name;
}
