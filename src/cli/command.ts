// The types that describe a program and its commands.

import { CommandError, exitCode } from "./exit.ts";
import type { FlagSpec, Flags } from "./flags.ts";
import type { Output } from "./output.ts";

/** The input of a command. */
export interface Invocation {
  readonly args: readonly string[];
  /** The number of `args` before `--`, or undefined if there is no `--`. */
  readonly dashAt: number | undefined;
  /** The command's own flags and the program's global ones. */
  readonly flags: Flags;
  /** The flags inherited from the program and from parent commands. */
  readonly inherited: readonly FlagSpec[];
  readonly env: NodeJS.ProcessEnv;
  readonly out: Output;
}

/** A command, or a group of them. */
export interface Command {
  /** The line after "Usage:". It starts with the command's name. */
  readonly use: string;
  /** Subcommands inherit these flags. */
  readonly flags?: readonly FlagSpec[];
  readonly commands?: readonly Subcommand[];
  /** Validates the arguments before the command runs. An error is printed with the usage. */
  readonly checkArgs?: (args: readonly string[]) => void;
  /** Words that completion offers for the first argument. */
  readonly words?: readonly string[];
  /** The arguments may hold any bytes (lib/byte-text.ts). Other commands accept only UTF-8. */
  readonly takesBytes?: boolean;
  readonly run?: (invocation: Invocation) => Promise<void>;
}

export interface Subcommand extends Command {
  readonly short: string;
}

/** A top-level command. Its code is loaded on demand. */
export interface CommandEntry {
  readonly name: string;
  readonly short: string;
  /** The heading under which the program's help lists the command. */
  readonly group?: string;
  /** The command contacts no server, so it reads no ETCDCTL_* variables. */
  readonly offline?: boolean;
  readonly load: () => Promise<Command>;
}

/** etcdctl or etcdutl. */
export interface Program {
  readonly name: string;
  readonly short: string;
  readonly flags: readonly FlagSpec[];
  readonly commands: readonly CommandEntry[];
  /** If set, this command lists the global flags, and the help of other commands omits them. */
  readonly optionsCommand?: string;
  /** Called before each command that is not `offline`, for example to read the environment. */
  readonly prepare?: (invocation: Invocation) => Promise<void>;
}

/** One word of a command's path, such as `lease` or `grant` in `lease grant`. */
export interface Step {
  readonly name: string;
  readonly short: string;
  readonly offline: boolean;
  readonly command: Command;
}

export const nameOf = (command: Command): string => command.use.split(" ", 1)[0] as string;

/** Requires exactly `count` arguments. The error text is cobra's. */
export const exactArgs =
  (count: number) =>
  (args: readonly string[]): void => {
    if (args.length === count) return;
    const text = `accepts ${count} arg(s), received ${args.length}`;
    throw new CommandError(exitCode.error, text);
  };
