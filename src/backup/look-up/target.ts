/**
 * Finds the base and the point for a target. It needs no private key, but checks more with one.
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import {
  type ArchivePlace,
  type ArchiveStore,
  byEnd,
  checkBase,
  dueMsOf,
  type HandoverNote,
  lastTakeovers,
  readArchive,
  withStretches,
} from "../archive/index.ts";
import type { ArchiveTarget } from "../archive-types.ts";
import { type ChosenState, choose, stateOf } from "../choice/choose.ts";
import type { Reader } from "../choice/copies.ts";
import { aboutOtherNames } from "../choice/other-names.ts";
import type { ResolvedTarget } from "../choice/resolved.ts";
import { aboutChildrenAt } from "../choice/rivals.ts";
import { isPoint } from "../choice/targets.ts";
import { isOf } from "../errors.ts";
import {
  childrenOf,
  type Graph,
  graphOf,
  isHistory,
  isSameLog,
  type Narrowing,
  nameOf,
  wasArchived,
} from "../graph/index.ts";
import type { Job } from "../job.ts";
import { baseName, clusterPrefix } from "../object-keys.ts";
import type { BackupChoice } from "../options.ts";
import { findOtherSide, wasReopened, withOtherSide } from "./handed-over.ts";
import { findRelatives, type Relatives } from "./relatives.ts";
import { awaitSegment, waitFor, waitForGrowth } from "./waiting.ts";

/** A listing is read again after a longer wait. */
const staleMs = 1000;

