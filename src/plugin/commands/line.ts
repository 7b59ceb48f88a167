/** Turns the parsed arguments and flags into what a command of `kubectl quoin` reads. */
import { type Invocation, UsageError } from "../../cli/index.ts";
import { parsePeriod } from "../../lib/text/duration.ts";
import { quoted } from "../../lib/text/quoted.ts";
import type { Flags } from "./flags.ts";

export interface CommandLine {
  readonly command: string;
  /** Empty if the command's usage has `[CLUSTER]` and the user named none. */
  readonly cluster: string;
  /** The MEMBER, the KEY, the USER, the PREFIX, or "on" or "off". */
  readonly argument?: string | undefined;
  readonly flags: Flags;
  /** The arguments that exec passes to etcdctl. */
  readonly rest: readonly string[];
  readonly timeoutMs: number;
}

export const waitTimeoutMs = 3_600_000;
export const listTimeoutMs = 300_000;

export const givenFlags = ({ flags }: Pick<Invocation, "flags">): Flags =>
  Object.fromEntries([...flags.given].filter(([, value]) => value !== false));

/** Those of the named flags that were given, as `--name=value`. */
export const flagArguments = (flags: Flags, names: readonly string[]): string[] =>
  Object.entries(flags).flatMap(([name, value]) =>
    names.includes(name) ? [value].flat().map((it) => `--${name}=${it}`) : [],
  );

/** `use` is the command's usage, such as `restart CLUSTER [MEMBER]`. `parent` precedes it. Throws UsageError. */
export function readLine(use: string, invocation: Invocation, parent = ""): CommandLine {
  const [command = "", ...wanted] = use.split(" ");
  const words = [...invocation.args];
  const state = wanted[0] === "on|off" ? words.shift() : undefined;
  if (wanted[0] === "on|off" && state !== "on" && state !== "off") {
    throw new UsageError(`write kubectl quoin ${use}; got ${state ?? "neither"}`);
  }
  const cluster = words.shift() ?? "";
  const takesArgument = /^(\[|USER$|PREFIX$|FILE$)/.test(wanted[1] ?? "");
  const argument = takesArgument ? words.shift() : state;
  const rest = wanted.includes("--") ? words.splice(0) : [];
  if (words.length > 0) throw new UsageError(`remove ${words.join(" ")}: one cluster at a time`);
  if (cluster === "" && wanted.includes("CLUSTER")) {
    const usage = parent + use.replace("on|off", state ?? "");
    throw new UsageError(`name the cluster: kubectl quoin ${usage}`);
  }
  const flags = givenFlags(invocation);
  const formats = command === "status" ? ["wide", "table", "json"] : ["table", "json"];
  if (flags.output !== undefined && !formats.includes(flags.output)) {
    throw new UsageError(`set --output to ${formats.join(" or ")}; it is ${quoted(flags.output)}`);
  }
  const defaultMs = command === "list" ? listTimeoutMs : waitTimeoutMs;
  const timeoutMs = flags.timeout === undefined ? defaultMs : parsePeriod(flags.timeout);
  if (timeoutMs === undefined || timeoutMs <= 0) {
    throw new UsageError(`set --timeout to a duration such as 30m; it is "${flags.timeout}"`);
  }
  return { command, cluster, argument, flags, rest, timeoutMs };
}
