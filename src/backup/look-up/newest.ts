/**
 * `quoin backup newest`: finds the state that a restore without a key takes.
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import type { ResolvedTarget } from "../choice/resolved.ts";
import { withFamily } from "../graph/index.ts";
import { type Job, uriOf } from "../job.ts";
import type { NewestOptions } from "../options.ts";
import { messageField, warningField } from "../report.ts";
import type { JobReport, Manifest } from "../types.ts";
import { joined } from "../wording.ts";
import { chosenBackup, nothingStored } from "./newest-backup.ts";
import { findTarget } from "./target.ts";

export async function runNewest(choice: Omit<NewestOptions, "kind">, job: Job): Promise<JobReport> {
  const { destination, steps } = job;
  const target = await steps.run("find", () => findTarget(choice, choice.target, job));
  const { graph, resolved, warnings, remarks } = target;
  const report = (sentences: readonly string[], more: Partial<JobReport>): JobReport => ({
    outcome: "Succeeded",
    ...messageField(joined([...sentences, ...warnings, ...remarks])),
    ...more,
    ...warningField(warnings),
    seconds: steps.seconds(),
  });
  if (resolved !== undefined) {
    const manifest = withFamily(graph, resolved.base.manifest);
    // The lookup needs no private key. But if it has some, one of them must open the base.
    if (job.keys.hasPrivateKeys) job.keys.assertOpens(manifest);
    const uri = uriOf(destination, manifest.key);
    return report(aboutPoint(resolved, manifest, job), { manifest, uri, point: resolved.point });
  }
  const manifest = await chosenBackup(choice, job, target);
  if (manifest === undefined) return report([nothingStored(choice, job)], { empty: true });
  job.keys.assertOpens(manifest);
  const uri = uriOf(destination, manifest.key);
  return report([`The newest verified backup is ${uri}, of revision ${manifest.revision}.`], {
    manifest,
    uri,
  });
}

export function aboutPoint({ point }: ResolvedTarget, manifest: Manifest, job: Job): string[] {
  const uri = uriOf(job.destination, manifest.key);
  const { targetRevision, targetIndex } = point;
  const counted = targetRevision ? `revision ${targetRevision}` : `entry ${targetIndex}`;
  const state = point.time === undefined ? counted : `the state of ${point.time}`;
  return [
    `History ${point.history} has ${state}. Its base is ${uri}, of revision ${manifest.revision}.`,
    job.keys.decryptionOf(manifest) === "None" ? "Restoring it needs a private key." : "",
  ];
}
