/** What `save` and `copy` do to the storage that they write to, beside storing backups. */

import { messageOf } from "../../lib/caught.ts";
import { isOf } from "../errors.ts";
import type { Job } from "../job.ts";
import { clusterPrefix } from "../object-keys.ts";
import type { KeepingOptions } from "../options.ts";
import type { Lock } from "../types.ts";
import type { PruneScope } from "./classify.ts";
import type { OwnLineHint } from "./own.ts";
import { prune } from "./prune.ts";

const prefixOf = ({ cluster }: KeepingOptions): string =>
  clusterPrefix(cluster.namespace, cluster.name);

export function scopeOf(options: KeepingOptions, schedule: string | undefined): PruneScope {
  return {
    prefix: prefixOf(options),
    lineage: options.lineage,
    ancestors: options.ancestors ?? [],
    schedule,
    site: options.site,
    windowMs: options.windowMs,
    lockMs: options.lock?.periodMs,
  };
}

/** The lock of an object that is begun now. */
export function lockFrom({ lock }: KeepingOptions, nowMs: number): Lock | undefined {
  if (lock === undefined) return undefined;
  const until = new Date(Math.ceil((nowMs + lock.periodMs) / 1000) * 1000).toISOString();
  return { mode: lock.mode, until: until.replace(".000Z", "Z") };
}

/** Removes dead runs' uploads. They only waste space, so a failure is logged and ignored. */
export async function sweep(
  options: KeepingOptions,
  { destination, logger, steps }: Job,
): Promise<void> {
  if (options.deletesNothing) return;
  try {
    const swept = await steps.run("sweep", () =>
      destination.sweep(prefixOf(options), options.sweepAfterMs),
    );
    if (swept > 0) logger.info("removed unfinished uploads of earlier runs", { count: swept });
  } catch (error) {
    if (isOf(error, ["Interrupted"])) throw error;
    logger.warn("cannot look for unfinished uploads of earlier runs", {
      problem: messageOf(error),
    });
  }
}

/** Returns whether it deleted anything, and adds what it did to the job's report. */
export async function retention(
  options: KeepingOptions,
  job: Job,
  lineHint: OwnLineHint = {},
): Promise<boolean> {
  if (options.deletesNothing) return false;
  const { schedule, retention: rules = {}, windowMs } = options;
  if (windowMs === undefined && (schedule === undefined || options.retention === undefined))
    return false;
  const scope = { ...scopeOf(options, schedule), ...lineHint };
  const report = await job.steps.run("prune", () =>
    prune(job.destination, scope, rules, job.nowMs()),
  );
  const { deleted, kept, cleared = 0, problem } = report;
  const before = job.pruned?.deleted ?? 0;
  job.pruned = { deleted: before + deleted, kept, ...(problem === undefined ? {} : { problem }) };
  return deleted + cleared > 0;
}
