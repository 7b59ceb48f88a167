// Reads the API reference as a reader does, through its links, and compares it with the definitions.

import assert from "node:assert/strict";
import { test } from "node:test";
import { apiPage } from "../api-page.ts";
import { readDefinitions, type Schema } from "../read-crds.ts";

const definitions = readDefinitions();
const page = apiPage(definitions);
const sections = page.split(/^#+ /m).map((text) => text.split("\n"));
const linksIn = (text: string): string[] => text.match(/(?<=\[)\w+(?=\]\(#)/g) ?? [];

/** What a section and the types that it links to say, each text with the path that it is about. */
function* read(heading: string, path: string): Generator<[path: string, text: string]> {
  const [, ...lines] = sections.find(([it]) => it === heading) ?? assert.fail(heading);
  for (const line of lines.filter((it) => !/^\| (Field|---) /.test(it))) {
    const [, name, type = line] = /^\| \**([^ *]+)\** \| (.*?) \|/.exec(line) ?? [];
    const own = name === undefined ? path : `${path}.${name.replace(/\[\]|\{\}/g, "")}`;
    yield [own, line.replaceAll("\\|", "|").replaceAll("&lt;", "<")];
    if (type.includes("`{name}`")) yield [`${own}.name`, "| **name** | string |"];
    for (const link of linksIn(type)) yield* read(link, own);
  }
}

/** A list or a map, and what it holds. */
function layersOf(schema: Schema): Schema[] {
  const inner = schema.items ?? schema.additionalProperties;
  return [schema, ...(inner ? layersOf(inner) : [])];
}

function* fieldsOf(
  schema: Schema,
  path: string,
  isRequired = false,
): Generator<{ path: string; layers: Schema[]; isRequired: boolean }> {
  const layers = layersOf(schema);
  yield { path, layers, isRequired };
  const { properties = {}, required = [] } = layers.at(-1) ?? {};
  for (const [name, field] of Object.entries(properties)) {
    yield* fieldsOf(field, `${path}.${name}`, required.includes(name));
  }
}

const rulesOf = (it: Schema): string[] =>
  (it["x-kubernetes-validations"] ?? []).map(({ message }) => `Rule: ${message}`);

const factsOf = (it: Schema): string[] =>
  [it.description, JSON.stringify(it.default), it.pattern, it.enum, rulesOf(it)]
    .concat(
      [it.minimum, it.maximum, it.minItems, it.maxItems, it.maxProperties].map((n) =>
        n?.toString(),
      ),
    )
    .flat()
    .filter((fact) => fact !== undefined)
    .map((fact) => String(fact).replace(/\s+/g, " ").trim());

for (const { kind, schema } of definitions) {
  for (const part of ["spec", "status"]) {
    test(`${kind} ${part} leads to exactly its fields, with their descriptions, defaults and rules`, () => {
      const printed = Map.groupBy(read(`${kind} ${part}`, part), ([path]) => path);
      const fields = [...fieldsOf(schema.properties?.[part] ?? {}, part)];
      assert.deepEqual([...printed.keys()].sort(), fields.map(({ path }) => path).sort());
      for (const { path, layers, isRequired } of fields) {
        const text = (printed.get(path) ?? []).map(([, line]) => line).join("\n");
        for (const fact of layers.flatMap(factsOf))
          assert.ok(text.includes(fact), `${path}: ${fact}`);
        assert.equal(text.split("Rule: ").length - 1, layers.flatMap(rulesOf).length, path);
        assert.equal(text.startsWith("| **"), isRequired, path);
      }
    });
  }
}

test("each shared type has a name of its own, is printed once, and has several uses", () => {
  const types = sections.slice(sections.findIndex(([it]) => it === "Shared types") + 1);
  const names = types.map(([name]) => name);
  assert.ok(names.length > 0);
  assert.deepEqual(names, [...new Set(names)], "add a name to typeNames in api-page.ts");
  assert.equal(new Set(types.map((lines) => lines.slice(1).join(""))).size, types.length);
  for (const name of names) assert.ok(linksIn(page).filter((it) => it === name).length > 1, name);
});
