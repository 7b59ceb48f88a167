// docs/api.md: every field of every resource, from the definitions.

import { type Entry, entriesOf, extractTypes, type Shape } from "./api-types.ts";
import { code, table } from "./markdown.ts";
import type { Definition, Schema } from "./read-crds.ts";

const legend = `- Fields in bold are required. An object that breaks a rule is refused when it is applied, with the rule's text.
- An object with a link as its type has the fields and rules of that [shared type](#shared-types), and those that are listed with it.
- \`{name}\` is an object with one required string, \`name\`. An open object also takes fields that are not listed.

\`kubectl explain etcdcluster.spec\` shows the descriptions on a cluster. \`npm run generate\` makes this page from \`crds/\`.`;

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

/** The page, as Markdown. */
export function apiPage(definitions: readonly Definition[]): string {
  const resources = definitions.map((definition) => ({
    definition,
    parts: ["spec", "status"].map((it) => shapeOf(definition.schema.properties?.[it] ?? {}, it)),
  }));
  const types = extractTypes(resources.flatMap(({ parts }) => parts));
  const blocks = [
    "# API reference",
    `The resources are ${definitions.map(({ kind }) => linkTo(kind)).join(", ")}.`,
    legend,
    ...resources.flatMap(({ definition, parts }) => [
      ...introduction(definition),
      ...parts.flatMap((part) => [
        ...section(`${definition.kind} ${part.place}`, part),
        ...about(definition.schema.properties?.[part.place] ?? {}),
      ]),
    ]),
    "## Shared types",
    ...types
      .sort((a, b) => nameOf(a).localeCompare(nameOf(b), "en"))
      .flatMap((type) => section(nameOf(type), type)),
  ];
  return `${blocks.filter((block) => block !== "").join("\n\n")}\n`;
}

const nameOf = (type: Shape): string =>
  typeNames[`${type.place}.${entriesOf(type, "field")[0]?.name}`] ?? type.place;

function shapeOf(schema: Schema, place: string): Shape {
  const rules = messages(schema).map((text): Entry => ({ kind: "rule", text }));
  const properties = isReference(schema) ? {} : (schema.properties ?? {});
  const fields = Object.entries(properties).map(([name, field]): Entry => {
    const item = inner(field);
    const children = shapeOf(item, name);
    const isRequired = schema.required?.includes(name) ?? false;
    const type = typeOf(field);
    const notes = about(field);
    if (item !== field) notes.push(...about(item).map((it) => `Each: ${it}`), ...messages(field));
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
  const details = [...Object.keys(others), ...about(name), ...messages(name)];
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
    `## ${kind}`,
    sentence(schema.description),
    `${code(version)}; names for kubectl: ${names}. \`kubectl get\` shows ${list(shown)}.`,
    bullets(messages(schema)),
  ];
}

const section = (heading: string, shape: Shape): string[] => [
  `### ${heading}`,
  typeLinks(shape) &&
    `${typeLinks(shape)} describes its fields ${sharedFields(shape).map(code).join(", ")}. These are the others.`,
  table(["Field", "Type", "Description"], rows(shape, "")),
  bullets(rulesOf(shape)),
];

function rows(shape: Shape, prefix: string): string[][] {
  return entriesOf(shape, "field").flatMap(
    ({ name, isRequired, type, notes, suffix, children }) => {
      const path = prefix + name;
      const own = [
        isRequired ? `**${path}**` : path,
        type.replace("object", typeLinks(children) || "object"),
        [...notes, ...rulesOf(children)].join("<br>"),
      ];
      return [own.map(cell), ...rows(children, path + suffix)];
    },
  );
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
  return [
    ...range(schema.minimum, schema.maximum, ""),
    ...range(schema.minItems, schema.maxItems, " items"),
    ...range(schema.minProperties, schema.maxProperties, " entries"),
    ...(schema.pattern === undefined ? [] : [`matches ${code(schema.pattern)}`]),
  ].join(", ");
}

function range(min: number | undefined, max: number | undefined, unit: string): string[] {
  if (max === undefined) return min === undefined ? [] : [`at least ${min}${unit}`];
  return [min === undefined ? `at most ${max}${unit}` : `${min} to ${max}${unit}`];
}

const messages = (schema: Schema): string[] =>
  (schema["x-kubernetes-validations"] ?? []).map(({ message }) => `Rule: ${sentence(message)}`);

const linkTo = (heading: string): string => `[${heading}](#${heading.toLowerCase()})`;
const list = (names: readonly string[]): string => names.join(", ").toLowerCase();
/** On one line; Markdown would take <name> for HTML. */
const sentence = (text: string | undefined): string =>
  (text ?? "").replace(/\s+/g, " ").trim().replaceAll("<", "&lt;");
/** Inside a table a bar ends the cell, in code too. */
const cell = (text: string): string => text.replaceAll("|", "\\|");
