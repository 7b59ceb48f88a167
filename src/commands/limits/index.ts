/** `top`, `cap` and `quota`, for a program that brings its own connection. */

import { CommandError, exitCode } from "../../cli/index.ts";
import { RpcError } from "../../client/index.ts";
import { printable } from "../print/index.ts";
import { reasonOf } from "./command.ts";

export { capCommands } from "../cap.ts";
export { firstQuotaWarning, quotaCommands } from "../quota.ts";
export { top } from "../top/top.ts";
export type { LimitsCommand } from "./command.ts";

export const capShort = "Limit what a user may take from each member";
export const quotaShort = "Limit the bytes and keys under a prefix";

/** Turns an expected failure into a CommandError with a printable message. Returns any other as it is. */
export function explainedFailure(error: unknown, signal: AbortSignal): unknown {
  if (signal.aborted) return new CommandError(exitCode.interrupted, "interrupted");
  if (!(error instanceof RpcError)) return error;
  return new CommandError(exitCode.error, printable(reasonOf(error)));
}
