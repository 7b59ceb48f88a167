// The hidden `__complete` command, which shell completion scripts call.

import { type Command, flagsOf, isShown, nameOf, type Program } from "./command.ts";
import { findCommand } from "./find.ts";
import { type FlagSpec, Flags, flagNamed, parseFlags } from "./flags.ts";
import type { Output } from "./output.ts";

/** What the shell does besides offering the words (cobra's ShellCompDirective). */
const directives = { default: 0, noFiles: 4 } as const;

interface Candidate {
  readonly word: string;
  readonly about: string;
}

/**
 * Prints the candidates for the last word, one per line, and then a directive for the shell. The
 * completion scripts of etcd's tools accept this output too.
 */
export async function complete(
  program: Program,
  words: readonly string[],
  withDescriptions: boolean,
  env: NodeJS.ProcessEnv,
  out: Output,
): Promise<number> {
  const typed = words.at(-1) ?? "";
  // bash makes three words of --flag=value.
  const before = words
    .slice(0, -1)
    .filter((word, at) => word !== "=" || !words[at - 1]?.startsWith("--"));
  const { candidates, directive } = await candidatesFor(program, before, typed, env);
  for (const { word, about } of candidates) {
    if (!word.startsWith(typed)) continue;
    out.text(withDescriptions && about !== "" ? `${word}\t${about}\n` : `${word}\n`);
  }
  out.text(`:${directive}\n`);
  const name = directive === directives.noFiles ? "NoFileComp" : "Default";
  out.error(`Completion ended with directive: ShellCompDirective${name}\n`);
  return 0;
}

async function candidatesFor(
  program: Program,
  before: readonly string[],
  typed: string,
  env: NodeJS.ProcessEnv,
): Promise<{ candidates: Candidate[]; directive: number }> {
  const none = { candidates: [], directive: directives.noFiles };
  const { path, rest, unknown } = await findCommand(program, before);
  if (unknown !== undefined) return none;
  const command = path.at(-1)?.command;
  const specs = flagsOf(program, path);
  const awaited = flagAwaitingValue(before.at(-1), specs);
  if (awaited !== undefined) return values(awaited, "");
  if (typed.startsWith("-")) {
    const equals = typed.indexOf("=");
    const spec = equals > 0 ? flagNamed(typed.slice(0, equals), specs) : undefined;
    if (spec !== undefined) return values(spec, typed.slice(0, equals + 1));
    return { candidates: flagWords(specs), directive: directives.noFiles };
  }
  const positional = rest.filter((word) => !word.startsWith("-")).length;
  if (path.length === 0) return { ...none, candidates: entries(program) };
  if (command?.suggest !== undefined) {
    return { ...none, candidates: await suggestions(command, rest, new Flags(specs), env) };
  }
  if (command?.commands !== undefined) return { ...none, candidates: subcommands(command) };
  if (command?.words !== undefined) {
    const words = positional === 0 ? command.words : [];
    return { ...none, candidates: words.map((word) => ({ word, about: "" })) };
  }
  return { candidates: [], directive: directives.default };
}

async function suggestions(
  command: Command,
  words: readonly string[],
  flags: Flags,
  env: NodeJS.ProcessEnv,
): Promise<Candidate[]> {
  try {
    const { args } = parseFlags(words, flags);
    const found = (await command.suggest?.({ args, flags, env })) ?? [];
    const candidates = found.map((word) => ({ word, about: "" }));
    return args.length === 0 ? [...subcommands(command), ...candidates] : candidates;
  } catch {
    // A message would garble the line that the user is typing.
    return [];
  }
}

function flagAwaitingValue(
  word: string | undefined,
  specs: readonly FlagSpec[],
): FlagSpec | undefined {
  if (word === undefined || !word.startsWith("-") || word.includes("=")) return undefined;
  const spec = flagNamed(word, specs);
  return spec?.type === "bool" ? undefined : spec;
}

/** Offers the flag's listed values, or file names if it lists none. */
function values(spec: FlagSpec, lead: string): { candidates: Candidate[]; directive: number } {
  const candidates = (spec.values ?? []).map((value) => ({ word: lead + value, about: "" }));
  return { candidates, directive: spec.values ? directives.noFiles : directives.default };
}

const flagWords = (specs: readonly FlagSpec[]): Candidate[] => [
  ...specs.filter(isShown).map((s) => ({ word: `--${s.name}`, about: s.usage })),
  { word: "--help", about: "help" },
];

const entries = (program: Program): Candidate[] =>
  program.commands.filter(isShown).map((c) => ({ word: c.name, about: c.short }));

const subcommands = (command: Command): Candidate[] =>
  (command.commands ?? []).map((c) => ({ word: nameOf(c), about: c.short }));
