// The help of Quoin's own programs: examples, then the flags in the order of their declaration.

import { flagsOf, isShown, nameOf, type Program, type Step, titleOf } from "./command.ts";
import type { FlagSpec } from "./flags.ts";
import { defaultOf, typeName } from "./help.ts";

const lineWidth = 100;
/** A longer name gets a line of its own. */
const nameWidthMax = 34;

type Row = readonly [name: string, text: string];

export function ownHelp(program: Program, path: readonly Step[]): string {
  const step = path.at(-1);
  const { about, examples = [] } = step?.command ?? program;
  const title = titleOf(program, path);
  const commands: readonly { name: string; short: string; group?: string }[] = step
    ? (step.command.commands ?? []).map((it) => ({ name: nameOf(it), short: it.short }))
    : program.commands.filter(isShown);
  const own = step
    ? step.command.run && `${titleOf(program, path.slice(0, -1))} ${step.command.use} [flags]`
    : program.run && [title, program.arguments ?? [], "[flags]"].flat().join(" ");
  const usages = [
    ...new Set([own ?? [], commands.length > 0 ? `${title} COMMAND [flags]` : []].flat()),
  ];
  const inherited = flagsOf(program, path).filter((it) => !step?.command.flags?.includes(it));
  const flags = [
    ...(step?.command.flags ?? []),
    ...inherited.map((it) => (program.run ? it : { section: "Global flags", ...it })),
  ].filter(isShown);
  const sections = [
    `${step?.short ?? program.short}\n`,
    ...(about?.split("\n").map((it) => `${wrapped(it, lineWidth).join("\n")}\n`) ?? []),
    `Usage:\n${usages.map((it) => `  ${it}\n`).join("")}`,
    ...tables(
      commands,
      (it) => it.group ?? "Commands",
      (it) => [it.name, it.short],
    ),
    ...examples.map(
      ([purpose, line], at) => `${at ? "" : "Examples:\n"}  # ${purpose}\n  ${line}\n`,
    ),
    ...tables(
      flags.filter((it) => !it.section),
      () => "Flags",
      flagRow,
    ),
    ...tables(
      flags.filter((it) => it.section),
      (it) => it.section ?? "",
      flagRow,
    ),
  ];
  if (commands.length > 0)
    sections.push(`Run "${title} COMMAND --help" for its flags and examples.\n`);
  return sections.join("\n");
}

export function flagRow(spec: FlagSpec): Row {
  const value = spec.type === "bool" ? "" : `=${spec.placeholder ?? typeName(spec).toUpperCase()}`;
  const name = `${spec.short ? `-${spec.short}, ` : "    "}--${spec.name}${value}`;
  return [name, spec.usage + defaultOf(spec).replaceAll('"', "")];
}

/** One table for each heading, in the order in which the headings first occur. */
function tables<T>(
  items: readonly T[],
  headingOf: (item: T) => string,
  rowOf: (item: T) => Row,
): string[] {
  return [...Map.groupBy(items, headingOf)].map(([heading, group]) => {
    const rows = group.map(rowOf);
    const width = Math.max(0, ...rows.map(([{ length }]) => (length > nameWidthMax ? 0 : length)));
    const indent = `\n${" ".repeat(width + 4)}`;
    const lines = rows.map(([name, text]) => {
      const lead = name.length > width ? name + indent : name.padEnd(width + 2);
      return `  ${lead}${wrapped(text, lineWidth - width - 4).join(indent)}\n`;
    });
    return `${heading}:\n${lines.join("")}`;
  });
}

function wrapped(text: string, width: number): string[] {
  const lines: string[] = [];
  for (const word of text.split(" ")) {
    const last = lines.at(-1);
    if (last === undefined || last.length + word.length >= width) lines.push(word);
    else lines[lines.length - 1] = `${last} ${word}`;
  }
  return lines;
}
