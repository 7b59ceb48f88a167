/**
 * Parses requests from proto3 JSON. Like Go's protojson it keeps all digits of an integer, whereas
 * JSON.parse rounds to 53 bits. Source: google.golang.org/protobuf internal/encoding/json
 * decode_number.go.
 */
import { randomUUID } from "node:crypto";
import protobuf from "protobufjs";
import protojson from "protobufjs/ext/protojson.js";
import { messageOf } from "../lib/caught.ts";

/** Marks a number that is quoted until its field is known. Random, so clients cannot forge it. */
const mark = `${randomUUID()}:`;
/** JSON.parse is exact for integers of up to this many characters. */
const exactLength = 15;
/** Deeper messages are refused by protobufjs. */
const depthMax = protobuf.util.recursionLimit;

const quote = 0x22;
const backslash = 0x5c;
const number = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/y;
const integerType = /^(?:[su]?int|s?fixed)(?:32|64)$/;

/** A message from JSON, unknown members ignored. Throws Error. */
export function fromJson(type: protobuf.Type, text: string): protobuf.Message {
  try {
    const json: unknown = JSON.parse(new Scanner(text).marked());
    return protojson.fromJson(type, exactMessage(type, json, 0), { ignoreUnknownFields: true });
  } catch (error) {
    const message = messageOf(error);
    throw message.includes(mark) ? new Error(message.replaceAll(mark, "")) : error;
  }
}

/** Scans the text in one pass. Invalid JSON is left for JSON.parse to reject. */
class Scanner {
  readonly #text: string;
  readonly #parts: string[] = [];
  #copied = 0;
  /** The members so far of each open object; undefined for an array. */
  readonly #open: (Set<string> | undefined)[] = [];
  #isName = false;

  constructor(text: string) {
    this.#text = text;
  }

  /** Quotes and marks each number that JSON.parse might round. Throws on a duplicate member. */
  marked(): string {
    const text = this.#text;
    for (let at = 0; at < text.length;) at = this.#step(text.charCodeAt(at), at);
    return this.#parts.length === 0 ? text : this.#parts.join("") + text.slice(this.#copied);
  }

  /** Consumes the token at `at` and returns its end. */
  #step(character: number, at: number): number {
    switch (character) {
      case 0x7b: // {
        this.#open.push(new Set());
        this.#isName = true;
        return at + 1;
      case 0x5b: // [
        this.#open.push(undefined);
        this.#isName = false;
        return at + 1;
      case 0x7d: // }
      case 0x5d: // ]
        this.#open.pop();
        this.#isName = false;
        return at + 1;
      case 0x2c: // ,
        this.#isName = this.#open.at(-1) !== undefined;
        return at + 1;
      case quote:
        return this.#string(at);
      default:
        return character === 0x2d || (character >= 0x30 && character <= 0x39)
          ? this.#number(at)
          : at + 1;
    }
  }

  #string(from: number): number {
    const to = endOfString(this.#text, from);
    if (!this.#isName) return to;
    this.#isName = false;
    const name = JSON.parse(this.#text.slice(from, to)) as string;
    const names = this.#open.at(-1);
    if (names?.has(name)) throw new Error(`duplicate member ${JSON.stringify(name)}`);
    names?.add(name);
    return to;
  }

  #number(from: number): number {
    number.lastIndex = from;
    if (!number.test(this.#text)) return from + 1;
    const to = number.lastIndex;
    const digits = this.#text.slice(from, to);
    if (digits.length <= exactLength && !/[.eE]/.test(digits)) return to;
    this.#parts.push(this.#text.slice(this.#copied, from), `"${mark}${digits}"`);
    this.#copied = to;
    return to;
  }
}

/** The position after the closing quote, or the text's length if there is none. */
function endOfString(text: string, from: number): number {
  for (let at = from + 1; ; at++) {
    at = text.indexOf('"', at);
    if (at < 0) return text.length;
    let before = at - 1;
    while (text.charCodeAt(before) === backslash) before--;
    if ((at - before) % 2 === 1) return at + 1;
  }
}

/** Normalises a message's integer fields, and unquotes the other marked numbers. */
function exactMessage(type: protobuf.Type, json: unknown, depth: number): unknown {
  if (json === null || typeof json !== "object" || Array.isArray(json)) return json;
  if (depth > depthMax) return json;
  const message = json as Record<string, unknown>;
  const fields = fieldsOf(type);
  for (const name of Object.keys(message)) {
    const field = fields.get(name);
    if (field === undefined) continue;
    const value = message[name];
    message[name] =
      field.repeated && Array.isArray(value)
        ? value.map((one) => exactValue(field, one, depth))
        : exactValue(field, value, depth);
  }
  return message;
}

function exactValue(field: protobuf.Field, value: unknown, depth: number): unknown {
  if (field.resolvedType instanceof protobuf.Type) {
    return exactMessage(field.resolvedType, value, depth + 1);
  }
  if (typeof value !== "string") return value;
  const isNumber = value.startsWith(mark);
  const text = isNumber ? value.slice(mark.length) : value;
  if (!integerType.test(field.type)) return isNumber ? Number(text) : value;
  const integer = integerOf(text);
  if (integer === undefined) {
    throw new Error(`invalid value for ${field.type} field ${field.name}: ${JSON.stringify(text)}`);
  }
  return integer;
}

/** Digits of a JSON number that is an integer, also with a fraction or an exponent; else undefined. */
function integerOf(text: string): string | undefined {
  const parts = /^(-?)(0|[1-9]\d*)(?:\.(\d+))?(?:[eE]([+-]?\d+))?$/.exec(text);
  if (parts === null) return undefined;
  const [, sign = "", whole = "", decimals = "", power = "0"] = parts;
  const fraction = decimals.replace(/0+$/, "");
  if (whole === "0" && fraction === "") return "0";
  const exponent = Number(power);
  // The largest 64-bit integer has 20 digits.
  if (whole.length + exponent > 20 || fraction.length > Math.max(exponent, 0)) return undefined;
  if (exponent >= 0) {
    return sign + (whole === "0" ? "" : whole) + fraction.padEnd(exponent, "0");
  }
  const kept = whole.length + exponent;
  return kept > 0 && /^0*$/.test(whole.slice(kept)) ? sign + whole.slice(0, kept) : undefined;
}

const known = new WeakMap<protobuf.Type, ReadonlyMap<string, protobuf.Field>>();

/** A type's fields, by every name that protobufjs accepts. */
function fieldsOf(type: protobuf.Type): ReadonlyMap<string, protobuf.Field> {
  let fields = known.get(type);
  if (fields === undefined) {
    fields = new Map(
      type.fieldsArray.flatMap((field) =>
        [field.name, field.jsonName, field.protoName].map((name) => [name ?? field.name, field]),
      ),
    );
    known.set(type, fields);
  }
  return fields;
}