export interface FoundTarget extends ChosenState {
  readonly store: ArchiveStore;
  readonly graph: Graph;
  /**
   * The other names that a restore or a promotion links to this one. Set if the lookup has read
   * them, so that the caller need not.
   */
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

/** The graph of one name. */
export const readGraph = async (place: ArchivePlace): Promise<Graph> =>
  graphOf({ prefix: place.prefix, contents: await readArchive(place) });

/**
 * Resolves a target against the storage. Rejects with BackupError.
 *
 * One listing is not enough, because the archive lags behind its clusters. So the lookup waits for
 * the next segment, for a bounded time, in three cases:
 *
 * 1. The target is beyond the end of the log, and the next segment may bring it.
 * 2. The choice has passed over a history whose cluster may only be idle. Say A is idle, and stores
 *    a segment every five minutes. A drill B is restored from A, and archives under the same name.
 *    Until A's next segment, B seems to have superseded A, and a restore would take the drill. The
 *    lookup waits for that segment, and then refuses to choose.
 * 3. A cluster of another name seems to have taken over, but its source may only be idle.
 */
export async function findTarget(
  source: string | BackupChoice,
  target: ArchiveTarget | undefined,
  job: Job,
): Promise<FoundTarget> {
  const store = storeOf(source, job);
  const choice = typeof source === "string" ? undefined : source;
  // The epochs of a pair decide which of its clusters may serve.
  const asked = { ...choice, site: job.site, acceptsCopy: choice?.sides !== undefined };
  const resolve = (graph: Graph): FoundTarget => ({
    store,
    ...chooseTryingDamagedSegments(graph, target, asked),
  });
  const reread = async (): Promise<FoundTarget> => resolve(await readGraph(store));
  const graph = await readGraph(store);
  let found: FoundTarget;
  try {
    found = resolve(graph);
  } catch (error) {
    const history = graph.own.contents.histories.findLast(
      (it) => (target?.history ?? it.id) === it.id && dueMsOf(it) > job.nowMs(),
    );
    const wait = history && target && waitFor(target, history, job.nowMs());
    if (!isOf(error, ["TargetUnavailable"])) throw error;
    // A history that has ended at a handover gets no more segments, so there is no wait for it.
    const otherSide = await findOtherSide(store, graph, target);
    if (!wait || history.segments.some(wait.isReached) || otherSide?.hasEnded(history))
      throw withOtherSide(otherSide, error);
    await job.steps.run("wait-for-log", () => awaitSegment(store, history, wait, job));
    found = await reread().catch((again: unknown) =>
      Promise.reject(withOtherSide(otherSide, again)),
    );
  }
  // Only its next segment shows that an idle cluster is still alive beside the chosen one.
  const chosen = found.resolved?.history;
  const byMs = target?.targetTime ? Date.parse(target.targetTime) : Number.POSITIVE_INFINITY;
  const passedOver = found.comparedHistories.filter(
    (it) => it.stretches.some(({ fromMs }) => fromMs <= byMs) && !(chosen && isSameLog(it, chosen)),
  );
  const listedAt = performance.now();
  const hasGrown =
    target?.targetRevision === undefined && (await waitForGrowth(store, passedOver, job));
  // During a wait, the chosen history may have grown, been replaced or expired.
  if (hasGrown || performance.now() - listedAt > staleMs) found = await reread();
  if (target === undefined && choice !== undefined)
    found = await withoutSuccessor(found, reread, job, choice.sides);
  else if (isPoint(target) && target?.history === undefined) found = await withChildren(found, job);
  // The cluster closed for a handover to a standby, and later served again. Its log covers the
  // closed time too, but that standby (the other side) may have served the clients then.
  if (found.resolved !== undefined && wasReopened(found.resolved.history)) {
    const otherSide = await findOtherSide(store, found.graph, target);
    if (otherSide?.hasTarget) found = { ...found, warnings: [...found.warnings, otherSide.text] };
  }
  return { ...found, resolved: found.resolved && (await withUsableBase(store, found.resolved)) };
}

/**
 * Chooses, and if the target is not found, tries again with the segments that are known to be
 * damaged. Such a segment may be intact up to the target, which only reading it can show.
 */
function chooseTryingDamagedSegments(
  graph: Graph,
  target: ArchiveTarget | undefined,
  choice: Narrowing & Reader,
): ChosenState & Pick<FoundTarget, "graph"> {
  const chooseIn = (it: Graph) => ({ graph: it, ...choose(it, target, choice) });
  try {
    return chooseIn(graph);
  } catch (error) {
    if (!isOf(error, ["TargetUnavailable"]) || !isPoint(target)) throw error;
    const { prefix, contents } = graph.own;
    const histories = contents.histories.map((history) => {
      const segments = [...history.segments, ...history.damagedSegments].sort(byEnd);
      return withStretches({ ...history, segments, damagedSegments: [] });
    });
    try {
      return chooseIn(graphOf({ prefix, contents: { ...contents, histories } }));
    } catch {
      throw error;
    }
  }
}

/**
 * Throws AmbiguousSource if a cluster of another name has taken over. `sides` are the names of two
 * clusters that alternate as primary and standby, and a takeover between those does not count.
 */
async function withoutSuccessor(
  first: FoundTarget,
  reread: () => Promise<FoundTarget>,
  job: Job,
  sides: readonly string[] = [],
): Promise<FoundTarget> {
  const { store } = first;
  const newest = stateOf(first);
  if (newest === undefined) return first;
  const relatives = await findRelatives(store, first.graph.own.contents);
  const others = relatives.found.filter((it) => !sides.includes(nameOf(it)));
  const seemsTakenOver = childrenOf(graphOf(first.graph.own, others), newest).some(
    ({ isSuccessor }) => isSuccessor,
  );
  // Only its next segment shows that an idle source is still alive.
  const hasGrown =
    seemsTakenOver && isHistory(newest) && (await waitForGrowth(store, [newest], job));
  const found = hasGrown ? await reread() : first;
  const takeovers = sides.length === 0 ? await readTakeovers(store, found.graph) : [];
  const warnings = [
    ...found.warnings,
    ...aboutOtherNames(graphOf({ ...found.graph.own, takeovers }, others), found, job.nowMs()),
    ...(relatives.warning ? [relatives.warning] : []),
  ];
  return { ...found, relatives, warnings };
}

/** Adds a warning if the clients may have moved to a cluster of another name before the point. */
async function withChildren(found: FoundTarget, job: Job): Promise<FoundTarget> {
  const { store, graph, resolved } = found;
  // As for the newest state, a copy does not count while its source runs.
  if (resolved === undefined || dueMsOf(resolved.history) > job.nowMs()) return found;
  const relatives = await findRelatives(store, graph.own.contents);
  const warnings = [
    ...found.warnings,
    ...aboutChildrenAt(graphOf(graph.own, relatives.found), resolved),
    ...(relatives.warning ? [relatives.warning] : []),
  ];
  return { ...found, relatives, warnings };
}

/** Only an archived cluster can hand over, so others cost no request. */
export const readTakeovers = async (place: ArchivePlace, graph: Graph): Promise<HandoverNote[]> =>
  wasArchived(graph) ? await lastTakeovers(place) : [];

/**
 * Skips the first bases that do not belong to the log, or are encrypted for another key. Rejects if
 * none is left.
 */
async function withUsableBase(
  store: ArchiveStore,
  resolved: ResolvedTarget,
): Promise<ResolvedTarget> {
  const { history, bases, point } = resolved;
  let problem: unknown;
  for (const [at, base] of bases.entries()) {
    try {
      if (store.keys.hasPrivateKeys) store.keys.assertOpens(base.manifest);
      await checkBase(store, history, base, point.targetTime);
      return { ...resolved, base, bases: bases.slice(at) };
    } catch (error) {
      if (!isOf(error, ["InvalidSnapshot", "TargetUnavailable", "KeyMissing"])) throw error;
      problem ??= error;
    }
  }
  throw problem;
}
