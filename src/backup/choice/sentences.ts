/**
 * The messages about what a choice has passed over, or why there is no choice. Does no I/O.
 * Terms: src/backup/graph/DESIGN.md#terms
 */

import { utcText } from "../../lib/text/moment.ts";
import { printable } from "../../lib/text/printable.ts";
import { type ArchivedHistory, endOf } from "../archive/index.ts";
import { hasManifest, type StoredBackup } from "../catalog/catalog.ts";
import { newestFirst } from "../catalog/manifests.ts";
import type { BackupError } from "../errors.ts";
import {
  areContinuous,
  areOneFamily,
  type Child,
  endMsOf,
  flawOf,
  type Graph,
  isBackup,
  isElsewhere,
  type Line,
  lineOf,
  orderAgainstLog,
  type SelectedStates,
  type StoredState,
  selectedFamilyStates,
  sourcesOf,
  type Tip,
  targetsOf,
} from "../graph/index.ts";
import { parseArtifactKey } from "../object-keys.ts";
import type { Manifest } from "../types.ts";
import { type JobText, joined, option, say } from "../wording.ts";
import { choiceOfLog, type LogNotice } from "./log-end.ts";
import { choiceOfBackup, keysOf, SeveralClusters } from "./resolved.ts";

/** A Job's report has 4 KiB. */
const namedMax = 3;

export const listed = (all: readonly JobText[]): JobText =>
  joined(
    [...all.slice(0, namedMax), all.length > namedMax && `and ${all.length - namedMax} more`],
    "; ",
  );

/**
 * For a message: the flag that chooses this backup or history, with its cluster, revision and time.
 */
export const choiceOf = (state: StoredState): JobText =>
  isBackup(state) ? choiceOfBackup(state) : choiceOfLog(state);

/**
 * Like `choiceOf`, for the line's newest backup or history. Undefined if the line has nothing to
 * restore.
 */
export function choiceOfLine({ verified }: Graph, line: Line): JobText | undefined {
  const history = line.histories.findLast(({ stretches }) => stretches.length > 0);
  const backup = line.backups.findLast((it) => verified.has(it)) ?? line.backups.at(-1);
  const state = history && (backup?.revision ?? 0) <= endOf(history).revision ? history : backup;
  return state && choiceOf(state);
}

/** Where the line has stored from last, for a reader in `site`. Empty if nothing is recorded. */
export function whereIs(line: Line, site: string | undefined): string {
  const address = line.states.findLast(({ origin }) => origin?.address)?.origin?.address;
  const at = address === undefined ? "" : `, at ${printable(address)}`;
  if (line.site === undefined) return at;
  if (line.site === site) return `${at} in this Kubernetes`;
  const which = site === undefined ? "a" : "another";
  return `${at} in ${which} Kubernetes (site ${printable(line.site)})`;
}

/** A candidate of a refusal. The line must have something to restore. */
export const describeLine = (graph: Graph, line: Line, site: string | undefined): JobText =>
  say`${choiceOfLine(graph, line) ?? ""}${whereIs(line, site)}`;

export function severalHeads(
  graph: Graph,
  heads: readonly Tip[],
  site: string | undefined,
): BackupError {
  const isApart = (head: Tip): boolean =>
    !heads.some((it) => it !== head && areContinuous(it.line, head.line));
  const hasOwnLineage = (head: Tip): boolean =>
    !heads.some((it) => it !== head && areOneFamily(it.line, head.line));
  const choices = heads.map((head) => {
    const byLineage = hasOwnLineage(head)
      ? say`${option("lineage", head.line.newest.lineage)} or `
      : "";
    const isAlone = !heads.some((it) => it !== head && it.line === head.line);
    // A line with one head is offered by its log, if that has all of its last backup. A log may
    // still grow.
    const ofLine = isAlone ? choiceOfLine(graph, head.line) : undefined;
    return say`${byLineage}${ofLine ?? choiceOf(head.state)}${whereIs(head.line, site)}`;
  });
  const what = heads.every(isApart)
    ? "Backups of unrelated clusters have this name, as after an emptied disk or beside a running copy"
    : "Several clusters of this name were alive at the same time";
  return new SeveralClusters(
    what,
    choices,
    heads.map(({ line }) => line),
  );
}

/**
 * Names the head's parent, and the earlier lines that no line has replaced. It skips those that
 * `notices` name already.
 */
