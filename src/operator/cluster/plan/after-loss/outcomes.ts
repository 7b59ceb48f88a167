/** Builds the predictions. Pure. */
import { explain, type MessageLine } from "../../../types/index.ts";
import type { Prediction } from "./types.ts";

type Cause = NonNullable<Prediction["reason"]>;

/** The message of condition BackupReady. */
export const lossProblem = (
  result: string,
  ...lines: readonly MessageLine[]
): Prediction["problem"] => explain(`after a loss of the namespace, ${result}`, ...lines);

/** `lines` say how to mend it. Without them, the wait is the user's choice. */
export function waits(reason: Cause, why: string, ...lines: readonly MessageLine[]): Prediction {
  const message = `the cluster would wait, because ${why}`;
  const problem = lines.length > 0 ? lossProblem(message, ...lines) : undefined;
  return { outcome: "Waits", reason, message, problem };
}

export const newestIn = (folder: string): Prediction => ({
  outcome: "Newest",
  folder,
  message: `the cluster would get the newest state in ${folder}`,
});

export const older = (reason: Cause, what: string): Prediction => ({
  outcome: "Older",
  reason,
  message: `the cluster would get ${what}`,
});
