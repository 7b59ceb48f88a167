// docs/api.md and docs/api/: every field of every resource, from the definitions.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { type Entry, entriesOf, extractTypes, type Field, type Shape } from "./api-types.ts";
import { code, table } from "./markdown.ts";
import type { Definition, Schema } from "./read-crds.ts";

const legend = `- Fields in bold are required. The API server refuses an object that breaks a limit.
- An object with a link as its type has the fields and limits of that [shared type](#shared-types), and those that are listed with it.
- \`{name}\` is an object with one required string, \`name\`. An open object also takes fields that are not listed.

\`kubectl explain etcdcluster.spec\` shows the descriptions on a cluster. \`npm run generate\` makes these pages from \`crds/\`.`;

const notation = "Fields in bold are required. [The index](../api.md#notation) explains the types.";

/** The limit that a rule enforces, by the rule's message. */
export const limits: Readonly<Record<string, string>> = parse(
  readFileSync(join(import.meta.dirname, "api-limits.yaml"), "utf8"),
);

/** A field of a spec or status with this many rows below it gets its own heading. */
const sectionRowsMin = 5;

/** A shared type is named after the field of its first use. These are better names, by `FIELD.FIRST_CHILD`. */
const typeNames: Readonly<Record<string, string>> = {
  "client.mode": "certificateSource",
  "client.stage": "tlsPort",
  "clientSecretTemplate.labels": "secretTemplate",
  "clientService.type": "serviceSettings",
  "encryption.recipients": "restoreEncryption",
  "job.annotations": "podSettings",
  "job.labels": "jobSettings",
  "job.tolerations": "backupJobSettings",
  "location.gcs": "cloudStorage",
  "location.pvc": "restoreStorage",
  "restore.revisionBump": "restoreSettings",
  "spec.clusterRef": "backupSettings",
  "startup.initialDelaySeconds": "probe",
};

/** The Markdown of each page, by its path from the root. */
export function apiPages(definitions: readonly Definition[]): Record<string, string> {
  const resources = definitions.map((definition) => ({
    definition,
    parts: ["spec", "status"].map((it) => shapeOf(definition.schema.properties?.[it] ?? {}, it)),
  }));
  const types = extractTypes(resources.flatMap(({ parts }) => parts));
  types.sort((a, b) => nameOf(a).localeCompare(nameOf(b), "en"));
  const pages: Record<string, string> = {
    "docs/api.md": indexPage(definitions, types.map(nameOf)),
    "docs/api/types.md": page([
      "# Shared types",
      `Several fields of the resources have these types. ${notation}`,
      ...types.flatMap((type) => [`## ${nameOf(type)}`, ...contents(type, rows(type, ""))]),
    ]),
  };
  for (const { definition, parts } of resources) {
    pages[`docs/api/${definition.kind.toLowerCase()}.md`] = page([
      ...introduction(definition),
      ...parts.flatMap((it) => partSections(it, definition.schema.properties?.[it.place] ?? {})),
    ]);
  }
  return pages;
}

/** It has an anchor for each resource, part and type, because links from outside name those. */
function indexPage(definitions: readonly Definition[], types: readonly string[]): string {
  const entry = (id: string, text: string, address: string): string =>
    `<a id="${id.toLowerCase()}"></a>[${text}](api/${address.toLowerCase()})`;
  const resources = definitions.map(({ kind, schema }) => [
    entry(kind, kind, `${kind}.md`),
    ["spec", "status"].map((it) => entry(`${kind}-${it}`, it, `${kind}.md#${it}`)).join(", "),
    cell(sentence(schema.description)),
  ]);
  return page([
    "# API reference",
    table(["Resource", "Fields", "Purpose"], resources),
    "## Notation",
    legend,
    "## Shared types",
    types.map((name) => entry(name, name, `types.md#${name}`)).join(",\n"),
  ]);
}

const page = (blocks: readonly string[]): string =>
  `${blocks.filter((block) => block !== "").join("\n\n")}\n`;

const nameOf = (type: Shape): string =>
  typeNames[`${type.place}.${entriesOf(type, "field")[0]?.name}`] ?? type.place;

function shapeOf(schema: Schema, place: string): Shape {
  const rules = limitsOf(schema).map((text): Entry => ({ kind: "rule", text }));
  const properties = isReference(schema) ? {} : (schema.properties ?? {});
  const fields = Object.entries(properties).map(([name, field]): Entry => {
    const item = inner(field);
    const children = shapeOf(item, name);
    const isRequired = schema.required?.includes(name) ?? false;
    const type = typeOf(field);
    const notes = about(field);
    if (item !== field) notes.push(...about(item).map((it) => `Each: ${it}`), ...limitsOf(field));
    const below = children.entries.map((it) => it.text).sort();
    const text = `${JSON.stringify([name, isRequired, type, notes])}{${below}}`;
    return { kind: "field", text, name, isRequired, type, notes, suffix: suffix(field), children };
  });
  return { place, entries: [...rules, ...fields] };
}

/** Whether its only field is a required name, about which there is nothing to say. */
function isReference(schema: Schema): boolean {
  const { name, ...others } = schema.properties ?? {};
  if (name === undefined || schema["x-kubernetes-preserve-unknown-fields"]) return false;
  const details = [...Object.keys(others), ...about(name), ...limitsOf(name)];
  return details.length === 0 && typeOf(name) === "string" && schema.required?.[0] === "name";
}

