// The TypeScript types of the resources. See src/operator/DESIGN.md#types.

import assert from "node:assert/strict";
import { dirname, relative } from "node:path";
import type { Definition, Schema } from "./read-crds.ts";
import { HintTable, type TypeHints } from "./type-hints.ts";
import {
  declarationText,
  laidOut,
  lineWidth,
  type Replacement,
  TypeWriter,
  withoutComments,
} from "./type-writer.ts";

const specFile = "src/operator/types/generated/spec.ts";
const statusFile = "src/operator/types/generated/status.ts";
const checksFile = "tools/generate/test/hinted-types.ts";

const warning = `// Generated from crds/ and tools/generate/type-hints.yaml by \`npm run generate\`. Do not edit.`;
const terms =
  "Times are RFC 3339. src/operator/DESIGN.md#terms and docs/concepts.md define the terms.";

/** Path, from the root, and text of each file. Throws if a hint does not fit the definitions. */
export function resourceTypes(
  definitions: readonly Pick<Definition, "kind" | "schema">[],
  hints: TypeHints,
): Record<string, string> {
  const table = new HintTable(hints.fields);
  const writer = new TypeWriter(table);
  const byName = definitions.toSorted((a, b) => a.kind.localeCompare(b.kind));

  /** Returns the types that this part is the first to use. */
  const declare = (part: "spec" | "status", suffix: string): Map<string, string> => {
    const earlier = writer.declarations.size;
    for (const { kind, schema } of byName) {
      const path = `${kind}.${part}`;
      const hint = { ...table.at(path), name: kind + suffix };
      writer.typeOf(schema.properties?.[part] ?? {}, path, hint);
    }
    const added = [...writer.declarations].slice(earlier);
    return new Map(added.map(([name, type]) => [name, declarationText(name, type)]));
  };
  const spec = declare("spec", "Spec");
  const status = declare("status", "Status");
  const unused = table.unusedKeys().join(", ");
  assert.ok(unused === "", `type-hints.yaml: no field's path ends with ${unused}`);

  const imports = {
    ...hints.imports,
    [specFile]: [...spec.keys()],
    "tools/generate/test/schema-fit.ts": ["NoMismatch", "Mismatch"],
  };
  const file = (path: string, purpose: string, parts: Iterable<string>) => {
    const code = [...parts].join("\n\n");
    const head = `${warning}\n// ${purpose}\n\n${importLines(path, code, imports)}`;
    return { [path]: laidOut(`${head}\n${code}\n`) };
  };
  return {
    ...file(specFile, terms, spec.values()),
    ...file(statusFile, terms, status.values()),
    ...file(
      checksFile,
      "The compiler fails here if a handwritten type and the schema that it stands for differ.",
      checksOf(writer.replacements),
    ),
  };
}

/** Imports the names that `code` uses. */
function importLines(path: string, code: string, modules: TypeHints["imports"]): string {
  const used = new Set(withoutComments(code).match(/(?<!")\b\w+/g));
  return Object.entries(modules)
    .map(([module, all]) => {
      const names = all.filter((it) => used.has(it)).sort();
      if (module === path || names.length === 0) return "";
      const from = module.endsWith(".ts")
        ? relative(dirname(path), module).replace(/^(?!\.)/, "./")
        : module;
      const line = `import type { ${names.join(", ")} } from "${from}";\n`;
      if (line.length <= lineWidth) return line;
      return `import type {\n${names.map((it) => `  ${it},\n`).join("")}} from "${from}";\n`;
    })
    .join("");
}

function checksOf(replacements: readonly Replacement[]): string[] {
  const alike = Map.groupBy(replacements, ({ type, schemaType }) => `${type}, ${schemaType}`);
  return [...alike].map(([pair, fields]) => {
    const comment = `/** ${fields.map(({ path }) => path).join(", ")} */`;
    const name = fields[0]?.path.replaceAll(".", "_");
    return `${comment}\nexport type ${name} = NoMismatch<Mismatch<${pair}>>;`;
  });
}

/** A value that has every field of the schema. The check reads only names, so the leaves are null. */
function skeleton({ properties, items, additionalProperties }: Schema): unknown {
  if (properties !== undefined)
    return Object.fromEntries(Object.entries(properties).map(([name, it]) => [name, skeleton(it)]));
  const inner = skeletonOrNull(items ?? additionalProperties);
  if (inner === null) return null;
  return items === undefined ? { key: inner } : [inner];
}

const skeletonOrNull = (schema: Schema | undefined): unknown => (schema ? skeleton(schema) : null);

/** For the operator's check of the installed definitions. */
export function allFieldsFile(definitions: readonly Definition[]): string {
  const rows = definitions.map(({ kind, schema: { properties = {} } }) => {
    const { spec, status } = properties;
    const fields = { spec: skeletonOrNull(spec), status: skeletonOrNull(status) };
    return `  ${kind}: ${JSON.stringify(fields)},\n`;
  });
  return `// Generated from crds/ by \`npm run generate\`. Do not edit.

/** By kind: a spec and a status with every field of the CRD. */
export const allFields: Readonly<Record<string, object>> = {
${rows.join("")}};
`;
}
