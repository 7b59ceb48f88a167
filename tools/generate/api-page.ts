// docs/api.md: every field of every resource, from the definitions.

import type { Definition, Schema } from "./read-crds.ts";

const head = `# API reference

Made from \`crds/\` by \`npm run generate\`; change the definitions, not this page. Fields in bold are required.
\`kubectl explain etcdcluster.spec\` says the same on a cluster. An object that breaks a rule is refused
when it is applied, with the rule's text. An object that occurs in several places is described once, under [Shared types](#shared-types).
`;

/** A smaller object is easier to read in place than behind a link. */
const sharedRowsMin = 4;
/** Names for the types that their first field would name badly. */
const typeNames: Readonly<Record<string, string>> = { startup: "probe", client: "tlsPort" };

/** The objects that are printed once, by their `identityOf`. */
type SharedTypes = ReadonlyMap<string, { readonly name: string; readonly schema: Schema }>;

/** The page, as Markdown. */
export function apiPage(definitions: readonly Definition[]): string {
  const shared = sharedTypes(definitions);
  const types = [...shared.values()]
    .sort((a, b) => (a.name.toLowerCase() < b.name.toLowerCase() ? -1 : 1))
    .map(({ name, schema }) => `### ${name}\n\n${typeTable(name, schema, shared)}\n`);
  return [
    head,
    ...definitions.map((it) => section(it, shared)),
    "## Shared types\n",
    ...types,
  ].join("\n");
}

/** Two objects are of one type if their fields would be printed alike. */
const identityOf = (schema: Schema): string => rows(schema, "", new Map()).join("\n");

/** A type is named after its first field. If another type has that name, the field's place is added. */
function sharedTypes(definitions: readonly Definition[]): SharedTypes {
  const seen = new Map<string, { schema: Schema; kind: string; path: string[]; uses: number }>();
  const visit = (parent: Schema, kind: string, parentPath: readonly string[]): void => {
    for (const [name, field] of Object.entries(parent.properties ?? {})) {
      const [schema, path] = [inner(field), [...parentPath, name]];
      const identity = identityOf(schema);
      const type = seen.get(identity) ?? { schema, kind, path, uses: 0 };
      seen.set(identity, type);
      if (++type.uses === 1) visit(schema, kind, path);
    }
  };
  for (const { kind, schema } of definitions) visit(schema, kind, []);
  const names = new Set<string>();
  return new Map(
    [...seen]
      .filter(([identity, { uses }]) => uses > 1 && identity.split("\n").length >= sharedRowsMin)
      .map(([identity, { schema, kind, path }]) => {
        const field = path.at(-1) ?? "";
        const short = typeNames[field] ?? field;
        const name = names.has(short) ? `${short} as in ${kind} ${path.join(".")}` : short;
        names.add(name);
        return [identity, { name, schema }];
      }),
  );
}

function section(definition: Definition, shared: SharedTypes): string {
  const { kind, version, plural, shortNames, columns, schema } = definition;
  const names = [plural, ...shortNames].map(code).join(", ");
  const shown = columns.filter((column) => (column.priority ?? 0) === 0).map(({ name }) => name);
  const lines = [`## ${kind}`, "", sentence(schema.description), ""];
  lines.push(
    `${code(version)}; names for kubectl: ${names}. \`kubectl get\` shows ${list(shown)}.`,
  );
  if (messages(schema).length > 0) lines.push("");
  for (const message of messages(schema)) lines.push(`- ${message}`);
  for (const part of ["spec", "status"]) {
    const fields = schema.properties?.[part];
    if (fields === undefined) continue;
    lines.push("", `### ${kind} ${part}`, "");
    for (const message of messages(fields)) lines.push(`- ${message}`);
    if (messages(fields).length > 0) lines.push("");
    lines.push(table(rows(fields, "", shared)));
  }
  return `${lines.join("\n")}\n`;
}

/** A type that has the fields of its namesake shows only the rows that differ. */
function typeTable(name: string, schema: Schema, shared: SharedTypes): string {
  const own = rows(schema, "", shared);
  const namesake = [...shared.values()].find((it) => name.startsWith(`${it.name} `));
  const others = rows(namesake?.schema ?? {}, "", shared);
  const fieldsIn = (all: string[]): string =>
    all
      .map((row) => row.split(" ")[1])
      .sort()
      .join();
  if (namesake === undefined || fieldsIn(own) !== fieldsIn(others)) return table(own);
  const differing = own.filter((row) => !others.includes(row));
  return `Like ${linkTo(namesake.name)}, except for these fields.\n\n${table(differing)}`;
}

const table = (body: readonly string[]): string =>
  ["| field | type | |", "| --- | --- | --- |", ...body].join("\n");

function rows(schema: Schema, prefix: string, shared: SharedTypes): string[] {
  return Object.entries(schema.properties ?? {}).flatMap(([name, field]) => {
    const path = prefix + name;
    const isRequired = schema.required?.includes(name);
    const shown = isRequired ? `**${path}**` : path;
    const type = shared.size > 0 ? shared.get(identityOf(inner(field))) : undefined;
    const typeText = type ? typeOf(field).replace("object", linkTo(type.name)) : typeOf(field);
    const own = `| ${shown} | ${cell(typeText)} | ${cell(about(field))} |`;
    return type ? [own] : [own, ...rows(inner(field), `${path}${suffix(field)}`, shared)];
  });
}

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
  return schema.type ?? "";
}

function about(schema: Schema): string {
  const parts = [sentence(schema.description), bounds(schema)];
  if (schema.default !== undefined) parts.push(`Default ${code(JSON.stringify(schema.default))}.`);
  const rules = messages(schema);
  return [...parts, ...rules].filter((part) => part !== "").join("<br>");
}

function bounds(schema: Schema): string {
  const known: [string, unknown][] = [
    ["at least", schema.minimum],
    ["at most", schema.maximum],
    ["items at least", schema.minItems],
    ["items at most", schema.maxItems],
    ["entries at most", schema.maxProperties],
  ];
  const texts = known.filter(([, value]) => value !== undefined).map(([text, v]) => `${text} ${v}`);
  if (schema.pattern !== undefined) texts.push(`matches ${code(schema.pattern)}`);
  return texts.join(", ");
}

const messages = (schema: Schema): string[] =>
  (schema["x-kubernetes-validations"] ?? []).map(({ message }) => `Rule: ${sentence(message)}`);

const code = (text: string): string => `\`${text}\``;
const linkTo = (heading: string): string =>
  `[${heading.split(" ")[0]}](#${heading.toLowerCase().replaceAll(".", "").replaceAll(" ", "-")})`;
const list = (names: readonly string[]): string => names.join(", ").toLowerCase();
/** On one line; Markdown would take <name> for HTML. */
const sentence = (text: string | undefined): string =>
  (text ?? "").replace(/\s+/g, " ").trim().replaceAll("<", "&lt;");
/** Inside a table a bar ends the cell, in code too. */
const cell = (text: string): string => text.replaceAll("|", "\\|");
