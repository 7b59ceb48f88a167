/** Chooses the state that a restore takes (../graph/DESIGN.md#heads). Does no I/O. */

import type { ArchivedHistory } from "../archive/index.ts";
import type { ArchiveTarget } from "../archive-types.ts";
import {
  abandonedBeside,
  flawOf,
  type Graph,
  headsOf,
  isBackup,
  type Narrowing,
  orderAgainstLog,
  type SelectedStates,
  type StoredState,
  select,
  selectedFamilyHistories,
  selectedFamilyStates,
  type Tip,
} from "../graph/index.ts";
import type { Manifest } from "../types.ts";
import type { JobText } from "../wording.ts";
import { assertNoCopy, type Reader } from "./copies.ts";
import { endOfLog, unreachedLogs } from "./log-end.ts";
import type { ArchivedState } from "./resolved.ts";
import { aboutRivals, assertAloneAt } from "./rivals.ts";
import { aboutEarlier, aboutNewer, severalHeads } from "./sentences.ts";
import { assertKnownFormat, isPoint, noStretch, resolvePoint, withHistory } from "./targets.ts";

/**
 * What a restore takes: `resolved` if it replays log, or else `backup`. Without either, nothing can
 * be restored.
 */
export interface ChosenState extends ArchivedState {
  /** Set if no log is newer than this backup. */
  readonly backup?: Manifest;
  /** Information for the report. Unlike `warnings`, it needs no action. */
  readonly remarks: readonly JobText[];
}

/** The history or the backup whose data the restore gives. */
export const stateOf = ({ resolved, backup }: ChosenState): StoredState | undefined =>
  resolved?.history ?? backup;

/**
 * Chooses what a restore takes. A named history is searched alone. A time or a revision is searched
 * in all selected histories, and no other cluster may be known to have run then. Without a target,
 * there must be exactly one head. Throws BackupError, with TargetUnavailable or AmbiguousSource.
 */
export function choose(
  graph: Graph,
  target: ArchiveTarget = {},
  narrowing: Narrowing & Reader = {},
): ChosenState {
  if (target.history === undefined) {
    const selection = select(graph, narrowing);
    return isPoint(target)
      ? stateAt(graph, selection, target)
      : newestState(graph, selection, narrowing);
  }
  if (!isPoint(target)) return endOfHistory(graph, target.history);
  const resolved = resolvePoint(graph.own.contents, target);
  return { resolved, comparedHistories: [resolved.history], warnings: [], remarks: [] };
}

function stateAt(
  graph: Graph,
  { lines, states }: SelectedStates,
  point: ArchiveTarget,
): ChosenState {
  const { contents } = graph.own;
  const histories = contents.histories.filter((it) => states.has(it));
  const resolved = resolvePoint({ ...contents, histories }, point);
  assertAloneAt(graph, resolved, lines);
  const warnings = aboutRivals(graph, resolved.history, lines);
  return { resolved, comparedHistories: histories, warnings, remarks: [] };
}

function endOfHistory({ own }: Graph, id: string): ChosenState {
  const contents = withHistory(own.contents, id);
  assertKnownFormat(contents);
  const comparedHistories = contents.histories;
  const history = comparedHistories.find(({ stretches }) => stretches.length > 0);
  if (history === undefined) {
    // It throws the more exact error if the log is broken. Its warnings are not needed.
    unreachedLogs(comparedHistories, comparedHistories);
    throw noStretch(contents);
  }
  const { resolved, notices } = endOfLog(history, comparedHistories);
  return { resolved, comparedHistories, warnings: notices.map(({ text }) => text), remarks: [] };
}

function newestState(graph: Graph, selection: SelectedStates, reader: Reader): ChosenState {
  const heads = headsOf(graph, selection);
  if (heads.length > 1) throw severalHeads(graph, heads, reader.site);
  assertKnownFormat(graph.own.contents);
  const [head] = heads;
  const comparedHistories =
    head === undefined
      ? graph.own.contents.histories.filter((it) => selection.states.has(it))
      : selectedFamilyHistories(graph, selection, head.line);
  if (head === undefined || (isBackup(head.state) && !graph.verified.has(head.state))) {
    const warnings = unreachedLogs(comparedHistories, comparedHistories).map(({ text }) => text);
    return { resolved: undefined, comparedHistories, warnings, remarks: [] };
  }
  const { line, state } = head;
  assertNoCopy(graph, selection, line, reader);
  const abandoned = abandonedBeside(graph, line).flatMap(({ histories }) => histories);
  const logs = comparedHistories.filter((it) => !abandoned.includes(it));
  const { resolved, notices } = isBackup(state)
    ? {
        resolved: undefined,
        notices: unreachedLogs(logsBeyond(graph, selection, head, logs), logs),
      }
    : endOfLog(state, logs);
  const earlier = aboutEarlier(graph, selection, head, notices);
  return {
    resolved,
    ...(isBackup(state) && { backup: state }),
    comparedHistories,
    warnings: [
      ...notices.map(({ text }) => text),
      ...earlier.warnings,
      ...aboutNewer(graph, selection, head, comparedHistories),
    ],
    remarks: earlier.remarks,
  };
}

/** The histories that may have writes which no usable backup has. */
function logsBeyond(
  graph: Graph,
  selection: SelectedStates,
  { line }: Tip,
  comparedHistories: readonly ArchivedHistory[],
): ArchivedHistory[] {
  const familyStates = selectedFamilyStates(selection, line);
  const backups = familyStates
    .filter(isBackup)
    .filter((it) => !it.possiblyStale && flawOf(graph, it, familyStates) === undefined);
  return comparedHistories.filter(
    (log) => !backups.some((it) => orderAgainstLog(it, log, comparedHistories) === "Later"),
  );
}
