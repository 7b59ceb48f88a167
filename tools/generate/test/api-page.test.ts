// Reads the API reference as a reader does, through its links, and compares it with the definitions.

import assert from "node:assert/strict";
import { test } from "node:test";
import { apiPages, limits } from "../api-page.ts";
import { readDefinitions, type Schema } from "../read-crds.ts";

const definitions = readDefinitions();
const pages = apiPages(definitions);
const sectionsOf = (file: string): string[][] =>
  (pages[`docs/api/${file}`] ?? "")
    .split(/^##+ /m)
    .slice(1)
    .map((text) => text.split("\n"));

/** What a section and the sections that it links to say, each text with the path that it is about. */
function* read(
  file: string,
  heading: string,
  path: string,
): Generator<[path: string, text: string]> {
  const [, ...lines] = sectionsOf(file).find(([it]) => it === heading) ?? assert.fail(heading);
  for (const line of lines.filter((it) => !/^\| (Field|---) /.test(it))) {
    const [, name, type = line] = /^\| \**([^ *]+)\** \| \*(.*?)\.\* /.exec(line) ?? [];
    const own = name === undefined ? path : `${path}.${name.replace(/\[\]|\{\}/g, "")}`;
    yield [own, line.replaceAll("\\|", "|").replaceAll("&lt;", "<")];
    if (type.includes("`{name}`")) yield [`${own}.name`, "| **name** | string |"];
    for (const [, title = "", other] of type.matchAll(/\[([\w.]+)\]\(([\w.]*)#/g)) {
      yield* read(other || file, title, own);
    }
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

const messagesOf = (it: Schema): string[] =>
  (it["x-kubernetes-validations"] ?? []).map(({ message }) => message);
const rulesOf = (it: Schema): string[] =>
  messagesOf(it).map((message) => limits[message] ?? message);

/** The limits of rules in a text. A bare number is left out, because `minimum` and `maximum` read alike. */
const limitsIn = (text: string): string[] =>
  text
    .split(/<br>|\.\* | \|$|^- |\n/m)
    .filter((it) => Object.values(limits).includes(it) && !/^At \w+ \d+\.$/.test(it))
    .sort();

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
      const printed = Map.groupBy(read(`${kind.toLowerCase()}.md`, part, part), ([path]) => path);
      const fields = [...fieldsOf(schema.properties?.[part] ?? {}, part)];
      assert.deepEqual([...printed.keys()].sort(), fields.map(({ path }) => path).sort());
      for (const { path, layers, isRequired } of fields) {
        const text = (printed.get(path) ?? []).map(([, line]) => line).join("\n");
        for (const fact of layers.flatMap(factsOf))
          assert.ok(text.includes(fact), `${path}: ${fact}`);
        assert.deepEqual(limitsIn(text), limitsIn(layers.flatMap(rulesOf).join("\n")), path);
        assert.equal(text.startsWith("| **"), isRequired, path);
      }
    });
  }
}

test("each shared type has a name of its own, is printed once, and has several uses", () => {
  const types = sectionsOf("types.md");
  const names = types.map(([name]) => name);
  assert.ok(names.length > 0);
  assert.deepEqual(names, [...new Set(names)], "add a name to typeNames in api-page.ts");
  assert.equal(new Set(types.map((lines) => lines.slice(1).join(""))).size, types.length);
  const { "docs/api.md": _, ...others } = pages;
  const links =
    Object.values(others)
      .join("")
      .match(/\w+(?=\]\(types\.md#)/g) ?? [];
  for (const name of names) assert.ok(links.filter((it) => it === name).length > 1, name);
});

test("api-limits.yaml has exactly the rules of the definitions", () => {
  const fields = definitions.flatMap(({ kind, schema }) => [...fieldsOf(schema, kind)]);
  const messages = fields.flatMap(({ layers }) => layers.flatMap(messagesOf));
  assert.deepEqual(new Set(Object.keys(limits)), new Set(messages));
});
