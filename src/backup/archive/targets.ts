/** Turns a restore's target into a base and a part of a log. Does no I/O. */

import { assert } from "../../lib/assert.ts";
import { utcText } from "../../lib/moment.ts";
import { quoted } from "../../lib/quoted.ts";
import type { ArchivePoint, ArchiveTarget } from "../archive-types.ts";
import { hasManifest, visibleDamage } from "../catalog/catalog.ts";
import { familyOf, isSafetyBackup } from "../catalog/family.ts";
import { BackupError } from "../errors.ts";
import type { Manifest } from "../types.ts";
import {
  type ArchiveBase,
  type ArchiveContents,
  type ArchivedHistory,
  type ArchiveWindow,
  manifestsOf,
  ofFamily,
  windowsOf,
} from "./contents.ts";
import { newerFormat } from "./frames.ts";
import { contradiction } from "./read.ts";
import { newestRun, revisionsOf } from "./time-line.ts";

/** As `--schedule` and `--lineage`. */
export interface HistoryChoice {
  readonly schedule?: string | undefined;
  readonly lineage?: string | undefined;
}

export interface ResolvedTarget {
  readonly history: ArchivedHistory;
  readonly base: ArchiveBase;
  /** All bases that serve, best first: the verified ones, then the others, each newest first. */
  readonly bases: readonly ArchiveBase[];
  readonly point: ArchivePoint;
  /** The target is this entry or an earlier one. Give it to `readBatches`. */
  readonly throughIndex: number;
  /** Newer log exists that has never had a base. Tell the user. */
  readonly warning?: string;
  /** The newest state has a lower revision than the history before it. Tell the user. */
  readonly setback?: string;
}

const unavailable = (message: string): BackupError =>
  new BackupError("TargetUnavailable", `${message} Nothing was restored.`);

/** The most windows that a message lists. */
const namedMax = 6;

/**
 * Undefined only without a target, if the newest verified backup is the newest state: there is no window, or
 * that backup is newer than all log. Throws BackupError, with TargetUnavailable or AmbiguousSource.
 */
export function resolveTarget(
  all: ArchiveContents,
  target: ArchiveTarget = {},
  choice: HistoryChoice = {},
): ResolvedTarget | undefined {
  const { targetTime, targetRevision, targetIndex } = target;
  const { catalog, family } = narrowed(all, target.history, choice);
  const isNewest = (targetTime ?? targetRevision ?? targetIndex) === undefined;
  try {
    if (targetTime !== undefined) return atTime(catalog, targetTime);
    if (targetRevision !== undefined) return atRevision(catalog, targetRevision);
    if (targetIndex !== undefined) return atIndex(catalog, targetIndex);
  } catch (error) {
    // A history that cannot be read may have the target.
    assertReadable(catalog, 0);
    throw error;
  }
  assert(isNewest, "there is no other target");
  const backupMs = target.history === undefined ? newestBackupMs(catalog, family, choice) : 0;
  const found = newest(catalog, backupMs);
  if (found === undefined && target.history !== undefined) throw unavailable(noWindow(catalog));
  return found;
}

/** The histories that the choice means, as `newest` finds a backup. */
function narrowed(
  all: ArchiveContents,
  id: string | undefined,
  { schedule, lineage }: HistoryChoice,
): { readonly catalog: ArchiveContents; readonly family: ReadonlySet<string> } {
  if (id !== undefined) {
    const histories = all.histories.filter((it) => it.id === id);
    const newer = all.newer.filter(({ key }) => key.endsWith(`/${id}.json`));
    if (histories.length + newer.length > 0)
      return { catalog: { ...all, histories, newer }, family: new Set() };
    const others = described(windowsOf(all));
    throw unavailable(`The archive has no history ${quoted(id)}.${others && ` It has ${others}.`}`);
  }
  const manifests = manifestsOf(all);
  const wanted = manifests
    .filter((it) => (schedule ?? it.schedule) === it.schedule)
    .sort((a, b) => Date.parse(b.startTime) - Date.parse(a.startTime));
  const own = { lineage: lineage ?? wanted[0]?.lineage ?? "", schedule };
  const family = familyOf(own, manifests);
  const catalog = ofFamily(all, own);
  const other = all.histories.findLast(
    (it) =>
      it.windows.length > 0 && !family.has(it.lineage) && (schedule ?? it.schedule) === it.schedule,
  );
  const stranger =
    other ??
    (windowsOf(catalog).length > 0 ? wanted.find((it) => !family.has(it.lineage)) : undefined);
  if (lineage !== undefined || stranger === undefined) return { catalog, family };
  throw new BackupError(
    "AmbiguousSource",
    `The storage holds backups of unrelated clusters that had the same name, such as lineage ${own.lineage} and lineage ` +
      `${stranger.lineage}. Nothing was restored. Choose one by its lineage (--lineage), or name a backup by its key. ` +
      "`quoin backup list` shows them all.",
  );
}

