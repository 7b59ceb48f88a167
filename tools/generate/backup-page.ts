// Builds the commands and flags at the end of docs/quoin-backup.md from the help of `quoin backup`.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { backupCommands } from "../../src/backup/flags/commands.ts";
import { isShown, nameOf, type Subcommand } from "../../src/cli/command.ts";
import { flagRow } from "../../src/cli/own-help.ts";
import { code, table } from "./markdown.ts";
import { root } from "./read-crds.ts";

export const backupPagePath = "docs/quoin-backup.md";

/** The text above this line is written by hand. */
const marker =
  "<!-- The rest is generated from src/backup/flags/commands.ts by `npm run generate`. Do not edit. -->";

/** The flags that a command's help lists under one heading. */
interface Group {
  readonly title: string;
  /** What the heading has in brackets. */
  readonly note: string;
  readonly rows: string[][];
}

export function backupPage(): string {
  const [byHand = "", generated] = readFileSync(join(root, backupPagePath), "utf8").split(marker);
  assert.ok(generated !== undefined, `${backupPagePath} lacks the line ${marker}`);
  const all: (Subcommand & { hidden?: boolean })[] = Object.values(backupCommands);
  const commands = all.filter(isShown);
  const shared = sharedGroups(commands);
  const blocks = [
    marker,
    "## Commands",
    table(
      ["Command", "Purpose"],
      commands.map((it) => [`[${code(nameOf(it))}](#${nameOf(it)})`, prose(it.short)]),
    ),
    ...commands.flatMap((command) => commandBlocks(command, shared)),
    "## Flags of several commands",
    ...shared.flatMap(({ title, note, rows }) => [`### ${title}`, note, flagTable(rows)]),
  ];
  return `${byHand}${blocks.filter((block) => block !== "").join("\n\n")}\n`;
}

function commandBlocks(command: Subcommand, shared: Group[]): string[] {
  const isShared = (group: Group): boolean => shared.some((it) => keyOf(it) === keyOf(group));
  const groups = groupsOf(command);
  const links = groups
    .filter(isShared)
    .map(({ title }) => `[${title}](#${title.toLowerCase().replaceAll(" ", "-")})`);
  const examples = (command.examples ?? []).map(([purpose, line]) => `# ${purpose}\n${line}`);
  return [
    `### ${nameOf(command)}`,
    code(`quoin backup ${command.use}`),
    prose(`${command.short}. ${command.about ?? ""}`.trim()).replaceAll("\n", "\n\n"),
    ["```sh", ...examples, "```"].join("\n"),
    flagTable(groups.filter((it) => !isShared(it)).flatMap((it) => it.rows)),
    links.length === 0 ? "" : `Further flags: ${links.join(", ")}.`,
  ];
}

/** The groups that are the same in several commands. The page has each of them once. */
function sharedGroups(commands: Subcommand[]): Group[] {
  const titled = commands.flatMap(groupsOf).filter(({ title }) => title !== "");
  const shared = [...Map.groupBy(titled, keyOf).values()].flatMap((same) => same.slice(1, 2));
  const titles = shared.map(({ title }) => title);
  assert.deepEqual(titles, [...new Set(titles)], "links need a different title for each group");
  return shared;
}

function groupsOf({ flags = [] }: Subcommand): Group[] {
  const sections = Map.groupBy(flags.filter(isShown), ({ section = "" }) => section);
  return [...sections].map(([section, specs]) => {
    const [title = "", note] = section.split(/ \((.*)\)$/);
    return {
      title,
      note: note === undefined ? "" : prose(`${note.charAt(0).toUpperCase()}${note.slice(1)}.`),
      rows: specs.map(flagRow).map(([name, text]) => [code(name.trim()), prose(text)]),
    };
  });
}

const keyOf = (group: Group): string => JSON.stringify(group);

function flagTable(rows: string[][]): string {
  const escaped = rows.map((cells) => cells.map((cell) => cell.replaceAll("|", "\\|")));
  return rows.length === 0 ? "" : table(["Flag", "Description"], escaped);
}

/** Marks flags, variables, their prefixes and JSON as code, unless the help has done so. */
function prose(help: string): string {
  const words = /`[^`]*`|--[a-z\d-]+|\$[A-Z_]+\*?|\b[A-Z]+_(?!\w)|\{.*?\}/g;
  return help.replace(words, (word) => (word.startsWith("`") ? word : code(word)));
}
