/**
 * The phases of restores and recoveries, and the record of past restores.
 * Terms: src/operator/DESIGN.md#terms
 */
import { withLines } from "../conditions/message.ts";
import type {
  EtcdClusterStatus,
  PastRestore,
  PhaseTime,
  RestorePhase,
  Transition,
} from "../generated/status.ts";

const finalPhases: readonly RestorePhase[] = ["Completed", "Failed", "Rejected"];

/** Whether the restore has ended. */
export const isFinal = (phase: RestorePhase): boolean => finalPhases.includes(phase);

/** Ends the open phase at `now` (RFC 3339) and starts `phase`. A final phase also ends at `now`. */
export function enterPhase(
  phases: readonly PhaseTime[],
  phase: RestorePhase,
  now: string,
): PhaseTime[] {
  const ended = phases.map((it) => (it.completionTime ? it : { ...it, completionTime: now }));
  return [...ended, { phase, startTime: now, ...(isFinal(phase) ? { completionTime: now } : {}) }];
}

/**
 * An EtcdUser that cannot be applied reports that itself, and holds a restore up only this long.
 */
const usersMsMax = 30_000;

/**
 * Restored data has the users and passwords of its time, until the controller in auth/ has set the
 * present ones.
 */
export function areUsersPending(status: EtcdClusterStatus | undefined, nowMs: number): boolean {
  const { auth, transition } = status ?? {};
  if (transition?.kind !== "Restore" || transition.phase !== "Growing") return false;
  const isApplied = !auth?.enabled || auth.appliedToken === transition.token;
  return !isApplied && nowMs - Date.parse(transition.phases.at(-1)?.startTime ?? "") < usersMsMax;
}

/** How many past restores are remembered. Users start each one, so there are few. */
export const restoresMax = 100;

/** One entry for each name, newest first. If a name repeats, its first entry in `all` wins. */
export const mergeRestores = <T extends PastRestore>(all: readonly T[]): T[] =>
  [...new Map(all.toReversed().map((past) => [past.name, past])).values()]
    .sort((a, b) => b.time.localeCompare(a.time) || a.name.localeCompare(b.name))
    .slice(0, restoresMax);

/** The EtcdRestore's name in Transition.request. Undefined for a bootstrap or a recovery. */
export function restoreNamed(request: string | undefined): string | undefined {
  const parts = request?.split("/");
  return parts?.length === 3 ? parts[1] : undefined;
}

/** Undefined unless the transition has replaced the cluster's data for an EtcdRestore. */
export function pastRestore(transition: Transition | undefined): PastRestore | undefined {
  const name = restoreNamed(transition?.request);
  if (transition?.kind !== "Restore" || name === undefined) return undefined;
  if (transition.phase !== "Growing" && transition.phase !== "Completed") return undefined;
  const location = transition.restore?.source.location;
  const { requestedSource } = transition;
  return {
    name,
    ...(requestedSource ? { requestedSource } : {}),
    ...(location ? { location } : {}),
    time: transition.phases.at(-1)?.startTime ?? "",
  };
}

/** The message of a restore that spec.cancel has ended. */
export const cancelledMessage = withLines(
  "Cancelled by spec.cancel",
  "The cluster was not changed",
);

/** A phase's message has one note a line. */
export const notesOf = ({ phases }: { readonly phases: readonly PhaseTime[] }): string[] =>
  phases.flatMap((it) => it.message?.split("\n") ?? []);

export const asNote = (text: string): string => text.replaceAll("\n", " ").replace(/\.$/, "");

export const hasNote = (transition: Parameters<typeof notesOf>[0], text: string): boolean =>
  notesOf(transition).includes(asNote(text));