/** Throws if a history that ends after `sinceMs` cannot be used. */
function assertReadable({ histories, newer }: ArchiveContents, sinceMs: number): void {
  for (const { key, format } of newer) throw newerFormat(key, format);
  for (const it of histories) {
    if (it.contradiction !== undefined && it.runs.some(({ endMs }) => endMs > sinceMs))
      throw contradiction(it.contradiction, it.id);
  }
}

const noWindow = ({ histories }: ArchiveContents): string =>
  histories.length === 0
    ? "No log is archived for this cluster, so only its backups can be restored."
    : "The archived log has no usable base, so only backups can be restored.";

function described(windows: readonly ArchiveWindow[]): string {
  return windows
    .slice(-namedMax)
    .map((it) => {
      const revisions = revisionsOf(it).join(" to ");
      return `history ${it.history} with revisions ${revisions} (${utcText(it.fromMs)} to ${utcText(it.toMs)})`;
    })
    .join(", ");
}

function resolved(
  { histories }: ArchiveContents,
  window: ArchiveWindow,
  serving: readonly ArchiveBase[],
  point: Omit<ArchivePoint, "history">,
  throughIndex: number,
): ResolvedTarget {
  const isVerified = (it: ArchiveBase): number => Number(it.manifest.verified !== undefined);
  const bases = serving.toReversed().sort((a, b) => isVerified(b) - isVerified(a));
  const [base, history] = [bases[0], histories.find(({ id }) => id === window.history)];
  assert(base !== undefined && history !== undefined, "a window has a history and a base");
  return { history, base, bases, point: { history: history.id, ...point }, throughIndex };
}

function atTime(catalog: ArchiveContents, targetTime: string): ResolvedTarget {
  const timeMs = Date.parse(targetTime);
  const windows = windowsOf(catalog);
  const window = windows.findLast(({ fromMs, toMs }) => fromMs <= timeMs && timeMs <= toMs);
  if (window !== undefined) {
    const { run, bases } = window;
    const through = run.segments.find(({ endMs }) => endMs >= timeMs)?.last ?? run.last;
    const serving = bases.filter((it) => it.timeMs <= timeMs);
    return resolved(
      catalog,
      window,
      serving,
      { targetTime, time: new Date(timeMs).toISOString() },
      through,
    );
  }
  if (windows.length === 0) throw unavailable(noWindow(catalog));
  const before = windows.findLast(({ toMs }) => toMs < timeMs)?.toMs;
  const after = windows
    .map(({ fromMs }) => fromMs)
    .sort((a, b) => a - b)
    .find((it) => it > timeMs);
  const nearest = [before, after].flatMap((it) => (it === undefined ? [] : utcText(it)));
  const where =
    before === undefined
      ? "before the archive's start"
      : after === undefined
        ? "after the archive's end"
        : "in a gap of the archive";
  const are =
    nearest.length === 1 ? "time that can be restored is" : "times that can be restored are";
  throw unavailable(`${targetTime} is ${where}. The nearest ${are} ${nearest.join(" and ")}.`);
}

function atRevision(catalog: ArchiveContents, targetRevision: number): ResolvedTarget {
  const windows = windowsOf(catalog);
  const having = windows.filter(
    (it) => revisionsOf(it)[0] <= targetRevision && targetRevision <= revisionsOf(it)[1],
  );
  const window = having.at(-1);
  if (window === undefined) {
    if (windows.length === 0) throw unavailable(noWindow(catalog));
    const ends = windows.flatMap(revisionsOf).sort((a, b) => a - b);
    const nearest = [
      ends.findLast((it) => it < targetRevision),
      ends.find((it) => it > targetRevision),
    ];
    throw unavailable(
      `Revision ${targetRevision} is not in the archive. The nearest that can be restored: ` +
        `${nearest.filter((it) => it !== undefined).join(" and ")}. The archive has ${described(windows)}.`,
    );
  }
  // A restore or a recovery ends every hold, so histories that share a base are one log.
  const isSameLog = (it: ArchiveWindow): boolean =>
    it.history === window.history ||
    it.bases.some(({ manifest }) => manifest.archive?.histories.includes(window.history));
  if (!having.every(isSameLog)) {
    throw new BackupError(
      "AmbiguousSource",
      `Revision ${targetRevision} is in several histories: ${described(having)}. Nothing was restored. ` +
        "Choose one with --history, or give a time.",
    );
  }
  const { run, bases } = window;
  // A base of the very revision may hold later entries that made none, such as a compaction.
  const earlier = bases.filter(({ manifest }) => manifest.revision < targetRevision);
  const serving = earlier.length > 0 ? earlier : bases.slice(0, 1);
  const through = run.segments.find(({ revision }) => revision >= targetRevision)?.last ?? run.last;
  return resolved(catalog, window, serving, { targetRevision }, through);
}

