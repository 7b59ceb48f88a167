/**
 * Converts a response from the wire format to JSON, in pieces (src/proto/DESIGN.md#json). Fields have
 * the names and the order of the .proto file, as in etcd's gateway. Source: the ProtoJSON format.
 */
import protobuf from "protobufjs";
import { PartsReader } from "./parts-reader.ts";
import { ProtoError, type Reader } from "./wire.ts";

/** A piece ends soon after this many characters. Only a string field is never split. */
const pieceLength = 64 * 1024;
/** A piece, even an empty one, also ends after this many fields were looked at. */
const fieldsPerPiece = 16_384;

/** A field of the schema. */
interface JsonField {
  /** Its position in the message's JSON. */
  readonly index: number;
  readonly tag: number;
  /** The quoted name and a colon. */
  readonly label: string;
  readonly isRepeated: boolean;
  /** The JSON of the value that is left out. Undefined if every value is written. */
  readonly zero: string | undefined;
  readonly value:
    | { readonly kind: "message"; readonly type: protobuf.Type }
    | { readonly kind: "bytes" | "string" }
    | { readonly kind: "number"; readonly read: (reader: Reader) => string };
}

interface JsonLayout {
  readonly members: readonly JsonField[];
  readonly byTag: readonly (JsonField | undefined)[];
}

/** Pieces of the JSON of the message that `parts` make up, empty ones too. Throws ProtoError. */
export function* jsonPieces(type: protobuf.Type, parts: readonly Uint8Array[]): Generator<string> {
  const input = new PartsReader(parts);
  const pieces = new JsonPieces();
  yield* pieces.message(type, input, 0, input.length);
  yield pieces.take();
}

class JsonPieces {
  #text = "";
  #fields = 0;

