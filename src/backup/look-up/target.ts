/** Finds the base and the point for a target. It needs no private key, but checks more with one. */

import { utcText } from "../../lib/text/moment.ts";
import {
  type ArchiveContents,
  type ArchivedHistory,
  type ArchiveStore,
  areOneLine,
  byEnd,
  checkFit,
  dueMsOf,
  endOf,
  type HandoverNote,
  keysOf,
  lastTakeovers,
  manifestsOf,
  type ResolvedTarget,
  readArchive,
  takerOf,
  withStretches,
} from "../archive/index.ts";
import type { ArchiveTarget } from "../archive-types.ts";
import { withFamily } from "../catalog/family.ts";
import { type ChosenState, choose } from "../choice/choose.ts";
import { BackupError, isOf } from "../errors.ts";
import type { Job } from "../job.ts";
import { baseName, clusterPrefix } from "../object-keys.ts";
import type { BackupChoice } from "../options.ts";
import type { Manifest } from "../types.ts";
import { findOtherSide, naming, wasReopened } from "./handed-over.ts";
import { childrenOf, findRelatives, type Relatives } from "./relatives.ts";
import { awaitSegment, growsAgain, waitFor } from "./waiting.ts";

/** A listing is read again after a longer wait. */
const staleMs = 1000;

export interface FoundTarget extends ChosenState {
  readonly store: ArchiveStore;
  readonly catalog: ArchiveContents;
  /** Set if the look-up has needed them. */
  readonly relatives?: Relatives;
}

/** `source` is a choice, or the key of one of the cluster's backups. */
export function storeOf(source: string | BackupChoice, { destination, keys }: Job): ArchiveStore {
  const prefix =
    typeof source === "string"
      ? source.slice(0, -baseName(source).length)
      : clusterPrefix(source.cluster.namespace, source.cluster.name);
  return { destination, keys, prefix };
}

/** The base's manifest for a report, with all related lineages as its ancestors. */
export const reported = (base: Manifest, catalog: ArchiveContents): Manifest =>
  withFamily(base, manifestsOf(catalog));

/** Waits for segments that may bring the target, or may change the choice. Rejects with BackupError. */
export async function findTarget(
  source: string | BackupChoice,
  target: ArchiveTarget | undefined,
  job: Job,
): Promise<FoundTarget> {
  const store = storeOf(source, job);
  const choice = typeof source === "string" ? undefined : source;
  const resolve = (catalog: ArchiveContents): FoundTarget => ({
    ...{ store, catalog },
    ...despiteRejections(catalog, target, choice),
  });
  const reread = async (): Promise<FoundTarget> => resolve(await readArchive(store));
  const catalog = await readArchive(store);
  let found: FoundTarget;
  try {
    found = resolve(catalog);
  } catch (error) {
    const history = catalog.histories.findLast(
      (it) => (target?.history ?? it.id) === it.id && dueMsOf(it) > job.nowMs(),
    );
    const wait = history && target && waitFor(target, history, job.nowMs());
    if (!isOf(error, ["TargetUnavailable"])) throw error;
    const side = await findOtherSide(store, catalog, target);
    if (!wait || history.segments.some(wait.isReached) || side?.hasEnded(history))
      throw naming(side, error);
    await job.steps.run("wait-for-log", () => awaitSegment(store, history, wait, job));
    found = await reread().catch((again: unknown) => Promise.reject(naming(side, again)));
  }
  // An idle cluster shows only with its next segment that it lives on beside the chosen one.
  const chosen = found.resolved?.history;
  const byMs = target?.targetTime ? Date.parse(target.targetTime) : Number.POSITIVE_INFINITY;
  const passedOver = found.among.filter(
    (it) =>
      it.stretches.some(({ fromMs }) => fromMs <= byMs) && !(chosen && areOneLine(it, chosen)),
  );
  const listedAt = performance.now();
  const hasGrown =
    target?.targetRevision === undefined && (await growsAgain(store, passedOver, job));
  // During a wait, the chosen history may have grown, been replaced or expired.
  if (hasGrown || performance.now() - listedAt > staleMs) found = await reread();
  if (target === undefined && choice !== undefined)
    found = await withoutSuccessor(found, reread, job, choice.sides);
  if (found.resolved !== undefined && wasReopened(found.resolved.history)) {
    const side = await findOtherSide(store, found.catalog, target);
    if (side?.hasTarget) found = { ...found, warnings: [...found.warnings, side.text] };
  }
  return { ...found, resolved: found.resolved && (await fitting(store, found.resolved)) };
}

