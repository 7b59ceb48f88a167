/**
 * Predicts what a plain restore would now do, so that a writer can warn long before a restore is
 * needed. Does no I/O.
 *
 * The writer is the `save`, `copy` or archiver that has just stored.
 *
 * Terms: src/backup/graph/DESIGN.md#terms
 */

import { shellWord } from "../../lib/text/printable.ts";
import { type ArchivedHistory, dueMsOf } from "../archive/index.ts";
import { BackupError } from "../errors.ts";
import {
  aliasesOf,
  brokenInvariant,
  isBackup,
  isHistory,
  lineOf,
  nameOf,
  restoresOf,
  revisionOf,
  type StoredState,
} from "../graph/index.ts";
import type { JobReport, Manifest } from "../types.ts";
import { type JobText, joined, option, say, spansOf, variant, Wording } from "../wording.ts";
import { aboutDeleting, type StorageAfterWrite } from "./advice.ts";
import { choose, stateOf } from "./choose.ts";
import { aboutOtherLines, type OtherLines } from "./other-lines.ts";
import { aboutOtherNames } from "./other-names.ts";
import { SeveralClusters } from "./resolved.ts";
import { choiceOf } from "./sentences.ts";

/** The prediction. `verdict` becomes the report's `outlook`. */
export interface Outlook extends OtherLines {
  readonly verdict: NonNullable<JobReport["outlook"]>;
}

const problem = (warning: JobText): Outlook => ({ verdict: "Other", warning });

/** `newest` is the writer's newest state. Without it, only a refusal to choose is a problem. */
export function outlookOf(written: StorageAfterWrite, newest: StoredState | undefined): Outlook {
  const { graph } = written;
  const broken = brokenInvariant(graph);
  if (broken !== undefined) return problem(broken);
  let chosen: StoredState | undefined;
  try {
    chosen = plainRestore(written);
  } catch (error) {
    if (error instanceof SeveralClusters) return problem(aboutRefusal(written, error, newest));
    if (!(error instanceof BackupError)) throw error;
    const result = say`A restore would now fail with this message: "${new Wording(spansOf(error.text))}"`;
    if (newest !== undefined) return aboutUnverified(written, newest, result) ?? problem(result);
  }
  if (newest === undefined) return { verdict: "Newest" };
  if (chosen === undefined || !hasAllOf(written, chosen, newest))
    return aboutOlder(written, chosen, newest);
  return aboutAliases(written, newest) ?? { verdict: "Newest" };
}

/**
 * Even a restore that takes this backup may surprise its user, as after an emptied disk. So Newest
 * can have a warning too.
 */
export function outlookOfBackup(written: StorageAfterWrite, backup: Manifest): Outlook {
  const outlook = outlookOf(written, backup);
  if (outlook.verdict !== "Newest") return outlook;
  return { verdict: "Newest", ...aboutOtherLines(written, backup) };
}

/** What a restore with only the storage and the name takes. Throws its BackupError. */
function plainRestore({ graph, nowMs, site }: StorageAfterWrite): StoredState | undefined {
  const chosen = choose(graph, {}, { site });
  const state = stateOf(chosen);
  // While the log still grows, other names are skipped. A restore would wait for the next segment,
  // and that would show that the cluster has no successor.
  if (state === undefined || !isGrowing(state, nowMs)) aboutOtherNames(graph, chosen, nowMs);
  return state;
}

const isGrowing = (state: StoredState, nowMs: number): state is ArchivedHistory =>
  isHistory(state) && dueMsOf(state) > nowMs;

/** Whether a restore of `chosen` would have every write of `newest`. */
function hasAllOf(
  { graph, nowMs }: StorageAfterWrite,
  chosen: StoredState,
  newest: StoredState,
): boolean {
  // The log of a running archiver is about to reach the backup.
  if (isBackup(newest) && isGrowing(chosen, nowMs) && newest.archive?.histories.includes(chosen.id))
    return true;
  if (isBackup(newest) && isHistory(chosen) && isBaseOf(chosen, newest)) return true;
  return (
    lineOf(graph, chosen) === lineOf(graph, newest) && revisionOf(chosen) >= revisionOf(newest)
  );
}

