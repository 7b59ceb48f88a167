// Finds out whether RocksDB can write its tables with direct I/O (src/storage/backend/DESIGN.md#rocksdb).

import { constants } from "node:fs";
import { open, rm } from "node:fs/promises";
import { join } from "node:path";

const pageBytes = 4096;

/**
 * Some file systems refuse the flag, and others only the write. A failed flush would end the member,
 * so this tries both. `dir` must exist. Never rejects.
 */
export async function takesDirectWrites(dir: string): Promise<boolean> {
  const path = join(dir, "quoin-direct.tmp");
  // Direct I/O needs aligned memory, and V8 maps a resizable buffer in whole pages.
  const page = new Uint8Array(new ArrayBuffer(pageBytes, { maxByteLength: pageBytes }));
  const { O_WRONLY, O_CREAT, O_DIRECT } = constants;
  try {
    await using file = await open(path, O_WRONLY | O_CREAT | O_DIRECT, 0o600);
    await file.write(page);
    return true;
  } catch {
    return false;
  } finally {
    await rm(path, { force: true }).catch(() => undefined);
  }
}
