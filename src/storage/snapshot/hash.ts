// Hashes the whole database for Maintenance.Hash.

import { GatheredCrc } from "../../lib/bytes/gathered-crc.ts";
import { type BackendView, stampedRows } from "../backend/index.ts";
import { bucketsOf } from "./export.ts";

/** Rows of `meta` that differ between members of one cluster (storage/schema DefaultIgnores). */
const ignored = new Set(["consistent_index", "term", "storageVersion", ...stampedRows]);

/**
 * CRC-32C over all bucket names and rows, in the order of a snapshot of the view (etcd: Hash in
 * server/storage/backend/backend.go). `onChunk` runs before each chunk of rows, and may throw to
 * end the scan.
 */
export async function hashDatabase(
  view: BackendView,
  crc32c: (bytes: Uint8Array, seed: number) => number,
  onChunk?: () => void,
): Promise<number> {
  const hash = new GatheredCrc(crc32c);
  for (const { name, rows } of bucketsOf(view)) {
    hash.add(Buffer.from(name));
    for await (const chunk of rows()) {
      onChunk?.();
      for (const [key, value] of chunk) {
        if (name === "meta" && ignored.has(Buffer.from(key).toString("latin1"))) continue;
        hash.add(key);
        hash.add(value);
      }
    }
  }
  return hash.digest();
}
