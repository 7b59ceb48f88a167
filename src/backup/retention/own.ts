/**
 * Decides whose backups a run of retention may delete (../graph/DESIGN.md#retention). Does no I/O.
 */

import type { ArchivedHistory } from "../archive/index.ts";
import type { StoredBackup } from "../catalog/catalog.ts";
import { sequenceOf } from "../catalog/manifests.ts";
import {
  type Graph,
  hasOnlyLog,
  type Line,
  lastMsOf,
  type StoredState,
  withReplaced,
} from "../graph/index.ts";
import { presentMsOf } from "./age.ts";
import { type OwnRun, sparedStates } from "./spared.ts";

/**
 * Identifies the line of the cluster for which retention runs: by the line's ID, by the archiver's
 * history, or by the new backup. Without any of these, the run takes the line of its lineage that
 * has stored last.
 */
export interface OwnLineHint {
  readonly line?: string | undefined;
  readonly history?: string | undefined;
  /**
   * The key of the backup that this run has stored. That backup is always kept, even if clocks
   * disagree.
   */
  readonly newBackupKey?: string | undefined;
}

type Run = OwnLineHint & OwnRun & { readonly lineage: string };

const dayMs = 86_400_000;
/**
 * A run writes the key claim KEY.storing.json while it stores a backup. One that is older than this
 * belongs to a dead run.
 */
export const claimMs = 7 * dayMs;

const hasLineHint = ({ line, history, newBackupKey }: OwnLineHint): boolean =>
  (line ?? history ?? newBackupKey) !== undefined;

function lineOfRun({ lines }: Graph, run: Run): Line | undefined {
  const isOwn = ({ id, histories, backups, lineages }: Line): boolean =>
    id === run.line ||
    histories.some((it) => it.id === run.history) ||
    backups.some(({ key }) => key === run.newBackupKey) ||
    (!hasLineHint(run) && lineages.includes(run.lineage));
  return lines.filter(isOwn).sort((a, b) => sequenceOf(b.newest) - sequenceOf(a.newest))[0];
}

/**
 * The objects that this run may delete if the rules drop them: those of its own line and of the
 * lines that it has replaced, without those that must be spared.
 */
export function ownStates(graph: Graph, run: Run, nowMs: number): ReadonlySet<StoredState> {
  const own = lineOfRun(graph, run);
  // For a line without an ID or a record, the labels alone decide, as they did before IDs. The
  // caller checks those.
  const goesByLabels = own === undefined ? !hasLineHint(run) : own.isInferred;
  if (goesByLabels) return new Set(graph.lines.flatMap((it) => (it.isInferred ? it.states : [])));
  if (own === undefined) return new Set();
  const states = new Set(withReplaced(graph, [own]).flatMap((it) => it.states));
  return states.difference(sparedStates(graph, own, run, nowMs));
}

/**
 * The histories that this run must not expire. Log without a base restores nothing, so it may expire
 * whoever has written it, unless it is spared. A damaged base counts, because the user may still
 * repair it.
 */
export function foreignLogs(graph: Graph, run: Run, nowMs: number): ArchivedHistory[] {
  const own = lineOfRun(graph, run);
  const states = ownStates(graph, run, nowMs);
  const replaced = own ? withReplaced(graph, [own]).flatMap(({ histories }) => histories) : [];
  return graph.own.contents.histories.filter(
    (it) => !states.has(it) && (it.bases.length > 0 || it.hasDamagedBase || replaced.includes(it)),
  );
}

/**
 * The logs of other clusters that have no backup left. Such a log restores nothing, and its schedule
 * may have no run left to expire it.
 *
 * The log must have ended a day ago. A cluster that is alive stores a segment every few minutes,
 * even if it is idle, and its archiver takes a new base. The run's own cluster, with those that it
 * has replaced, must be a day old too. Otherwise nothing shows whether its clock has jumped.
 */
export function abandonedLogs(graph: Graph, run: Run, nowMs: number): ArchivedHistory[] {
  const own = lineOfRun(graph, run);
  if (own === undefined) return [];
  const lines = withReplaced(graph, [own]);
  const presentMs = presentMsOf(lines, run.schedule, nowMs, dayMs);
  const isDayAgo = (ms: number): boolean => ms + dayMs < presentMs;
  const mayBeBase = (backup: StoredBackup): boolean =>
    backup.kind === "unknown" ||
    (backup.kind === "storing" && presentMs - backup.sinceMs <= claimMs);
  if (graph.own.contents.backups.some(mayBeBase) || !lines.some(({ since }) => isDayAgo(since)))
    return [];
  // A clock that is behind dates a new log in the past, but cannot lower its sequence.
  const hasEnded = (line: Line): boolean =>
    isDayAgo(Math.max(lastMsOf(line), sequenceOf(line.newest)));
  const spared = sparedStates(graph, own, run, nowMs);
  return graph.lines
    .filter((it) => it !== own && hasOnlyLog(it) && hasEnded(it))
    .flatMap(({ histories }) => histories.filter((it) => !spared.has(it)));
}
