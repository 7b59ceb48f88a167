/**
 * `quoin backup newest --survey`: tells a new cluster which states its name has in one storage
 * (../graph/DESIGN.md#the-survey). It reads only that name's folder, and needs no private key.
 */

import { contentsOfListing } from "../archive/contents.ts";
import { type ArchivedHistory, type ArchivePlace, endOf, noContents } from "../archive/index.ts";
import { type ArchiveListing, listArchive } from "../archive/listing.ts";
import { historyKey } from "../archive/names.ts";
import { readCatalog } from "../catalog/catalog.ts";
import { resolvedIn } from "../choice/resolved.ts";
import { isOf } from "../errors.ts";
import {
  type Graph,
  graphOf,
  headsOf,
  isHistory,
  type Line,
  markOf,
  type Tip,
} from "../graph/index.ts";
import { type Job, uriOf } from "../job.ts";
import { baseName, parseArtifactKey } from "../object-keys.ts";
import type { BackupChoice, SurveyQuestion } from "../options.ts";
import type { JobReport, StoredHead } from "../types.ts";
import { activityOf, watchLogs } from "./activity.ts";
import { storeOf } from "./target.ts";

/** What a name had before the asking cluster. */
interface EarlierData {
  readonly graph: Graph;
  readonly listing: ArchiveListing;
  readonly lines: readonly Line[];
  readonly tips: readonly Tip[];
  readonly lineage: string;
  /** When the asking cluster first stored here. Infinite if it has not. */
  readonly untilMs: number;
}

export async function survey(
  choice: BackupChoice,
  question: SurveyQuestion,
  job: Job,
): Promise<JobReport> {
  const { site } = question;
  const place = storeOf(choice, job);
  const read = () => job.steps.run("find", () => readEarlier(place, question));
  const isOfOtherSite = ({ line }: Tip): boolean =>
    site !== undefined && (line.site ?? site) !== site;
  let found = await read();
  const watch = await watchLogs(place, found.tips.filter(isOfOtherSite), job);
  // During the wait, the other site may have stopped its archiver, or begun another history.
  if (watch.size > 0) found = await read();
  const readable = found.tips.map((tip): StoredHead => {
    const activity = isOfOtherSite(tip) ? activityOf(tip, watch) : undefined;
    return { ...headOf(found.graph, tip), ...(activity && { activity }) };
  });
  const heads = [...readable, ...unreadableHead(found, readable)].sort(latestFirst);
  const states = heads.length === 1 ? "1 earlier state" : `${heads.length} earlier states`;
  const message = `${uriOf(job.destination, place.prefix)} has ${states}.`;
  return { outcome: "Succeeded", message, heads, seconds: job.steps.seconds() };
}

const latestFirst = (a: StoredHead, b: StoredHead): number =>
  Date.parse(b.time) - Date.parse(a.time);

async function readEarlier(
  place: ArchivePlace,
  { lineage, isVolume }: SurveyQuestion,
): Promise<EarlierData> {
  const { destination, prefix } = place;
  let listing: ArchiveListing = new Map();
  let contents = noContents;
  try {
    const backups = await readCatalog(destination, prefix);
    listing = await listArchive(place);
    contents = await contentsOfListing(place, listing, backups);
  } catch (error) {
    // A missing bucket may be a mistyped one.
    if (!isVolume || !isOf(error, ["BucketMissing"])) throw error;
  }
  const graph = graphOf({ prefix, contents });
  const own = graph.lines.find(({ lineages }) => lineages.includes(lineage));
  const untilMs = own?.since ?? Number.POSITIVE_INFINITY;
  const lines = graph.lines.filter(({ since }) => since < untilMs);
  const tips = headsOf(graph, { lines, states: new Set(lines.flatMap((it) => it.states)) });
  return { graph, listing, lines, tips, lineage, untilMs };
}

function headOf({ verified }: Graph, { line, state }: Tip): StoredHead {
  const { site } = line;
  if (isHistory(state)) return { ...endOfLog(state), history: state.id, ...(site && { site }) };
  const flaw = !verified.has(state) && { isUnverified: true as const };
  return { ...markOf(state), key: state.key, ...(site && { site }), ...flaw };
}

/** The mark that a restore to the end of the log reports. A log without a base has its record's. */
function endOfLog(history: ArchivedHistory): StoredHead {
  const stretch = history.stretches.at(-1);
  if (stretch === undefined) {
    const { last: index, revision, endMs } = endOf(history);
    const owner = { ...history, cluster: history, revision, startTime: history.beginTime };
    return markOf(owner, { index, revision, time: new Date(endMs).toISOString() });
  }
  const { run, bases, toMs } = stretch;
  const { manifest } = resolvedIn(history, bases, {}, run.last).base;
  const revision = bases.reduce((most, it) => Math.max(most, it.manifest.revision), run.revision);
  return markOf(manifest, { index: run.last, revision, time: new Date(toMs).toISOString() });
}

/**
 * The latest of the objects that may hold data, although no restore can take them as they are. One
 * head is enough to keep a new cluster from passing over them.
 */
function unreadableHead(found: EarlierData, readable: readonly StoredHead[]): StoredHead[] {
  const { graph, listing, lines, lineage, untilMs } = found;
  const { prefix, contents } = graph.own;
  const ownerless = (timeMs: number, revision = 0): StoredHead => ({
    lineage: "",
    revision,
    time: new Date(timeMs).toISOString(),
  });
  const artifacts = contents.backups.flatMap((backup) => {
    const { kind, key, artifact } = backup;
    const isOfOther = kind === "unknown" || (kind === "storing" && backup.lineage !== lineage);
    if (!isOfOther || artifact === undefined) return [];
    const timeMs = parseArtifactKey(`${prefix}${baseName(key)}`)?.timeMs ?? artifact.modifiedMs;
    return [{ ...ownerless(timeMs), key }];
  });
  const logsWithoutRecord = [...listing].flatMap(([history, { segments, record }]) => {
    const isNewer = contents.newer.some(({ key }) => key === historyKey(prefix, history));
    const last = segments.at(-1);
    if (contents.histories.some(({ id }) => id === history) || !(last || isNewer)) return [];
    return [{ ...ownerless(last?.endMs ?? record?.modifiedMs ?? 0, last?.revision), history }];
  });
  const newestMs = Math.max(0, ...readable.map(({ time }) => Date.parse(time)));
  const unowned = [...artifacts, ...logsWithoutRecord].filter(
    ({ time }) => newestMs < Date.parse(time) && Date.parse(time) < untilMs,
  );
  // Beside a head, the lookup itself reports log that has no base.
  const logs = readable.length > 0 ? [] : lines.flatMap(logsWithoutBase);
  const [latest] = [...unowned, ...logs].sort(latestFirst);
  return latest === undefined ? [] : [{ ...latest, isUnverified: true }];
}

function logsWithoutBase(line: Line): StoredHead[] {
  const { site } = line;
  return line.histories
    .filter(({ segments, damagedSegments }) => segments.length + damagedSegments.length > 0)
    .map((it) => ({ ...endOfLog(it), history: it.id, ...(site && { site }) }));
}