function atIndex(catalog: ArchiveContents, targetIndex: number): ResolvedTarget {
  const windows = windowsOf(catalog);
  if (catalog.histories.length > 1)
    throw new BackupError("InvalidConfig", "--target-index needs --history. Nothing was restored.");
  for (const window of windows) {
    const serving = window.bases.filter(({ index }) => index <= targetIndex);
    if (serving.length > 0 && targetIndex <= window.run.last)
      return resolved(catalog, window, serving, { targetIndex }, targetIndex);
  }
  if (windows.length === 0) throw unavailable(noWindow(catalog));
  const entries = windows
    .slice(-namedMax)
    .map(({ bases, run }) => `${bases[0]?.index} to ${run.last}`);
  throw unavailable(
    `Entry ${targetIndex} is not in the archive. The entries ${entries.join(" and ")} can be restored.`,
  );
}

/** When the newest backup began that `newest` would take and that no log leads on from. */
function newestBackupMs(
  catalog: ArchiveContents,
  family: ReadonlySet<string>,
  { schedule }: HistoryChoice,
): number {
  const bases = new Set(
    windowsOf(catalog).flatMap((it) => it.bases.map(({ manifest }) => manifest.key)),
  );
  const isWanted = (it: Manifest): boolean =>
    family.has(it.lineage) &&
    (schedule ?? it.schedule) === it.schedule &&
    !it.possiblyStale &&
    !isSafetyBackup(it);
  return catalog.backups
    .filter(hasManifest)
    .filter((it) => it.manifest.verified !== undefined && visibleDamage(it) === undefined)
    .filter(({ manifest }) => isWanted(manifest) && !bases.has(manifest.key))
    .reduce((most, { manifest }) => Math.max(most, Date.parse(manifest.startTime)), 0);
}

function newest(catalog: ArchiveContents, backupMs: number): ResolvedTarget | undefined {
  const window = windowsOf(catalog).at(-1);
  const reachedMs = Math.max(window?.toMs ?? 0, backupMs);
  assertReadable(catalog, reachedMs);
  const beyond = newestRun(catalog.histories);
  let warning: string | undefined;
  if (beyond !== undefined && beyond.endMs > reachedMs) {
    const { id, bases, hasDamagedBase, runs } = beyond.history;
    const isBroken =
      hasDamagedBase || runs.length > 1 || bases.some(({ index }) => index < (runs[0]?.after ?? 0));
    const what = `History ${id} has log up to ${utcText(beyond.endMs)}`;
    if (isBroken) {
      const works =
        window !== undefined && window.toMs >= backupMs
          ? `The last time that can be restored is ${utcText(window.toMs)}. Give it as the target time to accept that loss.`
          : "To accept that loss, name a backup by its key.";
      throw unavailable(
        `${what}, but a segment or a base before it is missing or damaged. ${works} ` +
          "If the storage keeps deleted objects, you can undelete them instead.",
      );
    }
    warning = `${what}, but no base. The writes after ${utcText(reachedMs)} cannot be restored.`;
  }
  if (window === undefined || backupMs > window.toMs) return undefined;
  const { run, bases, toMs } = window;
  const point = { targetIndex: run.last, time: new Date(toMs).toISOString() };
  const setback = setbackOf(window, windowsOf(catalog).at(-2));
  return {
    ...resolved(catalog, window, bases, point, run.last),
    ...(warning && { warning }),
    ...(setback && { setback }),
  };
}

/** A cluster that was made again without its data is the newest state, but seldom the wanted one. */
function setbackOf(newer: ArchiveWindow, older: ArchiveWindow | undefined): string | undefined {
  if (older === undefined) return undefined;
  const [[, now], [, before]] = [revisionsOf(newer), revisionsOf(older)];
  if (now >= before) return undefined;
  return (
    `The cluster's data was replaced: it had revision ${before}, and now has ${now}. ` +
    `To get the earlier data, restore to the time ${new Date(older.toMs).toISOString()}.`
  );
}
