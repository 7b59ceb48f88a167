/**
 * The fields of a node's or an event's row. A count is a varint, as in protobuf. Bytes and latin1 text follow
 * their length.
 */
import { allocateBytes, latin1Of } from "../../lib/bytes/bytes.ts";
import { putVarint, varintSize } from "../../lib/bytes/varint.ts";

/** A number is a safe integer that is not negative. */
export type Field = number | string | Uint8Array;

/** Thrown by the decoders. */
export class ForeignRowError extends Error {
  override readonly name = "ForeignRowError";
}

export function checkRow(condition: boolean): asserts condition {
  if (!condition)
    throw new ForeignRowError("a key under v2's prefix has a value that v2 did not write");
}

export function encodeFields(fields: readonly Field[]): Uint8Array {
  let size = 0;
  for (const field of fields) {
    size += typeof field === "number" ? varintSize(field) : varintSize(field.length) + field.length;
  }
  const row = allocateBytes(size);
  let at = 0;
  for (const field of fields) {
    at = putVarint(row, at, typeof field === "number" ? field : field.length);
    if (typeof field === "number") continue;
    if (typeof field !== "string") row.set(field, at);
    else for (let i = 0; i < field.length; i++) row[at + i] = field.charCodeAt(i);
    at += field.length;
  }
  return row;
}

/** Every method throws ForeignRowError if the row does not go on as asked. */
export class FieldReader {
  readonly #row: Uint8Array;
  #at = 0;

  constructor(row: Uint8Array) {
    this.#row = row;
  }

  count(max = Number.MAX_SAFE_INTEGER): number {
    let count = 0;
    for (let weight = 1; ; weight *= 128) {
      const byte = this.#row[this.#at++];
      checkRow(byte !== undefined);
      count += (byte & 127) * weight;
      checkRow(count <= max);
      if (byte < 128) return count;
    }
  }

  /** A view of the row. */
  bytes(): Uint8Array {
    const start = this.#skipBytes();
    return this.#row.subarray(start, this.#at);
  }

  text(): string {
    const start = this.#skipBytes();
    return latin1Of(this.#row, start, this.#at);
  }

  get isAtEnd(): boolean {
    return this.#at === this.#row.length;
  }

  #skipBytes(): number {
    const length = this.count();
    this.#at += length;
    checkRow(this.#at <= this.#row.length);
    return this.#at - length;
  }
}
