/** The log lines by which a Job reports its progress. It has no other way, because it has no API token. */
import { jsonFields } from "../lib/text/json-fields.ts";

export const stepStarted = "step started";
export const stepFailed = "step failed";
export const stepInProgress = "step in progress";

interface LoggedProgress {
  readonly step: string;
  /** Absent until the step has counted some bytes. */
  readonly counted?: { readonly bytes: number; readonly of: number; readonly seconds: number };
}

/** What the last of a Job's log lines say about its present step. */
export function loggedProgress(lines: readonly string[]): LoggedProgress | undefined {
  const last = lines.map(jsonFields).findLast(({ step }) => typeof step === "string");
  if (last?.["msg"] !== stepStarted && last?.["msg"] !== stepInProgress) return undefined;
  const step = String(last["step"]).slice(0, 64);
  const counted = {
    bytes: Number(last["bytes"]),
    of: Number(last["of"]),
    seconds: Number(last["seconds"]),
  };
  return Object.values(counted).every(Number.isFinite) ? { step, counted } : { step };
}
