// Turns schemas into the text of TypeScript types.

import assert from "node:assert/strict";
import type { Schema } from "./read-crds.ts";
import { type Hint, HintTable } from "./type-hints.ts";

export const lineWidth = 100;

/** A named type. */
export interface Declaration {
  /** The first field that has this type. */
  readonly path: string;
  readonly body: string;
  readonly notes: readonly string[];
  /** One for each field that has this type. */
  readonly descriptions: Set<string | undefined>;
}

/** A type from the hints, and the type that the schema alone would give. */
export interface Replacement {
  readonly path: string;
  readonly type: string;
  readonly schemaType: string;
}

export class TypeWriter {
  readonly declarations = new Map<string, Declaration>();
  readonly replacements: Replacement[] = [];
  readonly #hints: HintTable;

  constructor(hints: HintTable) {
    this.#hints = hints;
  }

  /** The type of the field at `path`. Its comments are one line each, until `laidOut` wraps them. */
  typeOf(schema: Schema, path: string, hint: Hint = this.#hints.at(path)): string {
    const { items, additionalProperties, nullable, description } = schema;
    if (nullable) return `${this.typeOf({ ...schema, nullable: false }, path, hint)} | null`;
    const element = (it: Schema): string =>
      this.typeOf({ ...(description && { description }), ...it }, path, hint);
    if (additionalProperties) return `Readonly<Record<string, ${element(additionalProperties)}>>`;
    if (items) {
      const type = element(items);
      return /^readonly |^[^{]* \| /.test(type) ? `readonly (${type})[]` : `readonly ${type}[]`;
    }
    if (hint.type) return this.#replaced(hint.type, schema, path);
    const body = this.#bodyOf(schema, path, hint);
    if (hint.name === undefined) return body;
    const first = this.declarations.get(hint.name) ?? {
      path,
      body,
      notes: hint.typeNotes,
      descriptions: new Set(),
    };
    const isAlike = shapeOf(first.body) === shapeOf(body);
    assert.ok(isAlike, `${first.path} and ${path} are both ${hint.name}, but their shapes differ`);
    first.descriptions.add(description);
    this.declarations.set(hint.name, first);
    return hint.name;
  }

  #replaced(type: string, schema: Schema, path: string): string {
    const isComparable = !type.startsWith("V1") && !schema["x-kubernetes-preserve-unknown-fields"];
    if (isComparable) {
      const schemaType = new TypeWriter(new HintTable({})).typeOf(schema, path);
      this.replacements.push({ path, type, schemaType: withoutComments(schemaType) });
    }
    return type;
  }

  #bodyOf(schema: Schema, path: string, hint: Hint): string {
    assert.ok(!(schema.enum && hint.enum), `type-hints.yaml: ${path} has an enum in its schema`);
    const values = schema.enum ?? hint.enum;
    if (values) return values.map((it) => JSON.stringify(it)).join(" | ");
    if (schema.properties) return this.#objectOf(schema, path, hint);
    if (schema["x-kubernetes-int-or-string"]) return "number | string";
    if (schema.type === "object") return "Readonly<Record<string, unknown>>";
    assert.ok(schema.type, `${path} has no type`);
    return schema.type === "integer" ? "number" : schema.type;
  }

  #objectOf({ properties = {}, required = [] }: Schema, path: string, hint: Hint): string {
    const always = [...required, ...(hint.required ?? [])];
    for (const name of always) assert.ok(name in properties, `${path} lacks the required ${name}`);
    const fields = Object.entries(properties).map(([name, field]) => {
      const fieldHint = this.#hints.at(`${path}.${name}`);
      const type = this.typeOf(field, `${path}.${name}`, fieldHint);
      const comment = commentOf([field.description, defaultOf(field), ...fieldHint.fieldNotes]);
      return `${comment}readonly ${name}${always.includes(name) ? "" : "?"}: ${type};`;
    });
    return `{\n${fields.join("\n").replace(/^/gm, "  ")}\n}`;
  }
}

/** A type has its fields' description only if they all have the same. */
export function declarationText(name: string, { body, notes, descriptions }: Declaration): string {
  const comment = commentOf([...(descriptions.size === 1 ? descriptions : []), ...notes]);
  const code = body.startsWith("{") ? `interface ${name} ${body}` : `type ${name} = ${body};`;
  return `${comment}export ${code}`;
}

const defaultOf = ({ default: value }: Schema): string | undefined =>
  value === undefined || typeof value === "object" ? undefined : `The default is ${value}.`;

function commentOf(sentences: readonly (string | undefined)[]): string {
  const text = sentences.join(" ").trim().replace(/\s+/g, " ").replaceAll("*/", "*\\/");
  return text && `/** ${text} */\n`;
}

const commentLine = /^( *)\/\*\* (.*) \*\/\n/gm;

export const withoutComments = (code: string): string => code.replace(commentLine, "");

/** The order of the fields does not count. */
const shapeOf = (body: string): string => withoutComments(body).split("\n").sort().join("\n");

/** Wraps the comments that are too long for a line. */
export const laidOut = (code: string): string =>
  code.replace(commentLine, (line, indent: string, text: string) => {
    if (line.trimEnd().length <= lineWidth) return line;
    const piece = new RegExp(`\\S.{0,${lineWidth - indent.length - 4}}(?= |$)|\\S+`, "g");
    const lines = ["/**", ...[...text.matchAll(piece)].map(([it]) => ` * ${it}`), " */"];
    return lines.map((it) => `${indent}${it}\n`).join("");
  });
