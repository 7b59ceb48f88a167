/**
 * `quoin backup newest --other-side`: decides how a side without members starts
 * (src/backup/archive/DESIGN.md#pairs).
 */

import {
  claimHandover,
  coldText,
  openHandovers,
  type PairStore,
  pairTakeovers,
  readArchive,
  SegmentDeadlines,
} from "../archive/index.ts";
import { readEpochs, recordFolders, type StoredEpochs } from "../epochs/read.ts";
import { BackupError, isOf } from "../errors.ts";
import { graphOf, lastClaimant, type StoredSide, sideOf } from "../graph/index.ts";
import { backOff } from "../interruption.ts";
import type { Job } from "../job.ts";
import { runNewest } from "../look-up/newest.ts";
import { storeOf } from "../look-up/target.ts";
import type { NamespacedName, PairQuestion } from "../options.ts";
import { messageField, reportedMessage, reportedWarning, warningField } from "../report.ts";
import type { JobReport } from "../types.ts";
import { type JobText, joined } from "../wording.ts";
import { recordChoice, verdictOf } from "./verdict.ts";

/** How long the other side may take to start its first member and its archiver. */
const patienceMs = 120_000;
/** Each poll lists both archives, so the pauses grow. */
const pauseMs = { min: 1000, max: 30_000 };

interface Side extends StoredSide {
  readonly cluster: NamespacedName;
  /** Until then, by performance.now(), its archiver counts as alive. */
  readonly aliveUntilAt: number;
}

type Sides = readonly [own: Side, other: Side];

/** `cluster` must have no member that serves. The command may be killed, and run again. */
export async function lookUpPair(
  cluster: NamespacedName,
  question: PairQuestion,
  job: Job,
): Promise<JobReport> {
  // Void this side's open handovers first. Otherwise the other side could still take over from the
  // lost members, and serve beside the new ones.
  const place = storeOf({ cluster }, job);
  for (const id of await openHandovers(place))
    await claimHandover(place, id, "outcome", { says: "Voided" });
  const deadlines = new SegmentDeadlines();
  const pair = {
    destination: job.destination,
    side: nameOf(cluster),
    otherSide: nameOf(question.other),
  };
  const read = async (): Promise<{ sides: Sides; epochs: StoredEpochs | undefined }> => {
    // The epochs are read first. One that is claimed while the archives are read is then later than
    // the reported `lastTurn`, and the claim that follows this lookup is refused.
    const epochs = await readEpochs(pair).catch((error: unknown) => {
      // The claim will report this error. An older operator makes no claim, and needs no such
      // permission.
      if (!isOf(error, ["AccessDenied"])) throw error;
      return undefined;
    });
    const claimant = epochs && lastClaimant(epochs);
    const marked = (side: Side): Side => ({ ...side, isLastClaimant: side.name === claimant });
    const sides = await Promise.all([
      readSide(cluster, question.other, deadlines, job).then(marked),
      readSide(question.other, cluster, deadlines, job).then(marked),
    ]);
    return { sides, epochs };
  };
  if (question.keep !== undefined) await recordChoice(pair, await read(), question.keep);
  for (const begunAt = performance.now(); ;) {
    const { sides, epochs } = await read();
    const coldProblem = epochs?.coldProblem;
    const withCold = (text: JobText): JobText =>
      joined([text, coldProblem ?? aboutColdOutcome(pair, sides)]);
    const found = await answer(sides, question, job).catch((error: unknown) => {
      if (!isOf(error, ["SidesDiverged", "NoVerifiedBackup"])) throw error;
      throw new BackupError(error.code, withCold(error.text));
    });
    if (typeof found !== "string") {
      return {
        ...found,
        ...(coldProblem && {
          ...messageField(withCold(reportedMessage(found))),
          ...warningField([reportedWarning(found), coldProblem]),
        }),
        ...(epochs && { lastTurn: epochs.lastNumber }),
      };
    }
    const now = performance.now();
    if (now > Math.max(begunAt + patienceMs, sides[1].aliveUntilAt))
      throw new BackupError("OtherSideSilent", withCold(found));
    job.logger.info("waiting for the other side", { detail: found });
    await backOff(Math.min(pauseMs.min + (now - begunAt) / 20, pauseMs.max), job.signal);
  }
}

function aboutColdOutcome(pair: PairStore, sides: Sides): string | undefined {
  const [cold] = sides.flatMap(({ takeovers }) => takeovers).flatMap(({ object }) => object ?? []);
  return cold && coldText(cold.key, "it counts as a takeover", recordFolders(pair));
}

const nameOf = ({ namespace, name }: NamespacedName): string => `${namespace}/${name}`;

async function readSide(
  cluster: NamespacedName,
  other: NamespacedName,
  deadlines: SegmentDeadlines,
  job: Job,
): Promise<Side> {
  const place = storeOf({ cluster }, job);
  const archiveContents = await readArchive(place);
  const baseless = archiveContents.histories
    .slice(-1)
    .filter(({ stretches }) => stretches.length === 0);
  for (const history of baseless) deadlines.note(history);
  const takeovers = await pairTakeovers(place, nameOf(other));
  return {
    ...sideOf(graphOf({ prefix: place.prefix, contents: archiveContents, takeovers })),
    cluster,
    aliveUntilAt: deadlines.untilAt(baseless),
  };
}

/** Resolves to the report, or to the reason why the lookup has to wait. */
async function answer(sides: Sides, question: PairQuestion, job: Job): Promise<JobReport | string> {
  const [own, other] = sides;
  const { uri } = job.destination;
  const verdict = verdictOf(sides, question, uri);
  if (verdict.kind === "Wait") return verdict.why;
  if (verdict.kind === "Follow") {
    const message = `${other.name} has served last.`;
    return { outcome: "Succeeded", message, follows: true, seconds: job.steps.seconds() };
  }
  const restore = ({ cluster }: Side): Promise<JobReport> =>
    runNewest({ cluster, sides: sides.map(({ name }) => name) }, job);
  if (verdict.kind === "Begin") {
    // Each rejects unless its name is proven to be empty.
    const reports = await Promise.all(sides.map(restore));
    const [ownReport] = reports;
    const areEmpty = reports.every(({ empty }) => empty);
    return areEmpty && ownReport !== undefined ? ownReport : "A side has begun to store.";
  }
  const { newest } = verdict;
  const report = await restore(newest?.side === other.name ? other : own);
  if (report.empty)
    throw new BackupError("NoVerifiedBackup", `${uri} has handovers of this pair, but no backup.`);
  if (newest?.end === undefined) return report;
  const lost = `${newest.end.standby ?? "A standby"} took over from this state and stored no base, so any later writes are lost.`;
  return {
    ...report,
    ...messageField(joined([reportedMessage(report), lost])),
    ...warningField([reportedWarning(report), lost]),
  };
}
