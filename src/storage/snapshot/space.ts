// Detects whether an error was caused by a full disk.

import { isDiskFull } from "../../lib/caught.ts";
import type { Disk } from "../../ports/index.ts";
import { SnapshotError } from "./types.ts";

/** Not every error of the engine names its cause, so this also tries to write a file in `dir`. */
export async function isOutOfSpace(error: unknown, disk: Disk, dir: string): Promise<boolean> {
  if (isDiskFull(error)) return true;
  if (error instanceof SnapshotError || !(await disk.exists(dir))) return false;
  try {
    const file = await disk.open(`${dir}/space`, { create: true });
    try {
      await file.write(
        Array.from({ length: 8 }, () => Buffer.alloc(1024 * 1024)),
        0,
      );
      await file.sync();
    } finally {
      await file.close();
    }
  } catch (found) {
    return isDiskFull(found);
  }
  return false;
}
