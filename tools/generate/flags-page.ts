// Builds docs/flags.md from the server's flag table.

import { gateTable } from "../../src/server/config/feature-gates.ts";
import { fileKeys, refusedKeys } from "../../src/server/config/file-keys.ts";
import type { FlagType, ServerFlag } from "../../src/server/config/flag.ts";
import { flagSections, flagTable, renamedFlags } from "../../src/server/config/flag-table.ts";
import { obsoleteFlags } from "../../src/server/config/ignored-flags.ts";
import { code, table } from "./markdown.ts";

const introduction = `# Server flags

<!-- Generated from src/server/config/flag-table.ts by \`npm run generate\`. Do not edit. -->

\`etcd\` and \`quoin server\` take the flags of etcd 3.7, [those of 3.5 and 3.6](#flags-of-etcd-35-and-36), and a few of their own. There are three ways to set a flag:

| Where | Example | Note |
| --- | --- | --- |
| Command line | \`--data-dir=/var/lib/etcd\` | To turn a boolean off, write \`--pre-vote=false\`. |
| Environment | \`ETCD_DATA_DIR=/var/lib/etcd\` | Setting both a flag and its variable is an error. |
| [Configuration file](#configuration-file) | \`data-dir: /var/lib/etcd\` | All other flags and variables are then ignored. |

Lists are separated by commas. A duration needs a unit, as in \`300ms\` or \`1h30m\`.
The server exits with code 2 if the command line does not parse, and with code 1 if it rejects the configuration.`;

const notes: Readonly<Record<string, string>> = {
  "Accepted without effect": "A value other than the default logs a warning.",
  "Not supported": "With a value other than the default, the server does not start.",
};

const typeNames: Partial<Record<FlagType, string>> = {
  bool: "boolean",
  uint: "integer",
  int: "integer",
  uint32: "integer",
  urls: "URLs",
  origins: "URLs",
  set: "list",
  gates: "list",
};

export function flagsPage(): string {
  const sections = Object.entries(flagSections).flatMap(([title, rows]) => [
    `## ${title}`,
    notes[title] ?? "",
    table(["Flag", "Type", "Default", "Description"], Object.values(rows).map(flagRow)),
  ]);
  const gates = gateTable.map(({ name, initial, isIgnored, help }) => [
    code(name),
    code(String(initial)),
    prose(isIgnored ? `No effect. ${help}` : help),
  ]);
  const obsolete = obsoleteFlags.map(({ name }) => code(`--${name}`)).join(", ");
  const blocks = [
    introduction,
    ...sections,
    "## Flags of etcd 3.5 and 3.6",
    "These earlier names work as flags, variables and keys of the configuration file, and each logs a warning. If the new flag is set too, it wins. A gate wins if it differs from its default.",
    table(
      ["Earlier flag", "New flag"],
      renamedFlags.map(({ name, help }) => [code(`--${name}`), code(help)]),
    ),
    "The flags of the v2 proxy and of v2 discovery are [accepted without effect](#accepted-without-effect) or [not supported](#not-supported).",
    "## Obsolete flags",
    `These are accepted and ignored, as in etcd: ${obsolete}.`,
    "## Feature gates",
    "Example: `--feature-gates=InitialCorruptCheck=true,LeaseCheckpoint=true`.",
    table(["Gate", "Default", "Description"], gates),
    "## Configuration file",
    "The file of `--config-file` is YAML or JSON. Its keys are flag names without the leading dashes, in any letter case. A duration without a unit is in nanoseconds. An item of a list may contain commas. Each key that Quoin does not read is named in a warning. As in etcd, allowed names have no effect on a port that asks for no certificate.",
    "As in etcd, a repeated key or section replaces the earlier one whole, and only the first YAML document is read. Each key that is dropped in this way is named in a warning. The start stops if the dropped key would have kept someone out: it demands TLS or client certificates, names another CA or revocation list, listens on loopback or on one address where the member would listen more widely, or allows fewer names, hosts, origins, ciphers or TLS versions.",
    "These keys of etcd work too. A dot stands for one level of nesting. They override a key with the flag's name, but overriding a restriction of access stops the start.",
    table(["Key", "Flag"], Object.entries(fileKeys).map(keyRow)),
    "These keys restrict access, and Quoin does not read them. So a value stops the start.",
    table(
      ["Key", "Use instead"],
      Object.entries(refusedKeys).map((row) => row.map(code)),
    ),
  ];
  return `${blocks.filter((block) => block !== "").join("\n\n")}\n`;
}

function flagRow({ name, type, initial, help, words }: ServerFlag): string[] {
  const values = typeNames[type] ?? words?.map(code).join(", ") ?? type;
  return [code(`--${name}`), values, code(initial), prose(help)];
}

function keyRow([key, { name, help }]: [string, ServerFlag]): string[] {
  return [code(key), flagTable.has(name) ? code(`--${name}`) : `None. ${help}`];
}

/** Marks flag names as code, and also words that Markdown would read as emphasis. */
const prose = (help: string): string => help.replace(/--[a-z\d-]+|\*|\b_\S*\w/g, code);
