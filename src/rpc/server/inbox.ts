/**
 * Assembles a call's incoming messages and buffers them until the handler takes them. A unary
 * request in a single frame bypasses the inbox.
 */

import type { MessageReader, PageReader } from "../message-reader.ts";
import { Status, type StatusCode } from "../status.ts";

type Reader = MessageReader | PageReader;

/** Added to the size of each waiting message, so that empty messages count too. */
const waitingOverheadBytes = 128;
/** Small waiting messages share buffers of at most this size, because a buffer costs 1 us. */
const groupBytes = 2048;

/** The call whose messages the inbox holds. */
interface InboxOwner {
  readonly ended: boolean;
  readonly remoteEnded: boolean;
  counted(bytes: number): void;
  credit(): void;
  deliverLater(): void;
  cut(code: StatusCode, message: string): void;
  guard<T>(f: (argument: T) => void, argument: T): void;
}

export class Inbox {
  readonly #call: InboxOwner;
  readonly #isUnary: boolean;
  readonly #reader: Reader;
  /** The message of a unary call whose end has not come. */
  #request: Uint8Array | undefined = undefined;
  #onMessage: ((message: Uint8Array) => void) | undefined = undefined;
  #onEnd: (() => void) | undefined = undefined;
  readonly #waiting: Uint8Array[] = [];
  #waitingBytes = 0;
  /** This many of the last waiting messages may be views into the current chunk. */
  #views = 0;
  #endDelivered = false;
  #paused = false;
  #delivering = false;

  constructor(call: InboxOwner, isUnary: boolean, reader: Reader) {
    this.#call = call;
    this.#isUnary = isUnary;
    this.#reader = reader;
  }

  get onMessage(): ((message: Uint8Array) => void) | undefined {
    return this.#onMessage;
  }

  set onMessage(f) {
    this.#onMessage = f;
    this.#deliverSoon();
  }

  get onEnd(): (() => void) | undefined {
    return this.#onEnd;
  }

  set onEnd(f) {
    this.#onEnd = f;
    this.#deliverSoon();
  }

  /** Bytes of messages that are incomplete or wait for the handler. */
  get bytes(): number {
    return this.#reader.heldBytes + this.#waitingBytes + (this.#request?.length ?? 0);
  }

  /** True while complete messages wait: the client's window is then not refilled. */
  get backlogged(): boolean {
    return this.#waiting.length > 0;
  }

  pause(): void {
    this.#paused = true;
  }

  resume(): void {
    if (!this.#paused) return;
    this.#paused = false;
    this.#deliverSoon();
  }

  /** Bytes [from, to) of the stream. */
  receive(chunk: Buffer, from: number, to: number): void {
    const reader = this.#reader;
    let at = from;
    while (at < to && !this.#call.ended) {
      at = reader.read(chunk, at, to);
      if (reader.failure !== undefined) {
        this.#call.cut(reader.failure.code, reader.failure.message);
        return;
      }
      const { message } = reader;
      if (message === undefined) return;
      // Otherwise the reader would retain the whole chunk until the next read.
      reader.message = undefined;
      this.#call.counted(message.length);
      if (this.#isUnary) this.#keepRequest(message);
      else this.#receiveMessage(message);
    }
  }

  /** Copies waiting messages out of the finished chunk. Otherwise 2 bytes could retain 64 KiB. */
  detach(): void {
    if (this.#request !== undefined) this.#request = detached(this.#request);
    const waiting = this.#waiting;
    for (let i = Math.max(0, waiting.length - this.#views); i < waiting.length;) {
      i = detachGroup(waiting, i);
    }
    this.#views = 0;
  }

  /** Handles the client's half-close. Returns the request of a valid unary call. */
  end(): Uint8Array | undefined {
    if (this.#reader.midMessage) {
      this.#call.cut(Status.internal, "the stream ended within a message");
      return undefined;
    }
    if (!this.#isUnary) {
      this.deliver();
      return undefined;
    }
    const request = this.#request;
    this.#request = undefined;
    if (request === undefined) {
      this.#call.cut(Status.internal, "the call has no request message");
    }
    return request;
  }

  /** Delivers waiting messages and the half-close to a stream's handler, until it pauses. */
  deliver(): void {
    if (this.#delivering) return;
    this.#delivering = true;
    const waiting = this.#waiting;
    let n = 0;
    while (n < waiting.length && this.#takes()) {
      const message = waiting[n++]!;
      this.#waitingBytes -= message.length + waitingOverheadBytes;
      this.#call.guard(this.#onMessage!, message);
    }
    if (n > 0) {
      waiting.splice(0, n);
      this.#call.credit();
    }
    this.#delivering = false;
    const endIsDue = waiting.length === 0 && this.#call.remoteEnded && !this.#endDelivered;
    if (endIsDue && !this.#call.ended && this.#onEnd !== undefined && !this.#paused) {
      this.#endDelivered = true;
      this.#call.guard(this.#onEnd as (_: undefined) => void, undefined);
    }
  }

  #receiveMessage(message: Uint8Array): void {
    if (this.#waiting.length === 0 && !this.#delivering && this.#takes()) {
      this.#delivering = true;
      this.#call.guard(this.#onMessage!, message);
      this.#delivering = false;
      return;
    }
    this.#waiting.push(message);
    this.#views++;
    this.#waitingBytes += message.length + waitingOverheadBytes;
  }

  #keepRequest(message: Uint8Array): void {
    if (this.#request === undefined) this.#request = message;
    else this.#call.cut(Status.internal, "the call has more than one request message");
  }

  #takes(): boolean {
    return this.#onMessage !== undefined && !this.#paused && !this.#call.ended;
  }

  #deliverSoon(): void {
    const endWaits = this.#call.remoteEnded && !this.#endDelivered;
    if (this.backlogged || endWaits) this.#call.deliverLater();
  }
}

/** Detaches the message at `from`, with as many later ones as fit into a group. Returns the next position. */
function detachGroup(messages: Uint8Array[], from: number): number {
  let to = from;
  let bytes = 0;
  while (to < messages.length && bytes + messages[to]!.length <= groupBytes) {
    bytes += messages[to++]!.length;
  }
  if (to - from < 2) {
    messages[from] = detached(messages[from]!);
    return from + 1;
  }
  const group = Buffer.allocUnsafeSlow(bytes);
  for (let i = from, at = 0; i < to; i++) {
    const message = messages[i]!;
    group.set(message, at);
    messages[i] = group.subarray(at, at + message.length);
    at += message.length;
  }
  return to;
}

/** Copies the message unless it fills about half of its backing buffer or more. */
export function detached(message: Uint8Array): Uint8Array {
  const most = 2 * message.length + waitingOverheadBytes;
  if (message.buffer.byteLength <= most) return message;
  // A pooled Buffer would retain 8 KiB. A plain Uint8Array would slow the decoders down.
  const copy = Buffer.allocUnsafeSlow(message.length);
  copy.set(message);
  return copy;
}