export function aboutEarlier(
  graph: Graph,
  { lines, lineage }: SelectedStates,
  { line: own, state }: Tip,
  notices: readonly LogNotice[],
): { readonly warnings: JobText[]; readonly remarks: JobText[] } {
  const named = notices.map(({ history }) => lineOf(graph, history));
  const earlier = lines.filter(
    (it) => it.since < own.since && !named.includes(it) && choiceOfLine(graph, it) !== undefined,
  );
  const warnings: JobText[] = [];
  const remarks: JobText[] = [];
  const replaced = sourcesOf(graph, own, "replaced").filter((it) => earlier.includes(it));
  const parent =
    sourcesOf(graph, own, "restored").find((it) => earlier.includes(it)) ?? replaced.at(-1);
  if (parent !== undefined) {
    const choice = choiceOfLine(graph, parent) ?? "";
    if (lineage !== undefined && !own.family.has(lineage)) {
      warnings.push(
        say`This is the data of the lineage ${own.newest.lineage}, which was restored in place of ${lineage}. For the data before that, choose: ${choice}.`,
      );
    } else if (replaced.includes(parent)) {
      remarks.push(say`This cluster has replaced its parent: ${choice}.`);
    } else if (isElsewhere(own, parent)) {
      remarks.push(say`This cluster was restored from one that ran elsewhere: ${choice}.`);
    } else {
      warnings.push(
        say`This cluster has probably replaced an earlier one. If your clients used that one, choose it: ${choice}.`,
      );
    }
  }
  const others = earlier
    .filter((it) => it !== parent && targetsOf(graph, it, "replaced").length === 0)
    .flatMap((it) => choiceOfLine(graph, it) ?? [])
    .reverse();
  if (others.length > 0) {
    const isEmpty = isBackup(state) && state.origin?.keys === 0;
    warnings.push(
      say`The cluster's data was replaced${isEmpty ? ", and this backup has no keys" : ""}. This name had other data before: ${listed(others)}.`,
    );
  }
  return { warnings, remarks };
}

/** Names the newer backups and logs, and why they were not taken. `comparedHistories` are the histories that were compared with the head. */
export function aboutNewer(
  graph: Graph,
  selection: SelectedStates,
  head: Tip,
  comparedHistories: readonly ArchivedHistory[],
): JobText[] {
  const { backups, histories } = graph.own.contents;
  const { state } = head;
  const endMs = endMsOf(state);
  const isNewer = (backup: StoredBackup): boolean => {
    if (!hasManifest(backup))
      return backup.kind !== "deleting" && (parseArtifactKey(backup.key)?.timeMs ?? 0) > endMs;
    if (isBackup(state)) return newestFirst(backup.manifest, state) < 0;
    return orderAgainstLog(backup.manifest, state, histories) === "Later";
  };
  const causeOf = (backup: StoredBackup): string =>
    hasManifest(backup)
      ? whyPassedOver(graph, selection, head, backup.manifest)
      : "are incomplete, or have no readable manifest";
  const sentences = [...Map.groupBy(backups.filter(isNewer).reverse(), causeOf)].map(
    ([cause, some]) =>
      say`Newer backups that ${cause}: ${some.length}. Passed over: ${listed(some.map(({ key }) => key))}.`,
  );
  const logs = histories
    .filter((it) => !comparedHistories.includes(it) && endMsOf(it) > endMs)
    .map((it) => say`${option("history", it.id)} ends at ${utcText(endMsOf(it))}`);
  if (logs.length > 0)
    sentences.push(say`Newer log of another cluster or schedule: ${listed(logs)}.`);
  return sentences;
}

const flawTexts = {
  Unverified: "are damaged or not verified",
  SafetyBackup: "hold data that a restore has replaced",
  LacksWrites: "were taken without a quorum, and lack writes",
} as const;

function whyPassedOver(
  graph: Graph,
  selection: SelectedStates,
  head: Tip,
  backup: Manifest,
): string {
  const familyStates = selectedFamilyStates(selection, head.line);
  if (!familyStates.includes(backup)) {
    const isScheduled = (selection.schedule ?? backup.schedule) === backup.schedule;
    return isScheduled ? "are of another cluster" : "have another schedule";
  }
  const flaw = flawOf(graph, backup, familyStates);
  if (flaw !== undefined) return flawTexts[flaw];
  if (!backup.possiblyStale) return "have no later write";
  return head.line.backups.includes(backup) ? "were taken without a quorum" : flawTexts.LacksWrites;
}

/** The revision and the times of a cluster of another name that was made from this one's data. */
export function describeChild({ revision, beginMs, endMs, lastBackup }: Child): string {
  const times = `${revision > 0 ? `revision ${revision}, ` : ""}${utcText(beginMs)} to ${utcText(endMs)}`;
  if (lastBackup === undefined) return `${times}, but no base yet, so it cannot be restored`;
  const keys = keysOf(lastBackup);
  return keys === "" ? times : `${times},${keys} in its last backup`;
}
