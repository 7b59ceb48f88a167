/**
 * After a copy without failures, checks that a restore from the second storage would use the
 * cluster's newest backup.
 *
 * The outlook is what a restore that is given only the storage and the cluster's name would take.
 *
 * Terms: src/backup/DESIGN.md#terms
 */

import { isSafetyBackup, newestFirst } from "../catalog/manifests.ts";
import { type Outlook, outlookOf, outlookOfBackup } from "../choice/outlook.ts";
import { backupWithKey, type Graph, type SelectedStates } from "../graph/index.ts";
import type { Job } from "../job.ts";
import { checkRestore } from "../look-up/outlook.ts";
import { storeOf } from "../look-up/target.ts";
import type { CopyOptions } from "../options.ts";
import { messageField, warningField } from "../report.ts";
import type { JobReport, Manifest } from "../types.ts";
import { joined, say } from "../wording.ts";
import { aboutGuessedDescendant } from "./copy-plan.ts";
import { aboutOtherSchedules, newerLeftOut } from "./left-out.ts";

interface CopyRun {
  /** Of the first storage. */
  readonly first: Graph;
  readonly selection: SelectedStates;
  /** The backups that may be copied. */
  readonly sources: readonly Manifest[];
  /** The keys that the second storage had before. */
  readonly alreadyCopied: ReadonlySet<string>;
}

/** The message is empty if there is nothing to report. */
export async function checkCopyOutlook(
  options: CopyOptions,
  run: CopyRun,
  to: Job,
): Promise<Omit<JobReport, "seconds">> {
  const { first, selection, sources, alreadyCopied } = run;
  const leftOut = newerLeftOut(first, selection, alreadyCopied);
  if (leftOut?.hasStopped)
    return { outcome: "Failed", reason: "InvalidConfig", ...messageField(leftOut.message) };
  const { verdict, warning, remark } = await outlookOfSecond(options, run, to);
  const warnings = [leftOut?.message, warning && say`This is about the second storage. ${warning}`];
  const remarks = [
    remark,
    aboutGuessedDescendant(options, first, sources),
    leftOut === undefined ? aboutOtherSchedules(first, sources) : undefined,
  ];
  return {
    outcome: "Succeeded",
    ...messageField(joined([...warnings, ...remarks])),
    ...warningField(warnings),
    outlook: leftOut === undefined ? verdict : "Other",
  };
}

function outlookOfSecond(
  options: CopyOptions,
  { sources, alreadyCopied }: CopyRun,
  to: Job,
): Promise<Outlook> {
  const wanted = sources.filter((it) => !isSafetyBackup(it)).sort(newestFirst);
  const newest = wanted.find((it) => !it.possiblyStale) ?? wanted[0];
  const copied = { key: newest?.key, isFirst: alreadyCopied.size === 0 };
  return checkRestore(storeOf(options, to), copied, to, (second) => {
    const written = { ...second, originals: sources };
    const backup = newest && backupWithKey(written.graph, newest.key);
    if (backup !== undefined) return outlookOfBackup(written, backup);
    const outlook = outlookOf(written, undefined);
    if (outlook.warning !== undefined) return outlook;
    const remark = "No backup could be copied, so no restore was checked.";
    return { verdict: "Unchecked", remark };
  });
}
