// Reads type-hints.yaml, whose head explains the rows.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";

interface Row {
  readonly name?: string;
  readonly type?: string;
  readonly required?: readonly string[];
  readonly enum?: readonly string[];
  readonly note?: string;
}

export interface TypeHints {
  /** The names that `type` may use, by their module. */
  readonly imports: Readonly<Record<string, readonly string[]>>;
  readonly fields: Readonly<Record<string, Row>>;
}

/** All rows for one field. A note goes to the type if its row has the name, and else to the field. */
export interface Hint extends Omit<Row, "note"> {
  readonly typeNotes: readonly string[];
  readonly fieldNotes: readonly string[];
}

export const readTypeHints = (): TypeHints =>
  parse(readFileSync(join(import.meta.dirname, "type-hints.yaml"), "utf8"));

const words = ["name", "type", "required", "enum", "note"];

export class HintTable {
  readonly #rows: readonly { readonly key: string; readonly row: Row }[];
  readonly #usedKeys = new Set<string>();

  constructor(fields: TypeHints["fields"]) {
    this.#rows = Object.entries(fields).flatMap(([keys, row]) => {
      const unknown = Object.keys(row).find((it) => !words.includes(it));
      assert.ok(
        unknown === undefined,
        `type-hints.yaml: ${keys} has the unknown word "${unknown}"`,
      );
      return keys.split(", ").map((key) => ({ key, row }));
    });
  }

  at(path: string): Hint {
    const matches = this.#rows.filter(({ key }) => `.${path}`.endsWith(`.${key}`));
    for (const { key } of matches) this.#usedKeys.add(key);
    const rows = matches.map(({ row }) => row);
    const given = rows.flatMap(Object.keys).filter((it) => it !== "note");
    const twice = given.find((word, at) => given.indexOf(word) !== at);
    assert.ok(twice === undefined, `type-hints.yaml: two rows give ${path} a "${twice}"`);
    return {
      ...Object.assign({}, ...rows),
      typeNotes: rows.flatMap(({ name, note }) => (name && note ? note : [])),
      fieldNotes: rows.flatMap(({ name, note }) => (!name && note ? note : [])),
    };
  }

  /** The keys that have matched no path so far. */
  unusedKeys(): string[] {
    return this.#rows.map(({ key }) => key).filter((it) => !this.#usedKeys.has(it));
  }
}
