/**
 * `quoin backup restore --dry-run`: makes the restore's choices and checks, and writes nothing.
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import { existsSync } from "node:fs";
import { dirname } from "node:path";
import { type Job, uriOf } from "../job.ts";
import { aboutPoint } from "../look-up/newest.ts";
import { findTarget } from "../look-up/target.ts";
import type { RestoreJobOptions } from "../options.ts";
import { warningField } from "../report.ts";
import type { JobReport } from "../types.ts";
import { joined } from "../wording.ts";
import { assertSpace, restoreBytes } from "./fetch.ts";
import { earlierRestore, type RestoreMachine } from "./member.ts";
import { assertChecksum, findSource } from "./source.ts";

const existingFolder = (path: string): string =>
  existsSync(path) ? path : existingFolder(dirname(path));

/** Rejects with the BackupError of the restore. Damage that only a download shows is not found. */
export async function dryRun(
  options: RestoreJobOptions,
  job: Job,
  machine: RestoreMachine,
): Promise<JobReport> {
  const earlier = await earlierRestore(options, job, machine);
  if (earlier !== undefined) return earlier;
  const isPlain = typeof options.source === "string" && options.target === undefined;
  const found = isPlain
    ? undefined
    : await job.steps.run("find", () => findTarget(options.source, options.target, job));
  const { resolved, warnings = [], remarks = [] } = found ?? {};
  const base = resolved?.base.manifest;
  if (base !== undefined) {
    if (typeof options.source !== "string") assertChecksum(options, base, job);
    job.keys.assertOpens(base);
  }
  const { object, manifest, snapshotBytes } = base
    ? { object: base, manifest: base, snapshotBytes: base.snapshotBytes }
    : await findSource(options, job, found);
  const uri = uriOf(job.destination, object.key);
  await assertSpace(
    existingFolder(options.dataDir),
    restoreBytes(snapshotBytes),
    `Restoring ${uri}`,
  );
  const details = manifest ? `, of revision ${manifest.revision} and ${manifest.startTime}` : "";
  const bump =
    options.revisionBump > 0 ? `, and add at least ${options.revisionBump} to the revision` : "";
  const sentences = [
    ...(resolved && base ? aboutPoint(resolved, base, job) : [`The backup is ${uri}${details}.`]),
    `A restore would create member ${options.name} (${options.peerUrls.join(",")}) in ${options.dataDir}${bump}.`,
    "Nothing was changed.",
    ...warnings,
    ...remarks,
  ];
  return {
    outcome: "Succeeded",
    message: String(joined(sentences)),
    ...warningField(warnings),
    ...(manifest && { manifest }),
    uri,
    ...(resolved && { point: resolved.point }),
    seconds: job.steps.seconds(),
  };
}
