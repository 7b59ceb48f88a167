import assert from "node:assert/strict";
import { globSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { storageKinds } from "../../../src/backup/storage/destination.ts";
import { chartFolder, generatedFiles } from "../generated.ts";
import { readDefinitions, root, type Schema } from "../read-crds.ts";
import { storageSchema } from "../storage-schema.ts";

const files = generatedFiles();

for (const [path, text] of Object.entries(files)) {
  test(`${path} is what npm run generate writes`, () => {
    const isCurrent = readFileSync(join(root, path), "utf8") === text;
    assert.ok(isCurrent, "out of date: npm run generate");
  });
}

test("the definitions have a schema for exactly the kinds of storage that the code has", () => {
  const fields = Object.values(storageKinds).map((kind) => kind.field);
  assert.deepEqual(Object.keys(storageSchema.kinds), fields);
});

test("the chart and the API reference hold no file of a resource that crds/ lacks", () => {
  const held = [chartFolder, "docs/api"].flatMap((folder) =>
    readdirSync(join(root, folder)).map((file) => `${folder}/${file}`),
  );
  assert.deepEqual(
    held.filter((path) => !(path in files)),
    [],
  );
});

test("metricsPage() has every metric of Quoin that an alert or a dashboard reads", () => {
  const queries = globSync("charts/quoin/{alerts,dashboards}/*", { cwd: root })
    .map((path) => readFileSync(join(root, path), "utf8"))
    .join("\n");
  const names = queries.match(/\b(?:quoin|etcd|grpc_server)_(?!dev_)\w+/g) ?? [];
  const unlisted = names
    .map((name) => name.replace(/_(bucket|sum|count)$/, ""))
    .filter((name) => !files["docs/metrics.md"]?.includes(`| \`${name}\` |`));
  assert.ok(names.length > 0);
  assert.deepEqual(unlisted, []);
});

const words = new Set(
  "type description properties additionalProperties items required enum default format pattern minimum maximum minLength maxLength minItems maxItems minProperties maxProperties anyOf nullable".split(
    " ",
  ),
);

test("definitions hold only words of a schema: a comma in {...} makes new ones", () => {
  const check = (schema: Schema, path: string): void => {
    for (const word of Object.keys(schema)) {
      assert.ok(words.has(word) || word.startsWith("x-kubernetes-"), `${path}: "${word}"`);
    }
    const { items, additionalProperties, properties = {} } = schema;
    if (items !== undefined) check(items, `${path}[]`);
    if (additionalProperties !== undefined) check(additionalProperties, `${path}{}`);
    for (const [name, field] of Object.entries(properties)) check(field, `${path}.${name}`);
  };
  for (const { kind, schema } of readDefinitions()) check(schema, kind);
});
