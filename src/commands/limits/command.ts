// What `top`, `cap` and `quota` have in common: the shape of a command, names on the screen, and failures.

import {
  CommandError,
  type Example,
  exitCode,
  type FlagSpec,
  type Flags,
  type Output,
} from "../../cli/index.ts";
import { type CallOptions, type Client, connectionProblem, RpcError } from "../../client/index.ts";
import { goQuote } from "../../lib/text/go-quote.ts";
import type { Clock } from "../../ports/index.ts";

/** The connection and the output, which the program chooses. */
export interface LimitsContext {
  readonly client: Client;
  /** The client's endpoints by member name. With them, no advertised URL is tried. */
  readonly tunnels?: ReadonlyMap<string, string>;
  readonly out: Pick<Output, "text" | "error">;
  readonly isJson: boolean;
  /** Whether stdout is a terminal. */
  readonly isTerminal: boolean;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

export interface LimitsCommand {
  /** The name, and its argument if it takes one. */
  readonly use: string;
  readonly short: string;
  readonly about?: string;
  /** The words that follow the command's name, and in the plugin the cluster's. */
  readonly examples: readonly Example[];
  readonly flags: readonly FlagSpec[];
  /** Throws UsageError, so that a mistake shows before a connection is made. Returns the work. */
  readonly parse: (flags: Flags, argument: string) => (context: LimitsContext) => Promise<void>;
}

/** The forms in which /metrics hides names. */
export const opaqueLabels = { user: /^user-[0-9a-f]{12}$/, prefix: /^prefix-[0-9a-f]{12}$/ };

/** Any but a plain name is quoted, so that no user looks like a host, like "(others)" or like another user. */
export const shownName = (name: string): string =>
  /^[a-z_][\w.:@/-]*$/i.test(name) ? name : goQuote(name);

/** Why a call has failed. The text may not be printable. Rethrows all but RpcError. */
export function reasonOf(error: unknown): string {
  if (!(error instanceof RpcError)) throw error;
  if (error.code === "Unimplemented") return "it lacks this feature, so it is probably etcd";
  if (error.etcd === "PermissionDenied" || error.etcd === "UserEmpty") {
    return `${error.message}: connect as a user with the role root`;
  }
  const problem = connectionProblem(error);
  if (problem !== undefined) return `cannot connect to ${problem}`;
  if (error.code !== "DeadlineExceeded") return error.message;
  return `${error.message}: the member is slow or has no quorum, which cap, quota and a login with a password need`;
}

/** Passes over learners, and during an upgrade over members that lack the method. If all lack it, the error is `tooOld`. */
export async function callFitMember<T>(
  { client, signal }: LimitsContext,
  tooOld: string,
  call: (options: CallOptions) => Promise<T>,
): Promise<T> {
  const left = new Set(client.endpoints);
  for (let target = {}; ; target = { endpoint: [...left][0] }) {
    try {
      return await call({ ...target, signal });
    } catch (error) {
      if (!(error instanceof RpcError)) throw error;
      const isOld = error.code === "Unimplemented";
      const isUnfit = isOld || error.etcd === "NotSupportedForLearner";
      if (isUnfit && left.delete(error.endpoint) && left.size > 0) continue;
      throw isOld ? new CommandError(exitCode.error, tooOld) : error;
    }
  }
}
