/** The help texts of the v2 commands. */

import type { FlagSpec } from "../../cli/index.ts";
import type { V2Command } from "./command.ts";

/** The help of a command or group. `path` is its full name, such as "etcdctl member add". */
export function help(path: string, { short, args, flags = [], commands = [] }: V2Command): string {
  const options = flags.length > 0 ? " [options]" : "";
  const operands = commands.length > 0 ? "command [arguments...]" : (args ?? "");
  const sections: [string, string[]][] = [
    ["NAME", [`${path} - ${short}`]],
    ["USAGE", [`${path}${options} ${operands}`.trimEnd()]],
    ["COMMANDS", columns(commands.map((it) => [it.name, it.short]))],
    [commands.length > 0 ? "GLOBAL OPTIONS" : "OPTIONS", columns(flags.map(flagRow))],
  ];
  return sections
    .filter(([, lines]) => lines.length > 0)
    .map(([title, lines]) => `${title}:\n${lines.map((line) => `   ${line}\n`).join("")}`)
    .join("\n");
}

function flagRow(spec: FlagSpec): [string, string] {
  const names = [spec.name, spec.short]
    .filter((name) => name !== undefined)
    .map(
      (name) => `${name.length === 1 ? "-" : "--"}${name}${spec.type === "bool" ? "" : " value"}`,
    );
  const hasDefault = !["", "0", "false"].includes(spec.default);
  return [names.join(", "), hasDefault ? `${spec.usage} (default: ${spec.default})` : spec.usage];
}

function columns(rows: readonly [string, string][]): string[] {
  const width = Math.max(...rows.map(([left]) => left.length));
  return rows.map(([left, right]) => `${left.padEnd(width)}  ${right}`);
}