function introduction({
  kind,
  version,
  plural,
  shortNames,
  columns,
  schema,
}: Definition): string[] {
  const names = [plural, ...shortNames].map(code).join(", ");
  const shown = columns.filter((column) => (column.priority ?? 0) === 0).map(({ name }) => name);
  return [
    `# ${kind}`,
    sentence(schema.description),
    `${code(version)}; names for kubectl: ${names}. \`kubectl get\` shows ${list(shown)}.`,
    bullets(limitsOf(schema)),
    notation,
  ];
}

/** A spec or status: one table of its fields, and then a section for each large field. */
function partSections(part: Shape, schema: Schema): string[] {
  const fields = entriesOf(part, "field");
  const large = fields.filter(({ children }) => rows(children, "").length >= sectionRowsMin);
  const overview = fields.flatMap((field) => {
    if (!large.includes(field)) return fieldRows(field, "");
    const link = `[${part.place}.${field.name}](#${part.place}${field.name.toLowerCase()})`;
    return [row(field, "", link, [])];
  });
  return [
    `## ${part.place}`,
    ...about(schema),
    ...contents(part, overview),
    ...large.flatMap(({ name, children }) => [
      `### ${part.place}.${name}`,
      ...contents(children, rows(children, "")),
    ]),
  ];
}

const contents = (shape: Shape, body: string[][]): string[] => [
  typeLinks(shape) &&
    `See ${typeLinks(shape)} for the fields ${sharedFields(shape).map(code).join(", ")}. These are the others.`,
  table(["Field", "Type and description"], body),
  bullets(rulesOf(shape)),
];

const rows = (shape: Shape, prefix: string): string[][] =>
  entriesOf(shape, "field").flatMap((field) => fieldRows(field, prefix));

const fieldRows = (field: Field, prefix: string): string[][] => [
  row(field, prefix, typeLinks(field.children), rulesOf(field.children)),
  ...rows(field.children, prefix + field.name + field.suffix),
];

/** The type has no column of its own, because a long list of values would squeeze all descriptions. */
function row(field: Field, prefix: string, links: string, rules: readonly string[]): string[] {
  const path = prefix + field.name;
  const type = field.type.replace("object", links || "object");
  const description = `*${type}.* ${[...field.notes, ...rules].join("<br>")}`;
  return [field.isRequired ? `**${path}**` : path, cell(description.trimEnd())];
}

const sharedFields = (shape: Shape): string[] =>
  entriesOf(shape, "use").flatMap(({ type }) => [
    ...entriesOf(type, "field").map(({ name }) => name),
    ...sharedFields(type),
  ]);
const typeLinks = (shape: Shape): string =>
  entriesOf(shape, "use")
    .map(({ type }) => linkTo(nameOf(type)))
    .join(" and ");
const rulesOf = (shape: Shape): string[] => entriesOf(shape, "rule").map(({ text }) => text);
const bullets = (texts: readonly string[]): string => texts.map((it) => `- ${it}`).join("\n");

/** The schema whose properties are a field's children. */
function inner(field: Schema): Schema {
  return field.items ?? field.additionalProperties ?? field;
}

function suffix(field: Schema): string {
  if (field.items !== undefined) return "[].";
  return field.additionalProperties === undefined ? "." : "{}.";
}

function typeOf(schema: Schema): string {
  if (schema["x-kubernetes-int-or-string"]) return "quantity";
  if (schema.items !== undefined) return `list of ${typeOf(schema.items)}`;
  if (schema.additionalProperties !== undefined) {
    return `map of ${typeOf(schema.additionalProperties)}`;
  }
  if (schema.enum !== undefined) return schema.enum.map((value) => code(String(value))).join(", ");
  if (schema.format === "date-time") return "time";
  if (schema["x-kubernetes-preserve-unknown-fields"]) return "object (open)";
  return isReference(schema) ? "`{name}`" : (schema.type ?? "");
}

function about(schema: Schema): string[] {
  const usual =
    schema.default === undefined ? "" : `Default ${code(JSON.stringify(schema.default))}.`;
  return [sentence(schema.description), bounds(schema), usual].filter((part) => part !== "");
}

function bounds(schema: Schema): string {
  const text = [
    ...range(schema.minimum, schema.maximum, ""),
    ...range(schema.minItems, schema.maxItems, " items"),
    ...range(schema.minProperties, schema.maxProperties, " entries"),
    ...(schema.pattern === undefined ? [] : [`matches ${code(schema.pattern)}`]),
  ].join(", ");
  return text && `${text.charAt(0).toUpperCase()}${text.slice(1)}.`;
}

function range(min: number | undefined, max: number | undefined, unit: string): string[] {
  if (max === undefined) return min === undefined ? [] : [`at least ${min}${unit}`];
  return [min === undefined ? `at most ${max}${unit}` : `${min} to ${max}${unit}`];
}

function limitsOf(schema: Schema): string[] {
  return (schema["x-kubernetes-validations"] ?? []).map(({ message }) => {
    const limit = limits[message];
    if (limit !== undefined) return sentence(limit);
    throw new Error(`add this rule's limit to tools/generate/api-limits.yaml: ${message}`);
  });
}

const linkTo = (type: string): string => `[${type}](types.md#${type.toLowerCase()})`;
const list = (names: readonly string[]): string => names.join(", ").toLowerCase();
/** On one line; Markdown would take <name> for HTML. */
const sentence = (text: string | undefined): string =>
  (text ?? "").replace(/\s+/g, " ").trim().replaceAll("<", "&lt;");
/** Inside a table a bar ends the cell, in code too. */
const cell = (text: string): string => text.replaceAll("|", "\\|");
