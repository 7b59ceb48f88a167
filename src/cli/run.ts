// Runs one command line: finds the command, parses its flags, and maps errors to exit codes.

import { goQuote } from "../lib/text/go-quote.ts";
import { type Command, flagsOf, isShown, type Program, type Step, titleOf } from "./command.ts";
import { CommandError, exitCode, UsageError } from "./exit.ts";
import { findCommand } from "./find.ts";
import { Flags, HelpRequested, type ParsedLine, parseFlags, UnknownFlag } from "./flags.ts";
import { heedSignalsAsFirstProcess } from "./interrupt.ts";
import { type Output, streamOutput } from "./output.ts";
import { similarTo } from "./similar.ts";
import { typedArguments, typedEnvironment } from "./typed.ts";

/** Runs the process's arguments (without the program's name) and returns the exit code. */
export async function runProgram(
  program: Program,
  decoded: readonly string[],
  env: NodeJS.ProcessEnv,
  out: Output,
): Promise<number> {
  heedSignalsAsFirstProcess();
  try {
    return await runLine(program, decoded, env, out);
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    if (error.printsMessage) out.error(`Error: ${error.message}\n`);
    return error.code;
  }
}

/** Throws CommandError, also if the help cannot be written. */
async function runLine(
  program: Program,
  decoded: readonly string[],
  env: NodeJS.ProcessEnv,
  out: Output,
): Promise<number> {
  const argv = typedArguments(decoded);
  if (argv === undefined) {
    out.error("Error: an argument is not valid UTF-8, and /proc/self/cmdline cannot be read\n");
    return exitCode.badArgs;
  }
  if (argv[0] === "__complete" || argv[0] === "__completeNoDesc") {
    const { complete } = await import("./complete.ts");
    return complete(program, argv.slice(1), argv[0] === "__complete", env, out);
  }
  let found = await findCommand(program, argv);
  if (found.unknown === "help" && !program.likeCobra) {
    // `rest` holds the flags before the word.
    found = await findCommand(program, [...argv.toSpliced(found.rest.length, 1), "--help"]);
  }
  const { path, rest, unknown } = found;
  if (unknown !== undefined && program.likeCobra) {
    const { unknownCommand } = await import("./help.ts");
    out.error(unknownCommand(program, unknown));
    return exitCode.error;
  }
  if (path[0]?.name === "help") {
    return helpCommand(
      program,
      rest.filter((word) => !word.startsWith("-")),
      out,
    );
  }
  try {
    if (unknown !== undefined) throw unknownCommandIn(program, unknown);
    return (await runCommand(program, path, rest, typedEnvironment(env), out)) ?? exitCode.success;
  } catch (error) {
    if (error instanceof HelpRequested) {
      const help = program.likeCobra
        ? (await import("./help.ts")).help
        : (await import("./own-help.ts")).ownHelp;
      out.text(help(program, path));
      return exitCode.success;
    }
    if (error instanceof UsageError && !program.likeCobra) return refuse(program, path, error, out);
    throw error;
  }
}

const commandNames = ({ commands }: Program): string[] =>
  commands.filter(isShown).map(({ name }) => name);

function unknownCommandIn(program: Program, word: string): UsageError {
  const names = commandNames(program);
  const advice = didYouMean(word, names) || `. Use one of ${names.join(", ")}`;
  return new UsageError(`unknown command ${goQuote(word)}${advice}`);
}

function didYouMean(word: string, names: readonly string[]): string {
  const close = similarTo(word, names).slice(0, 3);
  return close.length === 0 ? "" : `. Did you mean ${close.join(" or ")}?`;
}

function refuse(program: Program, path: readonly Step[], mistake: UsageError, out: Output): number {
  if (mistake instanceof UnknownFlag && mistake.word.startsWith("--")) {
    const names = flagsOf(program, path)
      .filter(isShown)
      .map(({ name }) => `--${name}`);
    mistake.message += didYouMean(mistake.word, names);
  }
  const hint = `Run "${titleOf(program, path)} --help" for usage.`;
  if (program.refuse) return program.refuse(mistake, hint);
  out.error(`Error: ${mistake.message}\n${hint}\n`);
  return mistake.code;
}

async function runCommand(
  program: Program,
  path: readonly Step[],
  rest: readonly string[],
  env: NodeJS.ProcessEnv,
  out: Output,
): Promise<number | undefined> {
  const step = path.at(-1);
  const command: Omit<Command, "use" | "commands"> = step?.command ?? program;
  const specs = flagsOf(program, path);
  const inherited = specs.filter((it) => !step?.command.flags?.includes(it));
  const flags = new Flags(specs);
  const { args, dashAt } = await checked(program, path, out, () => {
    const parsed = parseFlags(rest, flags);
    if (step === undefined && program.needsCommand) {
      throw new UsageError(`name a command, one of ${commandNames(program).join(", ")}`);
    }
    if (command.run === undefined) throw new HelpRequested();
    requireFlags(flags);
    if (command.takesBytes !== true) refuseBytes(rest);
    command.checkArgs?.(parsed.args);
    return parsed;
  });
  const invocation = {
    args,
    dashAt,
    flags,
    inherited,
    env,
    out: command.streams ? streamOutput : out,
  };
  if (step?.offline !== true) await program.prepare?.(invocation);
  return (await command.run?.(invocation)) ?? undefined;
}

/** Runs `parse`. If the command line is invalid, cobra prints the error and the usage. */
async function checked(
  program: Program,
  path: readonly Step[],
  out: Output,
  parse: () => ParsedLine,
): Promise<ParsedLine> {
  try {
    return parse();
  } catch (error) {
    if (!(error instanceof CommandError) || !program.likeCobra) throw error;
    const { usage } = await import("./help.ts");
    out.error(`Error: ${error.message}\n${usage(program, path)}\n`);
    throw new CommandError(error.code, error.message, { printsMessage: false });
  }
}

/**
 * Rejects arguments that are not UTF-8. Go's client also rejects them, but only when it sends them.
 */
function refuseBytes(words: readonly string[]): void {
  const word = words.find((word) => !word.isWellFormed());
  if (word === undefined) return;
  throw new UsageError(`argument ${goQuote(word)} is not valid UTF-8`, exitCode.badArgs);
}

function requireFlags(flags: Flags): void {
  const missing = flags.specs.filter((s) => s.required === true && !flags.changed(s.name));
  if (missing.length === 0) return;
  const names = missing.map((s) => `"${s.name}"`).join(", ");
  throw new UsageError(`required flag(s) ${names} not set`);
}

async function helpCommand(
  program: Program,
  topic: readonly string[],
  out: Output,
): Promise<number> {
  const { help, usage } = await import("./help.ts");
  const { path, rest, unknown } = await findCommand(program, topic);
  if (unknown === undefined && rest.length === 0) out.text(help(program, path));
  else {
    const words = topic.map((word) => `\`${word}\``).join(" ");
    out.error(`Unknown help topic [${words}]\n${usage(program, [])}`);
  }
  return exitCode.success;
}

/** `etcdctl options`: lists the global flags. */
export const optionsCommand: Command = {
  use: "options",
  run: async ({ inherited, out }) => {
    const { flagLines } = await import("./help.ts");
    out.text(`The following options can be passed to any command:\n\n${flagLines(inherited)}`);
  },
};
