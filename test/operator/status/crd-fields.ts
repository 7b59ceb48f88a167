// Treats a spec or a status as a strict write does: it gets the CRD's defaults, and an unknown field throws.

import { readdirSync, readFileSync } from "node:fs";
import { parse } from "yaml";
import { root } from "../../../rigs/checkout.ts";

interface Schema {
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly items?: Schema;
  readonly default?: unknown;
  readonly "x-kubernetes-preserve-unknown-fields"?: boolean;
}

/** By kind. */
const schemas = new Map<string, Schema>(
  readdirSync(`${root}/crds`).map((file) => {
    const { spec } = parse(readFileSync(`${root}/crds/${file}`, "utf8"), { maxAliasCount: -1 });
    return [spec.names.kind, spec.versions[0].schema.openAPIV3Schema];
  }),
);

function fitted(value: unknown, schema: Schema | undefined, path: string): unknown {
  if (Array.isArray(value)) return value.map((it) => fitted(it, schema?.items, path));
  if (typeof value !== "object" || value === null || !schema?.properties) return value;
  const fields: Record<string, unknown> = { ...value };
  for (const [name, field] of Object.entries(fields)) {
    const isKnown = name in schema.properties || schema["x-kubernetes-preserve-unknown-fields"];
    if (field !== undefined && !isKnown) throw new Error(`the CRD lacks ${path}.${name}`);
  }
  for (const name in schema.properties) {
    const field = fields[name] ?? schema.properties[name]?.default;
    if (field !== undefined)
      fields[name] = fitted(field, schema.properties[name], `${path}.${name}`);
  }
  return fields;
}

export const admitted = (kind: string, part: "spec" | "status", value: unknown): unknown =>
  fitted(value, schemas.get(kind)?.properties?.[part], `${kind}.${part}`);
