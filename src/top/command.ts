// What `top` and `cap` have in common: the shape of a command, names on the screen, and failures.

import type { Example, FlagSpec, Flags, Output } from "../cli/index.ts";
import { type Client, connectionProblem, RpcError } from "../client/index.ts";
import { goQuote } from "../lib/go-quote.ts";
import type { Clock } from "../ports/index.ts";

/** The connection and the output, which the program chooses. */
export interface TopContext {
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

export interface TopCommand {
  /** The name, and USER if it takes one. */
  readonly use: string;
  readonly short: string;
  readonly about?: string;
  /** The words that follow the command's name, and in the plugin the cluster's. */
  readonly examples: readonly Example[];
  readonly flags: readonly FlagSpec[];
  /** Throws UsageError, so that a mistake shows before a connection is made. Returns the work. */
  readonly parse: (flags: Flags, user: string) => (context: TopContext) => Promise<void>;
}

/** Any but a plain name is quoted, so that no user looks like a host, like "(others)" or like another user. */
export const shownName = (name: string): string =>
  /^[a-z_][\w.:@/-]*$/i.test(name) ? name : goQuote(name);

/** Why a call has failed. The text may not be printable. Rethrows all but RpcError. */
export function reasonOf(error: unknown): string {
  if (!(error instanceof RpcError)) throw error;
  if (error.code === "Unimplemented") return "it is etcd, or a Quoin before 0.7";
  if (error.etcd === "PermissionDenied" || error.etcd === "UserEmpty") {
    return `${error.message}: connect as a user with the role root`;
  }
  const problem = connectionProblem(error);
  if (problem !== undefined) return `cannot connect to ${problem}`;
  if (error.code !== "DeadlineExceeded") return error.message;
  return `${error.message}: the member is slow or has no quorum, which cap and a login with a password need`;
}
