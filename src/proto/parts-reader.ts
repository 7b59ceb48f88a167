/** Reads a message that comes in parts, without joining them. */
import { Reader } from "./wire.ts";

/** The most that a tag and a number take. */
const headBytesMax = 20;

export class PartsReader {
  /** The bytes of all parts. */
  readonly length: number;
  readonly #parts: readonly Uint8Array[];
  /** The part that was read last, and where it begins in the message. */
  #index = 0;
  #partFrom = 0;
  /** Reads that part, or a copy of the few bytes around the end of a part. */
  #reader = new Reader(Buffer.alloc(0));
  #readerFrom = 0;

  constructor(parts: readonly Uint8Array[]) {
    this.#parts = parts;
    this.length = parts.reduce((sum, part) => sum + part.length, 0);
  }

  /** Where in the message the last result of `at` stands. */
  get pos(): number {
    return this.#readerFrom + this.#reader.pos;
  }

  /** A reader at `from` that has the next `bytes`, or the rest of the message. It is valid until the next call. */
  at(from: number, bytes = headBytesMax): Reader {
    const to = Math.min(from + bytes, this.length);
    if (from < this.#readerFrom || to > this.#readerFrom + this.#reader.end) this.#move(from, to);
    this.#reader.pos = from - this.#readerFrom;
    return this.#reader;
  }

  /** Returns the end of the field that begins at `from`. */
  endOfField(from: number): number {
    const reader = this.at(from);
    const tag = reader.tag();
    if ((tag & 7) !== 2) {
      reader.skip(tag);
      return this.pos;
    }
    return reader.unsignedCounter() + this.pos;
  }

  toString(encoding: "base64" | "utf8", from: number, to: number): string {
    const { bytes, pos } = this.at(from, to - from);
    return (bytes as Buffer).toString(encoding, pos, pos + to - from);
  }

  /** Views of the bytes from `from` to `to`. */
  slice(from: number, to: number): Buffer[] {
    if (from >= to) return [];
    const parts = this.#parts;
    while (from < this.#partFrom) this.#partFrom -= parts[--this.#index]!.length;
    while (from >= this.#partFrom + parts[this.#index]!.length) {
      this.#partFrom += parts[this.#index++]!.length;
    }
    const views: Buffer[] = [];
    for (let i = this.#index, at = this.#partFrom; at < to; at += parts[i++]!.length) {
      views.push(bufferOf(parts[i]!).subarray(Math.max(0, from - at), to - at));
    }
    return views;
  }

  #move(from: number, to: number): void {
    const views = this.slice(from, to);
    const isInPart = views.length === 1;
    this.#reader = new Reader(
      isInPart ? bufferOf(this.#parts[this.#index]!) : Buffer.concat(views),
    );
    this.#readerFrom = isInPart ? this.#partFrom : from;
  }
}

const bufferOf = (part: Uint8Array): Buffer =>
  Buffer.from(part.buffer, part.byteOffset, part.length);
