// The types that describe a program and its commands.

import { UsageError } from "./exit.ts";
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

export type Example = readonly [purpose: string, commandLine: string];

/** A command, or a group of them. */
export interface Command {
  /** The line after "Usage:". It starts with the command's name. */
  readonly use: string;
  /** Paragraphs that the help prints below the short description. */
  readonly about?: string;
  readonly examples?: readonly Example[];
  /** Subcommands inherit these flags, unless this command has `run`. */
  readonly flags?: readonly FlagSpec[];
  readonly commands?: readonly Subcommand[];
  /** Validates the arguments before the command runs. An error is printed with the usage. */
  readonly checkArgs?: (args: readonly string[]) => void;
  /** Words that completion offers for the first argument. */
  readonly words?: readonly string[];
  /** Looks up words for the argument that follows `args`. Completion offers none if it fails. */
  readonly suggest?: (typed: Pick<Invocation, "args" | "flags" | "env">) => Promise<string[]>;
  /** The arguments may hold any bytes (lib/bytes/byte-text.ts). Other commands accept only UTF-8. */
  readonly takesBytes?: boolean;
  /** It runs until it is stopped, so its `out` is `streamOutput`. */
  readonly streams?: boolean;
  /** May resolve to an exit code. */
  readonly run?: (invocation: Invocation) => Promise<void> | Promise<number>;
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
  /** It works, and neither help nor completion shows it. */
  readonly hidden?: boolean;
  /** The command contacts no server, so it reads no ETCDCTL_* variables. */
  readonly offline?: boolean;
  readonly load: () => Promise<Command>;
}

/** A program with commands. With `run` and without commands, it is a single command. */
export interface Program extends Pick<Command, "about" | "examples" | "run"> {
  readonly name: string;
  readonly short: string;
  /** The arguments of a single command, for the line after "Usage:". */
  readonly arguments?: string;
  /** As etcd's tools: cobra's help, the usage after a mistake, and a prefix names a command. */
  readonly likeCobra?: boolean;
  /** Prints a mistake, and returns the exit code. `hint` says where the help is. Not with `likeCobra`. */
  readonly refuse?: (mistake: UsageError, hint: string) => number;
  readonly flags: readonly FlagSpec[];
  readonly commands: readonly CommandEntry[];
  /** A line without a command is a mistake. Otherwise it prints the help. */
  readonly needsCommand?: boolean;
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

/** The words that call the command, such as `etcdctl lease grant`. */
export const titleOf = (program: Program, path: readonly Step[]): string =>
  [program.name, ...path.map(({ name }) => name)].join(" ");

/** The flags of the program and of all commands of the path. */
export const flagsOf = (program: Program, path: readonly Step[]): FlagSpec[] => [
  ...program.flags,
  ...path.flatMap(({ command }, at) =>
    // The flags of a command that also runs by itself are its own.
    command.run && at < path.length - 1 ? [] : (command.flags ?? []),
  ),
];

export const isShown = ({ hidden }: { readonly hidden?: boolean }): boolean => hidden !== true;

export const nameOf = (command: Command): string => command.use.split(" ", 1)[0] as string;

/** Requires exactly `count` arguments. The error text is cobra's. */
export const exactArgs =
  (count: number) =>
  (args: readonly string[]): void => {
    if (args.length === count) return;
    const text = `accepts ${count} arg(s), received ${args.length}`;
    throw new UsageError(text);
  };
