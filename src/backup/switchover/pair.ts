/** `quoin backup newest --other-side`: finds how a side that does not serve goes on (src/backup/archive/DESIGN.md#pairs). */

import {
  type ArchivePlace,
  claimHandover,
  nextTurn,
  openHandovers,
  Promises,
  pairTakeovers,
  readArchive,
} from "../archive/index.ts";
import { BackupError } from "../errors.ts";
import {
  graphOf,
  holdersAmong,
  isSoleHolder,
  lastClusterOf,
  newestAmong,
  openClusterOf,
  type StoredSide,
  sideOf,
} from "../graph/index.ts";
import { backOff } from "../interruption.ts";
import type { Job } from "../job.ts";
import { runNewest } from "../look-up/newest.ts";
import { storeOf } from "../look-up/target.ts";
import type { NamespacedName, PairQuestion } from "../options.ts";
import { warningField } from "../report.ts";
import type { JobReport } from "../types.ts";

/** How long the other side may take to start its first member and its archiver. */
const patienceMs = 120_000;
/** Each look lists both archives, so the pauses grow. */
const pauseMs = { min: 1000, max: 30_000 };

interface Side extends StoredSide {
  readonly cluster: NamespacedName;
  readonly place: ArchivePlace;
  /** Until then, by performance.now(), its archiver counts as alive. */
  readonly aliveUntilAt: number;
}

type Sides = readonly [own: Side, other: Side];

/** `cluster` must have no member that serves. It may be killed, and run again. */
export async function lookUpPair(
  cluster: NamespacedName,
  question: PairQuestion,
  job: Job,
): Promise<JobReport> {
  // The other side could otherwise still take over from this side's lost members.
  const place = storeOf({ cluster }, job);
  for (const id of await openHandovers(place))
    await claimHandover(place, id, "outcome", { says: "Voided" });
  const promises = new Promises();
  const read = (): Promise<Sides> =>
    Promise.all([
      readSide(cluster, question.other, promises, job),
      readSide(question.other, cluster, promises, job),
    ]);
  if (question.keep !== undefined) await recordChoice(await read(), question.keep);
  for (const begunAt = performance.now(); ; ) {
    const sides = await read();
    const found = await answer(sides, question, job);
    if (typeof found !== "string") return found;
    const now = performance.now();
    if (now > Math.max(begunAt + patienceMs, sides[1].aliveUntilAt))
      throw new BackupError("OtherSideSilent", found);
    job.logger.info("waiting for the other side", { detail: found });
    await backOff(Math.min(pauseMs.min + (now - begunAt) / 20, pauseMs.max), job.signal);
  }
}

const nameOf = ({ namespace, name }: NamespacedName): string => `${namespace}/${name}`;

async function readSide(
  cluster: NamespacedName,
  other: NamespacedName,
  promises: Promises,
  job: Job,
): Promise<Side> {
  const place = storeOf({ cluster }, job);
  const catalog = await readArchive(place);
  const baseless = catalog.histories.slice(-1).filter(({ stretches }) => stretches.length === 0);
  for (const history of baseless) promises.note(history);
  const takeovers = await pairTakeovers(place, nameOf(other));
  return {
    ...sideOf(graphOf({ prefix: place.prefix, contents: catalog, takeovers })),
    cluster,
    place,
    aliveUntilAt: promises.untilAt(baseless),
  };
}

/** Whether the other side may serve, and a standby would get its data. */
function canFollow(sides: Sides): boolean {
  const [, { name, stored }] = sides;
  const newest = newestAmong(sides, name);
  const hasLog = stored.some(
    (it) => it.clusterID === newest?.clusterID && it.history !== undefined && it.isRestorable,
  );
  return isSoleHolder(sides, name) && hasLog && newest?.end === undefined;
}

/** Stores the user's choice, unless the storage needs none. Later look-ups then need no consent. */
async function recordChoice(sides: Sides, keep: "own" | "other"): Promise<void> {
  const [own, other] = sides;
  const holders = holdersAmong(sides);
  const isNeeded =
    keep === "own" ? holders.includes(other.name) && !canFollow(sides) : holders.length > 1;
  if (!isNeeded) return;
  const [winner, loser] = keep === "own" ? sides : [other, own];
  // A cluster that has ended is no rival, and may have the newest data.
  const { clusterID: abandons = "none", revision = 0 } = openClusterOf(loser, sides) ?? {};
  const turn = await nextTurn([own.place, other.place]);
  const note = { says: "Taken", standby: winner.name, abandons, revision, turn } as const;
  await claimHandover(loser.place, `chosen-${turn}`, "outcome", note);
}

/** A base may only be damaged or deleted, and the data of an earlier turn may be months old. */
function assertWhole(sides: Sides, uri: string): void {
  const [own] = sides;
  const [newest, open] = [newestAmong(sides, own.name), openClusterOf(own, sides)];
  const lack = `${own.name} has served last, but ${uri} has no verified backup of that data.`;
  if (newest === undefined) throw new BackupError("NoVerifiedBackup", lack);
  // A log without entries shows no revision, and writes may have come before it.
  if (newest.end === undefined || open === undefined || open.revision === newest.revision) return;
  const loss = `Only the state of ${newest.side} at revision ${newest.revision} can be restored, without any later writes.`;
  throw new BackupError("ArtifactMissing", `${lack} ${loss}`);
}

/** A text says what the look-up has to wait for. */
async function answer(sides: Sides, question: PairQuestion, job: Job): Promise<JobReport | string> {
  const [own, other] = sides;
  const { uri } = job.destination;
  const [holder, rival] = holdersAmong(sides);
  if (rival !== undefined) {
    const ends = sides.map((it) => `${it.name} at revision ${lastClusterOf(it)?.revision ?? 0}`);
    const message = `Each side may have writes that the other lacks. Their data in ${uri} ends for ${ends.join(", and for ")}.`;
    throw new BackupError("SidesDiverged", message);
  }
  if (canFollow(sides)) {
    const message = `${other.name} has served last.`;
    return { outcome: "Succeeded", message, follows: true, seconds: job.steps.seconds() };
  }
  if (holder === other.name)
    return `It is the turn of ${other.name} to serve, but it has stored no log with a base in ${uri}.`;
  const restore = ({ cluster }: Side): Promise<JobReport> =>
    runNewest({ cluster, sides: sides.map(({ name }) => name) }, job);
  if (holder === undefined) {
    if (!question.mayBegin && question.keep !== "own")
      return `Neither side has stored anything in ${uri}. The first side begins once it is the primary.`;
    // Each rejects unless its name is proven to be empty.
    const reports = await Promise.all(sides.map(restore));
    return (reports.every(({ empty }) => empty) && reports[0]) || "A side has begun to store.";
  }
  const newest = newestAmong(sides, own.name);
  if (question.keep !== "own") assertWhole(sides, uri);
  const report = await restore(newest?.side === other.name ? other : own);
  if (report.empty)
    throw new BackupError("NoVerifiedBackup", `${uri} has handovers of this pair, but no backup.`);
  if (newest?.end === undefined) return report;
  const lost = `${newest.end.standby ?? "A standby"} took over from this state and stored no base, so any later writes are lost.`;
  return {
    ...report,
    message: `${report.message} ${lost}`,
    ...warningField([report.warning, lost]),
  };
}
