/** Compares what a cluster starts with to what the surveys have found, and words what is in the way. */

import { covers, type StoredHead } from "../../../../backup/index.ts";
import {
  type Advice,
  advise,
  type Explained,
  explain,
  type Message,
  type MessageLine,
  repairRemedy,
} from "../../../types/index.ts";
import { type Facts, stopPlan, waitPlan } from "../facts/facts.ts";
import type { Plan, Stop } from "../types.ts";
import {
  type Consent,
  consentCommand,
  isGiven,
  mayGrow,
  type StartingData,
  toGiveUp,
  toSkip,
  unmatchedValue,
} from "./consents.ts";
import { isOtherSite } from "./record.ts";
import type { FolderFinding, FoundHead } from "./surveys.ts";

/** A survey waits up to six minutes for another site's next segment. */
const surveyMsMax = 420_000;
const listedMax = 5;

/** A state that a start gives up, and the consent to that. */
export interface GivenUpState {
  readonly head: FoundHead;
  readonly consent: Consent;
}

export const headsOf = (findings: readonly FolderFinding[]): FoundHead[] =>
  findings.flatMap(({ heads }) => heads);

/** The states that are newer than `start`, or unrelated to it. The highest revision comes first. */
export function lossesOf(
  facts: Facts,
  heads: readonly FoundHead[],
  start: StartingData,
): GivenUpState[] {
  const isGrowing = heads.some(mayGrow);
  return heads
    .filter((head) => !(start.mark && covers(start.mark, head)))
    .sort((a, b) => b.revision - a.revision)
    .map((head) => ({ head, consent: toGiveUp(facts, head, start, isGrowing) }));
}

export const stateText = ({ revision, time }: Pick<StoredHead, "revision" | "time">): string =>
  `revision ${revision} of ${time}`;

function headText(facts: Facts, head: FoundHead): string {
  const { folder, lineage, key, history, site, isUnverified, hasMore } = head;
  const what = lineage === "" ? `an object of ${head.time}` : stateText(head);
  const notes = [
    key ?? (history && `history ${history}`),
    isOtherSite(facts, site) && `written by another Kubernetes, site ${site}`,
    isUnverified && "damaged or not verified",
    hasMore && "with further states",
  ].filter(Boolean);
  return `${folder.uri} has ${what}${notes.length > 0 ? ` (${notes.join(", ")})` : ""}`;
}

/** One fact for each state. */
export const headLines = (facts: Facts, heads: readonly FoundHead[]): MessageLine[] => [
  ...heads.slice(0, listedMax).map((it) => headText(facts, it)),
  heads.length > listedMax && `There are ${heads.length - listedMax} more`,
];

export const ownPrefixAdvice = advise`If the other Kubernetes is still in use, give this one's schedules a prefix of their own`;

/** A cluster that has not started is not at risk, and is not Ready. So each of its stops is an Error. */
export function stopStart(reason: Stop["reason"], text: Explained): Plan {
  const plan = stopPlan(reason, text, 5_000);
  return { ...plan, problem: { reason, ...text, severity: "Error" } };
}

/** Reports the folders that cannot be read, unless the user has consented to leave them out. */
export function unreadable(
  facts: Facts,
  findings: readonly FolderFinding[],
  summary: Message,
  goOn: string,
): Explained | undefined {
  const failed = findings.filter((it) => it.state === "Unreadable");
  const open = failed.filter((it) => !isGiven(facts, toSkip(facts, it.folder)));
  if (open.length === 0) return undefined;
  const consents = failed.map((it) => toSkip(facts, it.folder));
  const skip = consentCommand(facts, consents, "any newer data in that storage");
  const choices: Advice[] = [
    advise`${repairRemedy("FixJob", "Fix that, and the search is repeated")}`,
    advise`${goOn}, ${skip}`,
  ];
  return explain(
    summary,
    ...open.slice(0, listedMax).map((it) => `${it.folder.uri}: ${it.problem}`),
    unmatchedValue(facts, consents),
    ...choices,
  );
}

/** Keeps a new cluster waiting until every folder has a result, or the user leaves it out. */
export function awaitSurveys(facts: Facts, findings: readonly FolderFinding[]): Plan | undefined {
  const summary =
    "this cluster has not started, because a storage that may have its data cannot be read";
  const stuck = unreadable(facts, findings, summary, "To start without reading it");
  if (stuck !== undefined) return stopStart("SearchStuck", stuck);
  const pending = findings.find((it) => it.state === "Pending");
  return pending && awaitSurvey(pending);
}

export function awaitSurvey(pending: FolderFinding): Plan {
  const { message } = explain(
    `looking for earlier data in ${pending.folder.uri}`,
    "If another Kubernetes has an open log there, it takes up to six minutes to see whether that still grows",
  );
  const isScheduled = (pending.job?.idleMs ?? 0) < surveyMsMax;
  return { ...waitPlan("SearchingStorage", message), isScheduled };
}
