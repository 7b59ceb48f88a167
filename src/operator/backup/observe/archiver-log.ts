/**
 * Parses the status that the archiver, the pod of spec.continuous, writes to its log as JSON. Pure.
 *
 * `ArchiverStatus` explains the fields. This file only checks their types and limits their sizes.
 */

import {
  type ArchiverStatus,
  archiverStatusMessage,
  type Gap,
  parseWording,
  reportedGapsMax,
} from "../../../backup/index.ts";
import { jsonFields } from "../../../lib/text/json-fields.ts";
import { jobFact } from "../../types/index.ts";

type Fields = Readonly<Record<string, unknown>>;

const textMax = 1_000;
const wordMax = 64;

/**
 * The newest status among these lines. The image may be of another release, so a field that is
 * unknown or malformed is left out: the API server would refuse the whole status for it.
 */
export function loggedStatus(lines: readonly string[]): ArchiverStatus | undefined {
  const logged = lines
    .map(jsonFields)
    .filter(({ msg }) => msg === archiverStatusMessage)
    .map(({ status }) => fieldsOf(status))
    .findLast(({ state }) => typeof state === "string");
  if (logged === undefined) return undefined;
  const { state, problem, history, lastRevision, gaps, proven, unproven } = logged;
  const { firstRestorableTime, lastRestorableTime, completeTime } = logged;
  const { proofProblem, upkeepProblem, successor } = logged;
  const upkeep = parseWording(logged["upkeepFacts"]);
  const validGaps = Array.isArray(gaps) ? gaps.slice(0, reportedGapsMax).flatMap(gapOf) : [];
  const status: Record<Exclude<keyof ArchiverStatus, "upkeepFacts">, unknown> = {
    state: textOf(state, wordMax),
    problem: textOf(problem, textMax),
    history: textOf(history, wordMax),
    firstRestorableTime: timeOf(firstRestorableTime),
    lastRestorableTime: timeOf(lastRestorableTime),
    completeTime: timeOf(completeTime),
    lastRevision: Number.isSafeInteger(lastRevision) ? lastRevision : undefined,
    verifiedBaseTime: timeOf(logged["verifiedBaseTime"]),
    gaps: validGaps.length > 0 ? validGaps : undefined,
    proven: provenOf(fieldsOf(proven)),
    turn: epochOf(fieldsOf(logged["turn"])),
    proofProblem: textOf(proofProblem, textMax),
    unproven: textOf(unproven, wordMax),
    upkeepProblem: textOf(upkeep ? jobFact(upkeep) : upkeepProblem, textMax),
    hasRestoreProblem: logged["hasRestoreProblem"] === true || undefined,
    successor: successorOf(fieldsOf(successor)),
  };
  // The round trip removes undefined fields. A state or a cause that only a later release knows is
  // kept, although the type does not list it.
  return JSON.parse(JSON.stringify(status)) as ArchiverStatus;
}

const fieldsOf = (value: unknown): Fields => (typeof value === "object" ? { ...value } : {});

const textOf = (value: unknown, max: number): string | undefined =>
  typeof value === "string" && value !== "" ? value.slice(0, max).toWellFormed() : undefined;

function timeOf(value: unknown): string | undefined {
  const ms = typeof value === "string" && /^2\d{3}-\d\d-\d\dT/.test(value) && Date.parse(value);
  return ms ? new Date(ms).toISOString().replace(".000Z", "Z") : undefined;
}

function rangeOf(fields: Fields): Pick<Gap, "from" | "to"> | undefined {
  const from = timeOf(fields["from"]);
  const to = timeOf(fields["to"]);
  return from && to ? { from, to } : undefined;
}

function gapOf(value: unknown): Fields[] {
  const fields = fieldsOf(value);
  const range = rangeOf(fields);
  const cause = textOf(fields["cause"], wordMax);
  return range && cause ? [{ ...range, cause }] : [];
}

function successorOf({ cluster, history, revision }: Fields): Fields | undefined {
  const name = textOf(cluster, textMax);
  if (name === undefined || !Number.isSafeInteger(revision)) return undefined;
  return { cluster: name, history: textOf(history, wordMax), revision };
}

function epochOf({
  number,
  side,
  claimed,
  handover,
  sharedRevision,
  storing,
}: Fields): Fields | undefined {
  if (!Number.isSafeInteger(number)) return undefined;
  return {
    number,
    side: textOf(side, textMax),
    claimed: claimed === true || undefined,
    handover: textOf(handover, wordMax),
    sharedRevision: Number.isSafeInteger(sharedRevision) ? sharedRevision : undefined,
    storing: storing === true || undefined,
  };
}

function provenOf(fields: Fields): Fields | undefined {
  const { restoreSeconds } = fields;
  const range = rangeOf(fields);
  return range && Number.isFinite(restoreSeconds) ? { ...range, restoreSeconds } : undefined;
}
