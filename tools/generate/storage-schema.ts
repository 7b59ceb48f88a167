// Writes the schema of storage-schema.yaml between the markers of a definition.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parse, stringify } from "yaml";

type ByKind = Readonly<Record<string, { readonly properties: object }>>;

export const storageSchema: { readonly kinds: ByKind; readonly inRestores: ByKind } = parse(
  readFileSync(join(import.meta.dirname, "storage-schema.yaml"), "utf8"),
);

const names = Object.keys(storageSchema.kinds);
const list = (words: string[], type: "conjunction" | "disjunction"): string =>
  new Intl.ListFormat("en-GB", { type }).format(words);

const uses = {
  backup: {
    properties: storageSchema.kinds,
    message: `set exactly one of ${list(
      names.map((name) => `destination.${name}`),
      "conjunction",
    )}`,
  },
  restore: {
    properties: { ...storageSchema.kinds, ...storageSchema.inRestores },
    message: `name exactly one storage: ${list(names, "disjunction")}`,
  },
};

const count = `[${names.map((name) => `has(self.${name})`).join(", ")}].filter(x, x).size()`;
/** An apply may merge a manifest's storage with that of a restore or a switchover. */
const mergeable = {
  rule: `${count} == 1 || (${count} == 2 && (oldSelf.?key.hasValue() || oldSelf.?cluster.hasValue()))`,
  optionalOldSelf: true,
};
const marked = /^( +)# begin storage \((backup|restore|bootstrap)\).*?# end storage$/gms;

/** The generated text ends inside `properties`, so a definition can add its own after the marker. */
export function withStorageSchema(definition: string): string {
  return definition.replace(marked, (_, indent: string, use: keyof typeof uses | "bootstrap") => {
    const { message, properties } = uses[use === "bootstrap" ? "restore" : use];
    const check = use === "bootstrap" ? mergeable : { rule: `${count} == 1` };
    const schema = { "x-kubernetes-validations": [{ ...check, message }], properties };
    const text = stringify(schema, { aliasDuplicateObjects: false, lineWidth: 0 });
    const begin = `# begin storage (${use}): generated from tools/generate/storage-schema.yaml`;
    return `${begin}\n${text}# end storage`.replace(/^/gm, indent);
  });
}
