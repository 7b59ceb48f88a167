// Finds the command that a command line names.

import { type Command, flagsOf, nameOf, type Program, type Step } from "./command.ts";
import { type FlagSpec, flagNamed } from "./flags.ts";

interface FoundCommand {
  readonly path: Step[];
  /** `argv` without the command's names. */
  readonly rest: string[];
  /** The word in the command's position, if no command has that name. */
  readonly unknown: string | undefined;
}

/** The command's names are the first words that are neither flags nor values of flags. */
export async function findCommand(
  program: Program,
  argv: readonly string[],
): Promise<FoundCommand> {
  const path: Step[] = [];
  const rest: string[] = [];
  if (program.commands.length === 0) return { path, rest: [...argv], unknown: undefined };
  for (let i = 0; i < argv.length; i++) {
    const word = argv[i] as string;
    const last = path.at(-1);
    if (word === "--" || (last !== undefined && last.command.commands === undefined)) {
      return { path, rest: [...rest, ...argv.slice(i)], unknown: undefined };
    }
    if (word.startsWith("-") && word !== "-") {
      rest.push(word);
      const hasValue = i + 1 < argv.length && (await takesNext(word, program, path));
      if (hasValue) rest.push(argv[++i] as string);
      continue;
    }
    const found = await nextStep(program, last, word);
    if (found === undefined) {
      if (last === undefined) return { path, rest, unknown: word };
      return { path, rest: [...rest, ...argv.slice(i)], unknown: undefined };
    }
    path.push(found);
  }
  return { path, rest, unknown: undefined };
}

async function nextStep(
  program: Program,
  last: Step | undefined,
  word: string,
): Promise<Step | undefined> {
  if (last === undefined) {
    const entry = named(program, program.commands, word, (e) => e.name);
    if (entry === undefined) return undefined;
    return { ...entry, offline: entry.offline ?? false, command: await entry.load() };
  }
  const command = named(program, last.command.commands ?? [], word, nameOf);
  return command && { ...last, name: nameOf(command), short: command.short, command };
}

/** Finds an item by its exact name. Cobra also takes an unambiguous prefix. */
function named<T>(
  { likeCobra }: Program,
  list: readonly T[],
  word: string,
  name: (item: T) => string,
): T | undefined {
  const exact = list.find((item) => name(item) === word);
  const begun = list.filter((item) => name(item).startsWith(word));
  return exact ?? (likeCobra && begun.length === 1 ? begun[0] : undefined);
}

/** An unknown flag may belong to a command named later. Cobra assumes that it takes a value. */
async function takesNext(word: string, program: Program, path: readonly Step[]): Promise<boolean> {
  if (word.includes("=") || word === "--help" || word === "-h") return false;
  if (!word.startsWith("--") && word.length > 2) return false;
  let spec = flagNamed(word, flagsOf(program, path));
  if (spec === undefined && !program.likeCobra) {
    const commands = await Promise.all(program.commands.map(({ load }) => load()));
    spec = flagNamed(word, commands.flatMap(allFlags));
  }
  return spec?.type !== "bool" && spec?.whenBare === undefined;
}

const allFlags = ({ flags = [], commands = [] }: Command): FlagSpec[] => [
  ...flags,
  ...commands.flatMap(allFlags),
];
