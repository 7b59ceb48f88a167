/**
 * Encodes long responses into pooled buffers, which are reused once the socket has written them.
 * Fresh buffers would cause page faults and full garbage collections.
 */
import { sizeU32 } from "../../proto/index.ts";
import { LentMessage } from "../../rpc/index.ts";

/** RangeResponse: kvs. */
export const kvTag = 0x12;
/** The unused end of an answer's last buffer is counted nowhere, so buffers are small. */
export const bufferBytes: number = 64 * 1024;
/** Buffers kept for later, 32 MiB of them. */
const spareMost = 512;
/** A key-value of at least this size is sent by reference, not copied. */
export const referenceBytes: number = 8 * 1024;
/** The most bytes that a field's tag and length take. */
const headMost = 6;

/** One turn of the loop encodes this many messages, or this many bytes of them. */
const messagesOfTurn = 2000;
const bytesOfTurn = 2 << 20;

const spare: Buffer[] = [];

/** Work that gives other work a turn of the loop whenever it yields. */
export type Encoding<T> = Generator<undefined, T, void>;

/** Counts messages and their bytes against what one turn encodes. */
export class EncodingBudget {
  #messages = 0;
  #bytes = 0;

  /** True once more was added than one turn encodes. */
  get isExceeded(): boolean {
    return this.#messages > messagesOfTurn || this.#bytes > bytesOfTurn;
  }

  /** Adds messages from position `from` on until the budget is exceeded. Returns the next position. */
  add(messages: readonly Uint8Array[], from = 0): number {
    let at = from;
    while (at < messages.length && !this.isExceeded) {
      this.#messages++;
      this.#bytes += messages[at++]!.length;
    }
    return at;
  }
}

/** Whether the messages are too many or too large to encode in one turn. */
export function needTurns(messages: readonly Uint8Array[]): boolean {
  if (messages.length < 2) return false;
  const budget = new EncodingBudget();
  budget.add(messages);
  return budget.isExceeded;
}

/** Whether a `LongAnswer` is worth its buffer for these messages. */
export const fillBuffer = (messages: readonly Uint8Array[]): boolean =>
  messages.length > messagesOfTurn || sizeOfKvs(messages) >= bufferBytes;

/** Builds a message that has a long repeated field, such as `kvs` of a RangeResponse. */
export class LongAnswer {
  readonly message = new LentMessage();
  readonly #lent: Buffer[] = [];
  #buffer: Buffer | undefined;
  #from = 0;
  #at = 0;
  #budget = new EncodingBudget();

  constructor() {
    this.message.onWritten = () => {
      for (const buffer of this.#lent) if (spare.length < spareMost) spare.push(buffer);
      this.#lent.length = 0;
    };
  }

  /** Appends key values or other messages, which must never change; `tag` is below 128. */
  kvs(kvs: readonly Uint8Array[], tag = kvTag): void {
    for (const kv of kvs) {
      const { length } = kv;
      const isReferred = length >= referenceBytes;
      const out = this.#reserve(headMost + (isReferred ? 0 : length));
      let at = this.#at;
      out[at++] = tag;
      let left = length;
      while (left > 127) {
        out[at++] = (left & 127) | 128;
        left >>>= 7;
      }
      out[at++] = left;
      if (isReferred) {
        this.#at = at;
        this.bytes(kv);
      } else {
        out.set(kv, at);
        this.#at = at + length;
      }
    }
  }

  /** Like `kvs`, over several turns. All calls for one answer share the budget of a turn. */
  *kvsInTurns(kvs: readonly Uint8Array[], tag = kvTag): Encoding<void> {
    for (let at = 0; at < kvs.length;) {
      yield* this.#maybeYield();
      const to = this.#budget.add(kvs, at);
      this.kvs(to - at === kvs.length ? kvs : kvs.slice(at, to), tag);
      at = to;
    }
  }

  /** Appends a few short fields, already encoded. They are copied, so that many share a piece. */
  *fieldsInTurns(bytes: Uint8Array): Encoding<void> {
    yield* this.#maybeYield();
    this.#budget.add([bytes]);
    this.#reserve(bytes.length).set(bytes, this.#at);
    this.#at += bytes.length;
  }

  *#maybeYield(): Encoding<void> {
    if (!this.#budget.isExceeded) return;
    this.#budget = new EncodingBudget();
    yield;
  }

  /** Appends other fields, already encoded. */
  bytes(bytes: Uint8Array): void {
    this.#seal();
    if (bytes.length > 0) this.message.push(bytes);
  }

  /** The message; nothing may be appended after this. */
  end(): LentMessage {
    this.#seal();
    return this.message;
  }

  #reserve(bytes: number): Buffer {
    if (this.#buffer !== undefined && this.#buffer.length - this.#at >= bytes) return this.#buffer;
    this.#seal();
    this.#buffer = spare.pop() ?? Buffer.allocUnsafeSlow(bufferBytes);
    this.#lent.push(this.#buffer);
    this.#from = 0;
    this.#at = 0;
    return this.#buffer;
  }

  #seal(): void {
    if (this.#buffer === undefined || this.#at === this.#from) return;
    this.message.push(this.#buffer.subarray(this.#from, this.#at));
    this.#from = this.#at;
  }
}

/** Bytes of the field `kvs`. */
export function sizeOfKvs(kvs: readonly Uint8Array[]): number {
  let bytes = 0;
  for (const kv of kvs) bytes += 1 + sizeU32(kv.length) + kv.length;
  return bytes;
}
