// Reads the custom resource definitions in crds/ for the generators.

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { withJobSchema } from "./job-schema.ts";
import { withStorageSchema } from "./storage-schema.ts";

export const root = join(import.meta.dirname, "..", "..");

/** An OpenAPI schema as definitions hold it. */
export interface Schema {
  readonly type?: string;
  readonly description?: string;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly additionalProperties?: Schema;
  readonly items?: Schema;
  readonly required?: readonly string[];
  readonly nullable?: boolean;
  readonly enum?: readonly (string | number)[];
  readonly default?: unknown;
  readonly format?: string;
  readonly pattern?: string;
  readonly minimum?: number;
  readonly maximum?: number;
  readonly minLength?: number;
  readonly maxLength?: number;
  readonly minItems?: number;
  readonly maxItems?: number;
  readonly minProperties?: number;
  readonly maxProperties?: number;
  readonly anyOf?: readonly Schema[];
  readonly "x-kubernetes-int-or-string"?: boolean;
  readonly "x-kubernetes-preserve-unknown-fields"?: boolean;
  readonly "x-kubernetes-validations"?: readonly {
    readonly rule: string;
    readonly message: string;
  }[];
}

export interface Definition {
  readonly kind: string;
  readonly plural: string;
  readonly shortNames: readonly string[];
  readonly version: string;
  readonly columns: readonly { readonly name: string; readonly priority?: number }[];
  readonly schema: Schema;
}

/** Each file of crds/ by its name, with the current schemas of storages and Jobs in it. */
export const definitionTexts = (): [file: string, text: string][] =>
  readdirSync(join(root, "crds"))
    .sort()
    .map((file) => {
      const text = readFileSync(join(root, "crds", file), "utf8");
      return [file, withJobSchema(withStorageSchema(text))];
    });

/** EtcdCluster comes first. The others are sorted by name. */
export function readDefinitions(): Definition[] {
  return definitionTexts()
    .map(([, text]) => {
      const { names, group, versions } = parse(text).spec;
      const [version] = versions;
      return {
        kind: names.kind,
        plural: names.plural,
        shortNames: names.shortNames ?? [],
        version: `${group}/${version.name}`,
        columns: version.additionalPrinterColumns ?? [],
        schema: version.schema.openAPIV3Schema,
      };
    })
    .sort((a, b) => rank(a.kind).localeCompare(rank(b.kind)));
}

const rank = (kind: string): string => (kind === "EtcdCluster" ? "" : kind);
