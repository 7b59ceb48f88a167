/**
 * Converts YAML values into flag text, following YAML 1.1 as go-yaml does for etcd. The meaning of
 * an unquoted word depends on the flag: `01` is a name or a number, and `on` is text or true.
 */
import { type FlagInput, type FlagType, textOf } from "./flag.ts";
import { parseInteger } from "./values.ts";

/** The source text of an unquoted scalar. */
export class Plain {
  readonly source: string;

  constructor(source: string) {
    this.source = source;
  }
}

const nullWords = new Set(["", "~", "null", "Null", "NULL"]);
const trueWords = new Set(["y", "Y", "yes", "Yes", "YES", "on", "On", "ON"]);
const falseWords = new Set(["n", "N", "no", "No", "NO", "off", "Off", "OFF"]);

/** For these types, an empty text keeps the default. */
const emptyIsDefault: ReadonlySet<FlagType> = new Set(["choice", "choices", "set", "list"]);

/** Whether the value is missing or YAML's null. */
export const isNull = (value: unknown): boolean =>
  value === null || value === undefined || (value instanceof Plain && nullWords.has(value.source));

/** A mapping of keys to values. */
export const isMapping = (value: unknown): value is object =>
  typeof value === "object" && value !== null && !Array.isArray(value) && !(value instanceof Plain);

/** Whether the value is false, 0 or empty, which in Go is the same as leaving the key out. */
export function isZero(value: unknown): boolean {
  if (value instanceof Plain) return /^(0|false)$/i.test(plainText(value.source, "bool"));
  return typeof value === "string" ? value === "" : Object.keys(value ?? {}).length === 0;
}

/** What to set the flag to, or undefined to keep the default. Throws Error. */
export function flagInput(value: unknown, type: FlagType): FlagInput | undefined {
  if (value instanceof Plain) return plainText(value.source, type);
  const input = typeof value === "string" ? value : itemsOf(value);
  return textOf(input) === "" && emptyIsDefault.has(type) ? undefined : input;
}

function itemsOf(value: unknown): string[] {
  const words = Array.isArray(value) ? value : [undefined];
  const texts = words.map((word) => (word instanceof Plain ? word.source : word));
  if (texts.every((text) => typeof text === "string")) return texts;
  throw new Error("expected a single value or a list of values");
}

function plainText(source: string, type: FlagType): string {
  if (type === "bool") {
    return trueWords.has(source) ? "true" : falseWords.has(source) ? "false" : source;
  }
  const isNumeric = type === "int" || type === "uint" || type === "uint32" || type === "duration";
  const number = isNumeric ? wholeNumber(source) : undefined;
  if (number === undefined) return source;
  return type === "duration" ? `${number}ns` : number;
}

/** Allows `_` between digits and forms like 1e4. A leading 0 means octal unless 8 or 9 follows. */
function wholeNumber(source: string): string | undefined {
  const digits = source.replaceAll("_", "").replace(/^\+/, "");
  const integer = parseInteger(digits, digits.startsWith("-"), 64);
  if (typeof integer === "number") return String(integer);
  const decimal = /^-?[.\d]+(e[-+]?\d+)?$/i.test(digits) ? Number(digits) : Number.NaN;
  return Number.isInteger(decimal) ? String(decimal) : undefined;
}
