/**
 * Keeps status.firstStart, and says which folders are still to be surveyed. See
 * src/operator/cluster/plan/first-start/DESIGN.md#after-the-start.
 */

import { isDeepStrictEqual } from "node:util";
import {
  annotationAcceptEmptyStart,
  type EtcdClusterStatus,
  type FirstStart,
  pastRestore,
  type Survey,
} from "../../../types/index.ts";
import {
  type Folder,
  guardedFolders,
  locationFolder,
  scheduleFolders,
  skipsGuard,
} from "../../objects/index.ts";
import type { Facts } from "../facts/facts.ts";
import { bootstrapTransition } from "../seed/source.ts";
import type { Plan } from "../types.ts";

/** A folder that drops out of the list is only surveyed once more. */
const settledMax = 32;
const restoredMax = 4;

/** Whether the first member has yet to get its --initial-cluster. Until then it cannot serve. */
export function isBeforeStart({ life, members }: Facts): boolean {
  if (life.kind !== "Seeding") return life.kind === "New";
  const seed = members.find((it) => it.name === life.seed);
  return (seed?.volume?.initialCluster ?? seed?.statefulSet) === undefined;
}

/** Whether `site` is known to be another Kubernetes than this one. */
export const isOtherSite = ({ status }: Facts, site: string | undefined): boolean =>
  site !== undefined && status.site !== undefined && site !== status.site;

export const schedulesOf = ({ observed }: Facts) => observed.schedules ?? [];

/** Undefined for a cluster that began in another way, such as by an import or from volumes. */
export function firstStartOf(facts: Facts): FirstStart | undefined {
  const { status } = facts;
  const start = status.firstStart ?? earlierRecord(facts);
  if (start === undefined) return undefined;
  const { mark, lineages } = (pastRestore(status.transition) && status.transition) || {};
  const isOwnData = lineages?.includes(status.lineage ?? "");
  if (mark === undefined || isOwnData) return start;
  const earlier = (start.restoredSince ?? []).filter((it) => !isDeepStrictEqual(it, mark));
  return { ...start, restoredSince: [...earlier, mark].slice(-restoredMax) };
}

/** Converts what an operator before 0.17 has stored of an empty start. */
function earlierRecord(facts: Facts): FirstStart | undefined {
  const { status, intent } = facts;
  if (isBeforeStart(facts) || status.ancestors?.length || status.import) return undefined;
  const isNewSide = status.pair?.start === "New" && (intent.restore ?? intent.import) === undefined;
  if (!isNewSide && (status.emptyStart ?? status.startedEmpty) === undefined) return undefined;
  const { time, lookedIn, searches = [] } = status.emptyStart ?? {};
  const empty = searches.flatMap(({ uri, result }) => (result === "Nothing" ? uri : []));
  return { ...(time && { time }), settled: [...(lookedIn ? [lookedIn] : []), ...empty] };
}

export const withSettled = (start: FirstStart, uris: readonly string[]): FirstStart => ({
  ...start,
  settled: [...new Set([...(start.settled ?? []), ...uris])].slice(-settledMax),
});

/** The controller writes status before it takes a step, so the record precedes the start. */
export function firstStartStatus(
  facts: Facts,
  plan: Plan,
): Pick<EtcdClusterStatus, "firstStart" | "guard"> {
  const firstStart = plan.firstStart ?? firstStartOf(facts);
  const isSurveying = facts.life.kind !== "Formed" || foldersToSurvey(facts).length > 0;
  const surveys = surveysOfIdleFolders(facts);
  const guard = isSurveying ? facts.status.guard : surveys.length > 0 && { surveys };
  return { ...(firstStart && { firstStart }), ...(guard && { guard }) };
}

/**
 * The surveys that have found data where a schedule has not stored since, as while it is suspended.
 * Nothing else tells status.afterLoss of that data.
 */
export function surveysOfIdleFolders(facts: Facts): Survey[] {
  const schedules = schedulesOf(facts);
  const idle = scheduleFolders(facts.cluster, schedules)
    .map(({ uri }) => uri)
    .filter((uri) => !schedules.some((it) => it.status?.stored?.folder === uri));
  const { surveys = [] } = facts.status.guard ?? {};
  return surveys.filter(({ uri, heads = [] }) => heads.length > 0 && idle.includes(uri));
}

/**
 * Before the start, these are the schedules' folders. A source's own folder is added only if another
 * site has written its data, so that a cluster without a schedule usually runs no survey.
 *
 * Afterwards, they are the folders that have not been settled. For example, a cluster is created
 * again under a mistyped prefix, and starts empty. The corrected prefix is then surveyed.
 */
export function foldersToSurvey(facts: Facts): Folder[] {
  const { cluster, status } = facts;
  const ofSchedules = (): Folder[] => scheduleFolders(cluster, schedulesOf(facts));
  if (isBeforeStart(facts)) {
    if (skipsGuard(cluster)) return [];
    const isForeign = isOtherSite(facts, bootstrapTransition(facts)?.site);
    return isForeign ? guardedFolders(cluster, schedulesOf(facts)) : ofSchedules();
  }
  const start = facts.life.kind === "Formed" ? firstStartOf(facts) : undefined;
  const accepted = cluster.metadata.annotations?.[annotationAcceptEmptyStart];
  if (start === undefined || (accepted && accepted === status.lineage)) return [];
  const folders = ofSchedules();
  const source = start.data ? undefined : sourceFolder(facts);
  if (source && !folders.some((it) => it.uri === source.uri)) folders.push(source);
  return folders.filter((it) => !start.settled?.includes(it.uri));
}

/** The folder that a lookup for source.location searches, whichever name it has. */
export function sourceFolder(facts: Facts): Folder | undefined {
  const restore = facts.cluster.spec.bootstrap?.restore;
  const isSearched = (restore?.source?.location?.key ?? restore?.standby) === undefined;
  return isSearched ? locationFolder(facts.cluster, schedulesOf(facts)) : undefined;
}
