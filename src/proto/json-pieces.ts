/**
 * Converts a message to JSON in pieces, so that a large one does not block the event loop. The
 * joined pieces equal protobufjs' output. Source: the protobuf encoding guide; protobufjs
 * ext/protojson.js toJsonValue for the order of the fields.
 */
import protobuf from "protobufjs";
import protojson from "protobufjs/ext/protojson.js";

/** The approximate size of a piece and of its input. A scalar field is never split. */
const jsonPieceBytes: number = 64 * 1024;
/** Yield a piece, even an empty one, after scanning this many fields. */
const fieldsPerPiece = 8192;

const lengthDelimited = 2;

/** The byte range of consecutive occurrences of one field. */
interface FieldRun {
  readonly from: number;
  to: number;
}

/** Pieces of the JSON of `message`, empty ones too. Throws what protobufjs throws. */
export function* jsonPieces(type: protobuf.Type, message: Uint8Array): Generator<string> {
  const pieces = new JsonPieces();
  yield* pieces.message(type, message);
  yield pieces.rest();
}

class JsonPieces {
  #text = "";
  #fields = 0;

  rest(): string {
    const text = this.#text;
    this.#text = "";
    return text;
  }

  *message(type: protobuf.Type, bytes: Uint8Array): Generator<string> {
    if (bytes.length <= jsonPieceBytes) {
      this.#text += protojson.toJsonString(type, type.decode(bytes));
      if (this.#text.length >= jsonPieceBytes) yield this.rest();
      return;
    }
    const { runs, plain } = yield* this.#split(type, bytes);
    const plainly = protojson.toJson(type, type.decode(plain)) as Record<string, unknown>;
    let before = "{";
    for (const field of type.fieldsArray) {
      const name = field.jsonName;
      const fieldRuns = runs.get(field.id);
      const isPlain = fieldRuns === undefined && Object.hasOwn(plainly, name);
      if (fieldRuns === undefined && !isPlain) continue;
      this.#text += `${before}${JSON.stringify(name)}:`;
      before = ",";
      if (fieldRuns === undefined) this.#text += JSON.stringify(plainly[name]);
      else yield* this.#values(field, bytes, fieldRuns);
    }
    this.#text += before === "{" ? "{}" : "}";
    if (this.#text.length >= jsonPieceBytes) yield this.rest();
  }

  /** Locates the message-typed fields by number, and joins all other fields into one message. */
  *#split(type: protobuf.Type, bytes: Uint8Array) {
    const runs = new Map<number, FieldRun[]>();
    const plain: Uint8Array[] = [];
    const reader = protobuf.Reader.create(bytes);
    let last: { readonly id: number; readonly run: FieldRun } | undefined;
    while (reader.pos < reader.len) {
      const from = reader.pos;
      const tag = reader.uint32();
      const id = tag >>> 3;
      const isMessage = (tag & 7) === lengthDelimited && holdsMessages(type.fieldsById[id]);
      reader.skipType(tag & 7);
      const to = reader.pos;
      if (last?.id === id) last.run.to = to;
      else {
        const run = { from, to };
        last = isMessage ? { id, run } : undefined;
        if (!isMessage) plain.push(bytes.subarray(from, to));
        else if (!runs.get(id)?.push(run)) runs.set(id, [run]);
      }
      if (this.#isDue()) yield this.rest();
    }
    return { runs, plain: Buffer.concat(plain) };
  }

  *#values(field: protobuf.Field, bytes: Uint8Array, runs: readonly FieldRun[]): Generator<string> {
    const type = field.resolvedType as protobuf.Type;
    const parts: Uint8Array[] = [];
    let before = "[";
    for (const { from, to } of runs) {
      const reader = protobuf.Reader.create(bytes.subarray(from, to));
      while (reader.pos < reader.len) {
        reader.uint32();
        const value = reader.bytes();
        if (!field.repeated) {
          parts.push(value);
          continue;
        }
        this.#text += before;
        before = ",";
        yield* this.message(type, value);
        if (this.#isDue()) yield this.rest();
      }
    }
    if (field.repeated) this.#text += "]";
    // Occurrences of a singular field are merged by concatenating their bytes.
    else yield* this.message(type, parts.length === 1 ? parts[0]! : Buffer.concat(parts));
  }

  #isDue(): boolean {
    this.#fields++;
    if (this.#fields < fieldsPerPiece) return false;
    this.#fields = 0;
    return true;
  }
}

const holdsMessages = (field: protobuf.Field | undefined): boolean =>
  field !== undefined && !field.map && field.resolvedType instanceof protobuf.Type;
