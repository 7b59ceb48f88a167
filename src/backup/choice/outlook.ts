/** Tells a writer what a plain restore would now do, so that bad news does not wait for the disaster. Does no I/O. */

import { shellWord } from "../../lib/text/printable.ts";
import { type ArchivedHistory, dueMsOf } from "../archive/index.ts";
import { BackupError } from "../errors.ts";
import {
  brokenInvariant,
  type Edge,
  type Graph,
  isBackup,
  isGuessed,
  isHistory,
  type Line,
  lineOf,
  nameOf,
  namesakesOf,
  parentElsewhere,
  restoresOf,
  revisionOf,
  type StoredState,
  sourcesOf,
  unprunedBy,
} from "../graph/index.ts";
import type { JobReport, Manifest } from "../types.ts";
import { choose, stateOf } from "./choose.ts";
import { aboutOtherNames } from "./other-names.ts";
import { SeveralClusters } from "./resolved.ts";
import { choiceOf, choiceOfLine } from "./sentences.ts";

export interface Outlook {
  readonly verdict: NonNullable<JobReport["outlook"]>;
  readonly warning?: string;
  /** No cause for concern. */
  readonly remark?: string;
}

/** The storage as the writer has left it. */
export interface Written {
  readonly graph: Graph;
  /** For the commands in the advice. */
  readonly uri: string;
  readonly nowMs: number;
  /** Set by `copy`: the first storage, and the backups that it may copy from there, oldest first. */
  readonly source?: { readonly uri: string; readonly backups: readonly Manifest[] };
}

const problem = (warning: string): Outlook => ({ verdict: "Other", warning });

/** `newest` is the writer's newest state. Without it, only a refusal to choose is a problem. */
export function outlookOf(written: Written, newest: StoredState | undefined): Outlook {
  const { graph } = written;
  const broken = brokenInvariant(graph);
  if (broken !== undefined) return problem(broken);
  let chosen: StoredState | undefined;
  try {
    chosen = plainRestore(written);
  } catch (error) {
    if (error instanceof SeveralClusters) return problem(aboutRefusal(written, error, newest));
    if (!(error instanceof BackupError)) throw error;
    const result = `A restore would now fail with this message: "${error.message}"`;
    if (newest !== undefined) return aboutUnverified(written, newest, result) ?? problem(result);
  }
  if (newest === undefined) return { verdict: "Newest" };
  if (chosen === undefined || !hasAllOf(written, chosen, newest))
    return aboutOlder(written, chosen, newest);
  return aboutNamesakes(written, newest) ?? { verdict: "Newest" };
}

/** What a restore with only the storage and the name takes. Throws its BackupError. */
function plainRestore({ graph, nowMs }: Written): StoredState | undefined {
  const chosen = choose(graph);
  const state = stateOf(chosen);
  // A restore would wait for the next segment, which shows that this cluster has no successor.
  if (state === undefined || !isGrowing(state, nowMs)) aboutOtherNames(graph, chosen, nowMs);
  return state;
}

const isGrowing = (state: StoredState, nowMs: number): state is ArchivedHistory =>
  isHistory(state) && dueMsOf(state) > nowMs;

function hasAllOf({ graph, nowMs }: Written, chosen: StoredState, newest: StoredState): boolean {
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
  written: Written,
  { candidates, lines }: SeveralClusters,
  newest: StoredState | undefined,
): string {
  const own = newest && lineOf(written.graph, newest);
  const other = lines.findLast((it) => own !== undefined && it !== own && it.backups.length > 0);
  return (
    `A restore would now refuse to choose. ${candidates} ` +
    "Give each cluster a name or a prefix of its own, and delete the backups that you do not need." +
    (other === undefined ? "" : ` ${howToDelete(written, other, other.backups)}`)
  );
}

function aboutOlder(
  written: Written,
  chosen: StoredState | undefined,
  newest: StoredState,
): Outlook {
  const { graph } = written;
  const result =
    chosen === undefined
      ? "A restore would now refuse, because it finds no verified backup."
      : `A restore would now leave out this cluster's newest state, and take another: ${choiceOf(chosen)}.`;
  const unverified = aboutUnverified(written, newest, result);
  if (unverified !== undefined) return unverified;
  if (isBackup(newest) && newest.possiblyStale)
    return problem(`${result} Take another backup when the cluster has a quorum.`);
  const other = chosen && lineOf(graph, chosen);
  const own = lineOf(graph, newest);
  const isOwnOrHeir = other === own || restoresOf(graph, own).some((it) => it === other);
  if (other === undefined || isOwnOrHeir || other.backups.length === 0) return problem(result);
  return problem(
    `${result} If that cluster is gone, delete its backups. ${howToDelete(written, other, other.backups)}`,
  );
}

/** `result` says what a restore does now. A missing verification may hide a rival, so it is advised only if it helps. */
function aboutUnverified(
  written: Written,
  newest: StoredState,
  result: string,
): Outlook | undefined {
  const { graph, uri } = written;
  if (!isBackup(newest) || graph.verified.has(newest)) return undefined;
  const verified = new Set([...graph.verified, newest]);
  const { warning } = outlookOf({ ...written, graph: { ...graph, verified } }, newest);
  if (warning !== undefined)
    return problem(
      `The newest backup is not verified. If it were, there would be this warning: ${warning}`,
    );
  const command = `quoin backup verify ${shellWord(uri)} --key=${newest.key}`;
  const advice = `The newest backup is not verified. Run \`${command}\`, or save with --verify=Checksum.`;
  return { verdict: "Unverified", warning: `${result} ${advice}` };
}