/** The log before the damage in a rejected segment may have the target, and reading it shows that. */
function despiteRejections(
  catalog: ArchiveContents,
  target: ArchiveTarget | undefined,
  choice: BackupChoice | undefined,
): ChosenState {
  try {
    return choose(catalog, target, choice);
  } catch (error) {
    const isPoint =
      (target?.targetTime ?? target?.targetRevision ?? target?.targetIndex) !== undefined;
    if (!isOf(error, ["TargetUnavailable"]) || !isPoint) throw error;
    const histories = catalog.histories.map((it) => {
      const segments = [...it.segments, ...it.rejected].sort(byEnd);
      return withStretches({ ...it, segments, rejected: [] });
    });
    try {
      return choose({ ...catalog, histories }, target, choice);
    } catch {
      throw error;
    }
  }
}

/** Throws AmbiguousSource if a cluster of another name has taken over. */
async function withoutSuccessor(
  first: FoundTarget,
  reread: () => Promise<FoundTarget>,
  job: Job,
  sides: readonly string[] = [],
): Promise<FoundTarget> {
  const { store } = first;
  const newestIn = (it: FoundTarget) => it.resolved?.history ?? it.backup;
  let [found, newest] = [first, newestIn(first)];
  if (newest === undefined) return found;
  const relatives = await findRelatives(store, found.catalog);
  const others = relatives.found.filter(({ prefix }) => !sides.includes(prefix.slice(0, -1)));
  const children = () =>
    newest ? childrenOf({ ...store, contents: found.catalog }, newest, others) : [];
  const isTakenOver = children().some(({ isSuccessor }) => isSuccessor);
  if (isTakenOver && "id" in newest && (await growsAgain(store, [newest], job))) {
    found = await reread();
    newest = newestIn(found);
  }
  const name = store.prefix.slice(0, -1);
  const takeover =
    newest && sides.length === 0 ? await takeoverAt(store, newest, found.catalog) : undefined;
  const successors = children()
    .filter(({ isSuccessor, cluster }) => isSuccessor || cluster === takeover?.standby)
    .map((it) => `--cluster=${it.cluster} has its writes (${it.text})`);
  if (takeover !== undefined && successors.length === 0)
    successors.push(`it has handed over to ${takerOf(takeover)}, which has no backup here`);
  if (newest !== undefined && successors.length > 0) {
    const own =
      "id" in newest
        ? `--history=${newest.id} has the state before (revision ${endOf(newest).revision}, ${utcText(endOf(newest).endMs)})`
        : `--key=${newest.key} has the state before (revision ${newest.revision}, ${newest.startTime})${keysOf(newest)}`;
    throw new BackupError(
      "AmbiguousSource",
      `${takeover ? "A standby" : "A cluster of another name"} has taken over from the newest restorable state of ${name}` +
        (takeover ? ". " : ", or is a copy of it. ") +
        `Nothing was restored. Choose the one that your clients used: ${[...successors, own].join("; ")}.` +
        found.warnings.map((it) => ` ${it}`).join(""),
    );
  }
  const outliving = children()
    .filter(({ hasOutlived }) => hasOutlived && !isRunning(found, job))
    .map(
      (it) =>
        `${it.cluster} was made from ${name} while that went on, and has later data (${it.text}). To restore that, set --cluster=${it.cluster}.`,
    );
  const warnings = [
    ...found.warnings,
    ...outliving,
    ...(relatives.warning ? [relatives.warning] : []),
  ];
  return { ...found, relatives, warnings };
}

/** The takeover at which this state has ended. It shows a successor that has stored nothing yet. */
async function takeoverAt(
  store: ArchiveStore,
  newest: ArchivedHistory | Manifest,
  { histories }: ArchiveContents,
): Promise<HandoverNote | undefined> {
  const [line, revision] =
    "id" in newest
      ? [
          histories.filter((it) => areOneLine(it, newest)).map(({ id }) => id),
          endOf(newest).revision,
        ]
      : [newest.archive?.histories ?? [], newest.revision];
  if (line.length === 0) return undefined;
  const takeovers = await lastTakeovers(store);
  return takeovers.find((it) => line.includes(it.history ?? "") && revision <= (it.revision ?? 0));
}

const isRunning = ({ resolved }: FoundTarget, job: Job): boolean =>
  resolved !== undefined && dueMsOf(resolved.history) > job.nowMs();

/** Leaves out the first bases that are unfit, or for another key. Rejects if none is left. */
async function fitting(store: ArchiveStore, resolved: ResolvedTarget): Promise<ResolvedTarget> {
  const { history, bases, point } = resolved;
  let problem: unknown;
  for (const [at, base] of bases.entries()) {
    try {
      if (store.keys.hasPrivateKeys) store.keys.assertOpens(base.manifest);
      await checkFit(store, history, base, point.targetTime);
      return { ...resolved, base, bases: bases.slice(at) };
    } catch (error) {
      if (!isOf(error, ["InvalidSnapshot", "TargetUnavailable", "KeyMissing"])) throw error;
      problem ??= error;
    }
  }
  throw problem;
}
