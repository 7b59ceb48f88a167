// Writes the schema of storage-schema.yaml between the markers of a definition.

import assert from "node:assert/strict";
import { readSharedSchema, withMarkedSchema } from "./marked-schema.ts";

type ByKind = Readonly<Record<string, { readonly properties: object }>>;

export const storageSchema = readSharedSchema<Record<"kinds" | "inRestores", ByKind>>("storage");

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

/** The generated text ends inside `properties`, so a definition can add its own after the marker. */
export const withStorageSchema = (definition: string): string =>
  withMarkedSchema(definition, "storage", (use) => {
    assert.ok(use === "backup" || use === "restore" || use === "bootstrap", `unknown use "${use}"`);
    const { message, properties } = uses[use === "bootstrap" ? "restore" : use];
    const check = use === "bootstrap" ? mergeable : { rule: `${count} == 1` };
    return { "x-kubernetes-validations": [{ ...check, message }], properties };
  });
