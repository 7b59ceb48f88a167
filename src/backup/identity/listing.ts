/**
 * Reads what a name holds, before a writer adds to it.
 * Terms: src/backup/graph/DESIGN.md#terms
 */

import { type ArchiveContents, noContents, readArchive } from "../archive/index.ts";
import { BackupError, isRefusedListing } from "../errors.ts";
import type { Job } from "../job.ts";
import { storeOf } from "../look-up/target.ts";
import { type KeepingOptions, unknownLineage } from "../options.ts";

/**
 * Undefined if the storage cannot be listed. The backup is still taken then, if `--lineage` gives
 * it a lineage.
 */
export async function contentsBefore(
  options: KeepingOptions,
  job: Job,
): Promise<ArchiveContents | undefined> {
  try {
    return await readArchive(storeOf(options, job));
  } catch (error) {
    if (!(error instanceof BackupError) || error.code === "Interrupted") throw error;
    const { code, message: problem } = error;
    // A volume has no folder until the first write.
    if (code === "BucketMissing") return noContents;
    if (options.lineage === unknownLineage) {
      const advice =
        "If only the right to list the storage is missing, set --lineage to a name for this cluster.";
      throw isRefusedListing(error) ? new BackupError(code, `${problem} ${advice}`) : error;
    }
    job.logger.warn("cannot list the earlier backups; only its time will order this one", {
      problem,
    });
    return undefined;
  }
}
