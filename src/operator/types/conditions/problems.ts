/** The entries of a cluster's status.problems. */

import type { Problem, ProblemReason } from "./conditions.ts";
import { render } from "./message.ts";
import {
  type Reason,
  type ReasonRow,
  reasons,
  type Severity,
  severities,
  severityOf,
} from "./reasons.ts";

type ListedReason =
  | ProblemReason
  | Reason<"cluster", "StorageReady">
  | Reason<"cluster", "Superseded">
  | Reason<"cluster", "Concentrated">;

/** Without a severity, a problem has that of its reason. */
export interface FoundProblem extends Problem<ListedReason> {
  readonly severity?: Severity;
}

export interface ClusterProblem extends Required<Pick<FoundProblem, "reason" | "severity">> {
  readonly message: string;
}

/** A stored problem may have a reason of another release. */
const rowOf = ({ reason }: FoundProblem): ReasonRow =>
  Object.hasOwn(reasons.cluster, reason) ? reasons.cluster[reason] : { on: ["Degraded"] };

/**
 * The type of the condition that can show this problem. A condition shows one problem at a time.
 */
export function conditionFor(problem: FoundProblem): string {
  const { on } = rowOf(problem);
  return on.includes("Degraded") ? "Degraded" : on.join();
}

export const isDegrading = (problem: ClusterProblem): problem is ClusterProblem & Problem =>
  conditionFor(problem) === "Degraded";

export const makesUnready = ({ severity }: ClusterProblem): boolean => severity !== "Warning";

/** The worst first, and otherwise in the given order. Each reason is listed once, which bounds the list. */
export function ranked(findings: readonly (FoundProblem | undefined)[]): ClusterProblem[] {
  return findings
    .flatMap((it) => it ?? [])
    .map((problem) => {
      const { reason, message, severity = severityOf("cluster", reason) } = problem;
      return { reason, severity, message: render(message) };
    })
    .sort((a, b) => severities.indexOf(a.severity) - severities.indexOf(b.severity))
    .filter((it, at, all) => all.findIndex(({ reason }) => reason === it.reason) === at);
}
