/** The types and helpers that all v2 commands use. */

import { CommandError, exitCode, type FlagSpec, type Flags, type Output } from "../../cli/index.ts";
/** The exit codes of etcdctl 3.5's v2 commands. */
export const v2ExitCode = { ...exitCode, serverError: 4, clusterNotHealthy: 5 } as const;

export interface V2Invocation {
  readonly args: readonly string[];
  /** The flags after the command's name. */
  readonly flags: Flags;
  /** The flags before the command's name. */
  readonly globals: Flags;
  readonly env: NodeJS.ProcessEnv;
  readonly out: Output;
}

/** A command, which has `run`, or a group, which has `commands`. */
export interface V2Command {
  readonly name: string;
  readonly short: string;
  /** The arguments as the help shows them. */
  readonly args?: string;
  readonly flags?: readonly FlagSpec[];
  readonly commands?: readonly V2Command[];
  /** It may run until it is stopped, so its `out` is `streamOutput`. */
  readonly streams?: boolean;
  readonly run?: (invocation: V2Invocation) => Promise<void>;
}

/** Ends the command with exit code 1. The message is printed as it is. */
export const failure = (message: string): CommandError => new CommandError(exitCode.error, message);

/** Ends the command with `Error:` and two spaces before the message, as etcdctl prints it. */
export const errorWithCode = (code: number, message: string): CommandError =>
  new CommandError(code, `Error:  ${message}`);

/** Throws CommandError with `complaint` unless there are exactly `count` arguments. */
export function requireArgs(
  { args }: V2Invocation,
  count: number,
  complaint = "No arguments accepted",
): [string, string] {
  if (args.length !== count) throw failure(complaint);
  return [args[0] ?? "", args[1] ?? ""];
}

/** For commands that run until Ctrl-C, which is their normal end. */
export function succeedOnInterrupt(): void {
  process.on("SIGINT", () => process.exit(exitCode.success));
}

const zeroValues = {
  bool: "false",
  int64: "0",
  uint64: "0",
  duration: "0",
  string: "",
  strings: "",
};

/** `names` is the flag's name, or its name and an alias, as in "recursive r". */
export function flag(
  type: keyof typeof zeroValues,
  names: string,
  usage: string,
  value = zeroValues[type],
): FlagSpec {
  const [name = "", short] = names.split(" ");
  return { name, type, usage, default: value, ...(short === undefined ? {} : { short }) };
}