/** The cluster also stores under another name, and a restore of this one will lack what it stores there. */
function aboutNamesakes({ graph, nowMs }: Written, newest: StoredState): Outlook | undefined {
  const own = lineOf(graph, newest);
  const held = isBackup(newest) ? (newest.archive?.histories ?? []) : [];
  const other = namesakesOf(graph, own).find(({ histories }) =>
    histories.some((it) => held.includes(it.id) && isGrowing(it, nowMs)),
  );
  if (other === undefined) return undefined;
  return problem(
    `This cluster's log is archived under --cluster=${nameOf(other)}, so a restore of ${nameOf(own)} leaves it out. ` +
      "Give save and archive the same --cluster.",
  );
}

/** Says what else the name holds, beside the line of a backup that a restore takes. */
export function aboutOtherLines(written: Written, backup: Manifest): Partial<Outlook> {
  const { graph } = written;
  const own = lineOf(graph, backup);
  const { remark } = aboutOtherName(graph, own);
  if (graph.lines.length === 1 && remark !== undefined) return { remark };
  const { remark: kept } = aboutUnpruned(written, backup);
  if (kept === undefined) return {};
  const hasEdge = (kind: Edge["kind"]): boolean => sourcesOf(graph, own, kind).length > 0;
  const hasReplaced = own.record?.replaces !== undefined || hasEdge("replaced");
  if (graph.lines.length === 1 || hasReplaced) return { remark: kept };
  if (isGuessed(graph, own)) return { remark: `${afterGuess} ${kept}` };
  if (own.record?.parent !== undefined || hasEdge("restored"))
    return { remark: `${besideParent} ${kept}` };
  return {
    warning:
      "This cluster lacks the data that was saved before, as after an emptied disk or a folder that was put back. " +
      "A restore now takes this cluster's data. If that is a mistake, bring the earlier data back, and delete this cluster's backups. " +
      kept,
  };
}

/** Names the last line with backups that this backup's cluster will never prune. */
function aboutUnpruned(written: Written, backup: Manifest): Pick<Outlook, "remark"> {
  const { graph } = written;
  const unpruned = unprunedBy(graph, backup);
  const line = graph.lines.findLast(({ backups }) => backups.some((it) => unpruned.has(it)));
  if (line === undefined) return {};
  const backups = line.backups.filter((it) => unpruned.has(it));
  const newest =
    line === lineOf(graph, backup)
      ? choiceOf(backups.at(-1) as Manifest)
      : choiceOfLine(graph, line);
  return {
    remark: `Retention leaves the other backups of this name until you delete them: ${newest}. ${howToDelete(written, line, backups)}`,
  };
}

const besideParent =
  "This cluster is a restored copy, and a restore now takes its data. If its parent still serves, give the copy a name of its own, and delete its backups under this one.";
const afterGuess =
  "This cluster was probably restored from the earlier one of this name, so a restore now takes its data. If the two are unrelated, give this one a name of its own, and delete its backups under this one.";

/** Said with a line's first backup, when a forgotten `--cluster` is still easy to correct. */
function aboutOtherName(graph: Graph, own: Line): Pick<Outlook, "remark"> {
  if (own.backups.length > 1) return {};
  const [namesake] = namesakesOf(graph, own);
  if (namesake !== undefined)
    return { remark: `This cluster also has backups here under --cluster=${nameOf(namesake)}.` };
  const parent = parentElsewhere(graph, own);
  if (parent === undefined) return {};
  return {
    remark: `This cluster was restored from ${nameOf(parent)}. A restore of that name refuses to choose until it stores again.`,
  };
}

/** The command names the oldest of `backups`, so that a user who runs it without thought loses least. */
function howToDelete({ uri, source }: Written, line: Line, backups: readonly Manifest[]): string {
  const oldest = backups[0] as Manifest;
  const label = oldest.origin?.line ? `the ID ${line.id}` : `the lineage ${oldest.lineage}`;
  const which = backups.length === 1 ? "the only one" : `the oldest of ${backups.length}`;
  // The writer may be the drill or the emptied cluster, so only the user knows whose backups can go.
  const advice = `Only if you no longer need the backups with ${label}: ${deleteCommand(uri, oldest)} deletes ${which} for good.${aboutFlags(uri)}`;
  const original = source?.backups.find((it) => labelOf(it) === labelOf(oldest));
  if (source === undefined || original === undefined) return advice;
  return `${advice} They are copied again unless you also delete them in the first storage: ${deleteCommand(source.uri, original)}.${aboutFlags(source.uri)}`;
}

const labelOf = ({ origin, lineage }: Manifest): string => origin?.line?.id ?? lineage;

const deleteCommand = (uri: string, { key, lineage }: Manifest): string =>
  `\`quoin backup delete ${shellWord(uri)} --key=${key} --lineage=${shellWord(lineage)}\``;

const aboutFlags = (uri: string): string =>
  uri.startsWith("file:") ? "" : " Add the flags of that storage.";