const isBaseOf = ({ stretches }: ArchivedHistory, { key }: Manifest): boolean =>
  stretches.at(-1)?.bases.some(({ manifest }) => manifest.key === key) === true;

function aboutRefusal(
  written: StorageAfterWrite,
  { candidates, lines, end }: SeveralClusters,
  newest: StoredState | undefined,
): JobText {
  const own = newest && lineOf(written.graph, newest);
  const other = lines.findLast((it) => own !== undefined && it !== own && it.backups.length > 0);
  return joined([
    say`A restore would now refuse to choose. ${candidates}`,
    end ?? "If this cluster started empty by mistake, restore the earlier data.",
    "Otherwise give each cluster a name or a prefix of its own.",
    other && aboutDeleting(written, other, other.backups),
  ]);
}

function aboutOlder(
  written: StorageAfterWrite,
  chosen: StoredState | undefined,
  newest: StoredState,
): Outlook {
  const { graph } = written;
  const result =
    chosen === undefined
      ? "A restore would now refuse, because it finds no verified backup."
      : say`A restore would now leave out this cluster's newest state, and take another: ${choiceOf(chosen)}.`;
  const unverified = aboutUnverified(written, newest, result);
  if (unverified !== undefined) return unverified;
  if (isBackup(newest) && newest.possiblyStale)
    return problem(say`${result} Take another backup when the cluster has a quorum.`);
  const other = chosen && lineOf(graph, chosen);
  const own = lineOf(graph, newest);
  const isOwnOrDescendant = other === own || restoresOf(graph, own).some((it) => it === other);
  if (other === undefined || isOwnOrDescendant || other.backups.length === 0)
    return problem(result);
  return problem(say`${result} ${aboutDeleting(written, other, other.backups)}`);
}

/**
 * Undefined unless `newest` is an unverified backup. `result` says what a restore does now. The
 * prediction is repeated as if the backup were verified. A verification is advised only if that
 * gives no warning, because an unverified backup can hide a second head.
 */
function aboutUnverified(
  written: StorageAfterWrite,
  newest: StoredState,
  result: JobText,
): Outlook | undefined {
  const { graph, uri } = written;
  if (!isBackup(newest) || graph.verified.has(newest)) return undefined;
  const verified = new Set([...graph.verified, newest]);
  const { warning } = outlookOf({ ...written, graph: { ...graph, verified } }, newest);
  if (warning !== undefined)
    return problem(
      say`The newest backup is not verified. If it were, there would be this warning: ${warning}`,
    );
  const command = `quoin backup verify ${shellWord(uri)} --key=${newest.key}`;
  const advice = say`The newest backup is not verified. Run \`${command}\`, or ${variant("save with --verify=Checksum", "set spec.verify to Checksum")}.`;
  return { verdict: "Unverified", warning: say`${result} ${advice}` };
}

/**
 * Warns if the cluster's log is archived under another name, because a restore of this name would
 * lack that log.
 */
function aboutAliases(
  { graph, nowMs }: StorageAfterWrite,
  newest: StoredState,
): Outlook | undefined {
  const own = lineOf(graph, newest);
  const retainedHistories = isBackup(newest) ? (newest.archive?.histories ?? []) : [];
  const other = aliasesOf(graph, own).find(({ histories }) =>
    histories.some((it) => retainedHistories.includes(it.id) && isGrowing(it, nowMs)),
  );
  if (other === undefined) return undefined;
  return problem(
    say`This cluster's log is archived under ${option("cluster", nameOf(other))}, so a restore of ${nameOf(own)} leaves it out.${variant(" Give save and archive the same --cluster.")}`,
  );
}
