/**
 * `quoin backup reopen --only-void`: ends the handover of a source whose members are lost
 * (src/backup/archive/DESIGN.md#handovers).
 *
 * Once the outcome Voided is stored, no standby that reads this storage can take over.
 */

import { claimHandover, coldError, takerOf } from "../archive/index.ts";
import { BackupError } from "../errors.ts";
import { type Job, uriOf } from "../job.ts";
import { readNameRecords } from "../look-up/relatives.ts";
import { clusterPrefix } from "../object-keys.ts";
import type { ReopenOptions } from "../options.ts";
import { resultOrStorageError } from "../storage/patience.ts";
import type { JobReport } from "../types.ts";

type VoidingJob = Pick<Job, "destination" | "signal" | "steps">;

/**
 * The report says whether the handover is void, or was taken first. The command may be killed, and
 * run again.
 */
export async function voidHandover(options: ReopenOptions, job: VoidingJob): Promise<JobReport> {
  const report = await resultOrStorageError(attempt(options, job), job.signal);
  if (report instanceof BackupError) throw report;
  return report;
}

async function attempt(
  { id, cluster, clusterId }: ReopenOptions,
  { destination, steps }: VoidingJob,
): Promise<JobReport> {
  const prefix = clusterPrefix(cluster.namespace, cluster.name);
  const uri = uriOf(destination, prefix);
  // Check that this is the cluster's archive. An outcome under a mistyped prefix would not stop the
  // standby.
  const { records, cold } = await readNameRecords({ destination, prefix });
  const hasLog = records.some((it) => "id" in it && it.clusterID === clusterId?.toString(16));
  if (!hasLog && cold[0] !== undefined)
    throw coldError(cold[0].key, `the handover ${id} was not voided`, [prefix]);
  if (!hasLog)
    throw new BackupError(
      "ArtifactMissing",
      `${uri} has no log of this cluster, so the handover ${id} was not voided there.`,
    );
  const outcome = await claimHandover({ destination, prefix }, id, "outcome", { says: "Voided" });
  const { says, revision = 0 } = outcome;
  if (says !== "Taken" && says !== "Voided")
    throw new BackupError(
      "InvalidSnapshot",
      `The outcome of the handover ${id} in ${uri} is damaged.`,
    );
  return {
    outcome: "Succeeded",
    message: `The handover ${id} ${says === "Taken" ? `was taken by ${takerOf(outcome)}` : "is void"}.`,
    handover: { id, outcome: says, revision },
    seconds: steps.seconds(),
  };
}
