/**
 * Runs an archiver that was given no lineage.
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import { isDeepStrictEqual } from "node:util";
import { withMember } from "../cluster/snapshot.ts";
import { BackupError } from "../errors.ts";
import { type Identified, identify } from "../identity/find.ts";
import { contentsBefore } from "../identity/listing.ts";
import { backOff } from "../interruption.ts";
import type { Job } from "../job.ts";
import { storeOf } from "../look-up/target.ts";
import type { ArchiveOptions } from "../options.ts";
import type { JobReport } from "../types.ts";
import { Clocks } from "./times.ts";

const retryMs = 5000;

/** Starts the archiver again whenever another cluster has come to its endpoints. */
export async function archiveWithDefaultLineage(
  options: ArchiveOptions,
  job: Job,
  archive: (options: ArchiveOptions, job: Job, clocks: Clocks) => Promise<JobReport>,
): Promise<JobReport> {
  // The clocks outlast each restart. New ones would accept a time that has just jumped, and
  // distrust the jump back.
  const clocks = new Clocks();
  for (;;) {
    const own = await awaitLineage(options, job);
    job.logger.info("found the cluster's lineage", own);
    const replaced = new AbortController();
    const signal = AbortSignal.any([job.signal, replaced.signal]);
    const beforeHistory = async (): Promise<void> => {
      // The ancestors are compared too, because the lineage alone can stay the same in two cases. A
      // restore in place keeps the lineage, but its parent may be a new ancestor. An emptied
      // cluster gets the lineage of one that has stored nothing yet, and must not inherit that
      // one's ancestors.
      const { lineage, ancestors = [] } = await findLineage(options, { ...job, signal });
      const hasSameAncestors = isDeepStrictEqual(new Set(ancestors), new Set(own.ancestors));
      if (lineage === own.lineage && hasSameAncestors) return;
      replaced.abort();
      throw new Error("Another cluster answers at the endpoints. The archiver starts anew for it.");
    };
    const report = await archive({ ...options, ...own, beforeHistory }, { ...job, signal }, clocks);
    if (job.signal.aborted || !replaced.signal.aborted) return report;
  }
}

async function findLineage(options: ArchiveOptions, job: Job): Promise<Identified["labels"]> {
  const contents = await contentsBefore(options, job);
  const asked = { ...job, store: storeOf(options, job) };
  return (
    await withMember(options, job, (client, member) =>
      identify(options, contents, { ...asked, client, member }),
    )
  ).labels;
}

async function awaitLineage(options: ArchiveOptions, job: Job): Promise<Identified["labels"]> {
  for (;;) {
    try {
      return await findLineage(options, job);
    } catch (error) {
      const isPermanent =
        !(error instanceof BackupError) || ["Interrupted", "InvalidConfig"].includes(error.code);
      if (isPermanent) throw error;
      job.logger.warn("cannot begin to archive; trying again", { problem: error.message });
      await backOff(retryMs, job.signal);
    }
  }
}
