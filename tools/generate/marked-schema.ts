// Writes a shared schema between the lines `# begin NAME (USE)` and `# end NAME` of a definition.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parse, stringify } from "yaml";

export const readSharedSchema = <T>(name: string): T =>
  parse(readFileSync(join(import.meta.dirname, `${name}-schema.yaml`), "utf8"));

export function withMarkedSchema(
  definition: string,
  name: string,
  schemaFor: (use: string) => object,
): string {
  const marked = new RegExp(`^( +)# begin ${name} \\((\\w+)\\).*?# end ${name}$`, "gms");
  return definition.replace(marked, (_, indent: string, use: string) => {
    const text = stringify(schemaFor(use), { aliasDuplicateObjects: false, lineWidth: 0 });
    const begin = `# begin ${name} (${use}): generated from tools/generate/${name}-schema.yaml`;
    return `${begin}\n${text}# end ${name}`.replace(/^/gm, indent);
  });
}
