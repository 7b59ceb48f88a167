/** Decides which bases and which log a schedule's archive keeps. Does no I/O. */

import {
  type ArchiveBase,
  type ArchiveContents,
  type ArchiveWindow,
  windowsOf,
} from "./contents.ts";
import { isLocked } from "./merge.ts";
import { historyKey } from "./names.ts";
import { newestRun } from "./time-line.ts";

export interface ExpiryRules {
  readonly nowMs: number;
  /** Every time within it stays restorable. Without it, a log that has ended stays as long as a base does. */
  readonly windowMs?: number | undefined;
  /** The period for which new segments are locked. */
  readonly lockMs?: number | undefined;
  /** The keys of the backups that only this schedule deletes. It cannot rely on the others. */
  readonly own: ReadonlySet<string>;
}

/** Log without a base stays this long, because a base may be on its way. */
const graceMs = 86_400_000;
/** The window is cut into this many periods, and each keeps a base. So the log outlasts the window by about one. */
const periods = 7;
/** Extra bases were taken to keep replays short, so more of them stay. */
const periodsOfExtras = 56;

const isVerified = ({ manifest }: ArchiveBase): boolean => manifest.verified !== undefined;
const isExtra = ({ manifest }: ArchiveBase): boolean => manifest.archive?.extra === true;

/** Whether an archiver may still be at work. */
const isGrowing = ({ histories }: ArchiveContents, nowMs: number): boolean =>
  (newestRun(histories)?.endMs ?? 0) > nowMs - graceMs;

/** Periods are fixed and keep their oldest base, so a base that is needed later is never dropped earlier. */
const firstOfEach = (bases: readonly ArchiveBase[], periodMs: number): ArchiveBase[] =>
  [...Map.groupBy(bases, (it) => Math.floor(it.timeMs / periodMs)).values()].flatMap((some) =>
    some.filter((it) => it === some[0] || it === some.find(isVerified)),
  );

/** The windows that reach into the wanted time. The newest one always stays, like the newest backup. */
function wantedWindows(
  catalog: ArchiveContents,
  { nowMs, windowMs }: ExpiryRules,
): ArchiveWindow[] {
  const all = windowsOf(catalog);
  return all.filter(
    (it) => windowMs === undefined || it.toMs >= nowMs - windowMs || it === all.at(-1),
  );
}

/** The bases that the start of the wanted time needs, oldest first. Empty if no own base is that old. */
function anchorsOf({ bases }: ArchiveWindow, { nowMs, windowMs, own }: ExpiryRules): ArchiveBase[] {
  if (windowMs === undefined) return [];
  const older = bases.filter((it) => own.has(it.manifest.key) && it.timeMs <= nowMs - windowMs);
  const newest = older.at(-1);
  if (newest === undefined) return [];
  // The limit lets the log expire after verification has been turned off.
  const verified = older.findLast((it) => isVerified(it) && it.timeMs >= newest.timeMs - windowMs);
  return verified === undefined ? [newest] : [verified, newest];
}

/** The keys of the backups that must stay, whatever the rules for backups say. */
export function neededBases(catalog: ArchiveContents, rules: ExpiryRules): Set<string> {
  const { nowMs, windowMs, own } = rules;
  if (windowMs === undefined && !isGrowing(catalog, nowMs)) return new Set();
  const needed = wantedWindows(catalog, rules).flatMap((window) => {
    const ours = window.bases.filter(({ manifest }) => own.has(manifest.key));
    // The next proof starts from the newest base.
    const newest = ours.slice(-1);
    // Only the archiver knows the window. It expires the log, and then these bases are free.
    if (windowMs === undefined)
      return [firstOfEach(ours, graceMs), ours.filter(isExtra), newest].flat();
    const within = ours.filter(({ timeMs }) => timeMs > nowMs - windowMs);
    return [
      anchorsOf(window, rules),
      firstOfEach(within, windowMs / periods),
      firstOfEach(within.filter(isExtra), windowMs / periodsOfExtras),
      newest,
    ].flat();
  });
  return new Set(needed.map(({ manifest }) => manifest.key));
}

/**
 * The objects to delete, for each history in the order of deletion: the oldest segment first, the record last.
 * So an interrupted run leaves no hole.
 */
export function expiredKeys(
  catalog: ArchiveContents,
  prefix: string,
  rules: ExpiryRules,
): string[][] {
  const { nowMs, windowMs = graceMs } = rules;
  const wanted = wantedWindows(catalog, rules);
  const newest = newestRun(catalog.histories);
  const longAgoMs = nowMs - Math.max(windowMs, graceMs);
  // A history whose segments contradict each other is left for a person to look at.
  const sound = catalog.histories.filter(({ contradiction }) => contradiction === undefined);
  return sound.map(({ id, runs, segments, proofs, beginTime }) => {
    const expired = runs.flatMap((run) => {
      const window = wanted.find((it) => it.run === run);
      const beforeMs =
        window === undefined && run.endMs === newest?.endMs ? longAgoMs : nowMs - windowMs;
      const first = window && (anchorsOf(window, rules)[0] ?? window.bases[0]);
      const candidates = window === undefined ? run.segments : run.segments.slice(0, -1);
      const stays = candidates.findIndex(
        (it) => it.endMs >= beforeMs || it.last > (first?.index ?? run.last) || isLocked(it, rules),
      );
      return stays < 0 ? candidates : candidates.slice(0, stays);
    });
    const isOver =
      expired.length === segments.length &&
      (segments.length > 0 || Date.parse(beginTime) < longAgoMs);
    const fromMs = wanted.find(({ history }) => history === id)?.fromMs ?? nowMs - windowMs;
    const isOutdated = (it: (typeof proofs)[number]): boolean =>
      it.toMs < fromMs &&
      it !== proofs.at(-1) &&
      it.timeMs + (rules.lockMs ?? 0) < nowMs - windowMs;
    const outdated = isOver ? proofs : proofs.filter(isOutdated);
    return [
      ...[...expired, ...outdated].map(({ key }) => key),
      ...(isOver ? [historyKey(prefix, id)] : []),
    ];
  });
}