  get #isDue(): boolean {
    return this.#text.length >= pieceLength || this.#fields >= fieldsPerPiece;
  }

  take(): string {
    const text = this.#text;
    this.#text = "";
    this.#fields = 0;
    return text;
  }

  *message(type: protobuf.Type, input: PartsReader, from: number, to: number): Generator<string> {
    const { members, byTag } = layouts.getOrInsertComputed(type, layoutOf);
    // Fields may come in any order, so first find where each begins for the first and the last time.
    const firsts = members.map(() => -1);
    const lasts = firsts.slice();
    for (let at = from; at < to;) {
      const index = byTag[input.at(at).tag()]?.index;
      if (index !== undefined) {
        if (firsts[index] === -1) firsts[index] = at;
        lasts[index] = at;
      }
      at = input.endOfField(at);
      if (at > to) throw new ProtoError("a field runs past the end of its message");
      this.#fields++;
      if (this.#isDue) yield this.take();
    }
    let before = "{";
    for (const member of members) {
      const first = firsts[member.index]!;
      const last = lasts[member.index]!;
      if (first === -1) continue;
      const { label, value } = member;
      if (member.isRepeated || value.kind === "message") {
        this.#text += before + label;
        yield* this.#occurrences(member, input, first, last);
      } else {
        const json = shortValue(member, input, last);
        if (json !== undefined && json === member.zero) continue;
        this.#text += before + label + (json ?? "");
        if (json === undefined) yield* this.#longValue(member, input, last);
      }
      before = ",";
    }
    this.#text += before === "{" ? "{}" : "}";
  }

  /** Writes a repeated field as a list. The occurrences of a single message are merged. */
  *#occurrences(member: JsonField, input: PartsReader, first: number, last: number) {
    const { value, isRepeated } = member;
    const merged: Uint8Array[] = [];
    for (let at = first; at <= last; at = input.endOfField(at)) {
      this.#fields++;
      if (this.#isDue) yield this.take();
      if (input.at(at).tag() !== member.tag) continue;
      if (isRepeated || first === last) {
        const json = shortValue(member, input, at);
        if (isRepeated) this.#text += (at === first ? "[" : ",") + (json ?? "");
        if (json === undefined) yield* this.#longValue(member, input, at);
      } else {
        const length = lengthAt(input, at);
        merged.push(...input.slice(input.pos, input.pos + length));
      }
    }
    if (isRepeated) this.#text += "]";
    else if (first !== last && value.kind === "message") {
      const whole = new PartsReader(merged);
      yield* this.message(value.type, whole, 0, whole.length);
    }
  }

  /** Writes the message or the bytes of the field at `at`. */
  #longValue({ value }: JsonField, input: PartsReader, at: number): Generator<string> {
    const length = lengthAt(input, at);
    const from = input.pos;
    return value.kind === "message"
      ? this.message(value.type, input, from, from + length)
      : this.#base64(input, from, from + length);
  }

  *#base64(input: PartsReader, from: number, to: number): Generator<string> {
    this.#text += '"';
    for (let at = from; at < to;) {
      if (this.#isDue) yield this.take();
      // Three bytes become four characters, so only the last step is padded.
      const end = Math.min(to, at + 3 * Math.ceil((pieceLength - this.#text.length) / 4));
      this.#text += input.toString("base64", at, end);
      at = end;
    }
    this.#text += '"';
  }
}

/** Longer bytes may be split between pieces. */
const shortBytesMax = 2048;

/** The JSON of the field at `at`. Undefined for a message and for long bytes. */
function shortValue({ value }: JsonField, input: PartsReader, at: number): string | undefined {
  if (value.kind === "message") return undefined;
  if (value.kind === "number") {
    const reader = input.at(at);
    reader.tag();
    return value.read(reader);
  }
  const length = lengthAt(input, at);
  const from = input.pos;
  if (value.kind === "string") return JSON.stringify(input.toString("utf8", from, from + length));
  return length > shortBytesMax ? undefined : `"${input.toString("base64", from, from + length)}"`;
}

/** Reads the length of the field at `at`. The input then stands at its content. */
function lengthAt(input: PartsReader, at: number): number {
  const reader = input.at(at);
  reader.tag();
  return reader.unsignedCounter();
}

/** Takes the slower bigint only for a value that a number cannot hold. */
function quotedInteger(reader: Reader, isSigned: boolean): string {
  const { pos } = reader;
  const value = reader.unsignedCounter();
  if (value < Number.MAX_SAFE_INTEGER) return `"${value}"`;
  reader.pos = pos;
  return `"${isSigned ? reader.signedId() : reader.id()}"`;
}

const readNumber = (read: (reader: Reader) => string) => ({ kind: "number", read }) as const;

/** The scalar types that responses have, each with the JSON of its zero. */
const scalars: Readonly<Record<string, readonly [JsonField["value"], string]>> = {
  bytes: [{ kind: "bytes" }, '""'],
  string: [{ kind: "string" }, '""'],
  bool: [readNumber((reader) => String(reader.bool())), "false"],
  uint32: [readNumber((reader) => String(reader.u32())), "0"],
  int64: [readNumber((reader) => quotedInteger(reader, true)), '"0"'],
  uint64: [readNumber((reader) => quotedInteger(reader, false)), '"0"'],
};

function valueAndZero(field: protobuf.Field): readonly [JsonField["value"], string | undefined] {
  const type = field.resolvedType;
  if (type instanceof protobuf.Type) return [{ kind: "message", type }, undefined];
  if (type === null) return scalars[field.type] ?? unsupported(field);
  const nameOf = (id: number): string => JSON.stringify(type.valuesById[id] ?? id);
  return [readNumber((reader) => nameOf(reader.int32())), nameOf(0)];
}

function unsupported(field: protobuf.Field): never {
  throw new ProtoError(`the type of ${field.fullName} has no conversion to JSON`);
}

const layouts = new Map<protobuf.Type, JsonLayout>();

function layoutOf(type: protobuf.Type): JsonLayout {
  const byTag: (JsonField | undefined)[] = [];
  const members = type.fieldsArray.map((field, index): JsonField => {
    const [value, zero] = valueAndZero(field);
    const isNumber = value.kind === "number";
    if (field.map || (field.repeated && isNumber)) unsupported(field);
    const tag = field.id * 8 + (isNumber ? 0 : 2);
    byTag[tag] = {
      index,
      tag,
      label: `"${field.name}":`,
      isRepeated: field.repeated,
      zero: field.hasPresence ? undefined : zero,
      value,
    };
    return byTag[tag];
  });
  return { members, byTag };
}
