/**
 * Collects outgoing frames. Small parts are copied into a slab, and large ones are kept by
 * reference. A slab is never reused, because the socket may still hold it. All connections share
 * one writer.
 */
import type { SendReceipt } from "../server/limits/place.ts";

const slabBytes = 64 * 1024;

/** From this size on a copy costs more than one more part of the writev. */
const referenceBytes = 4 * 1024;

export class FrameWriter {
  /** The slab. Call `reserve`, write from `at`, then advance `at`. */
  buffer: Buffer = Buffer.allocUnsafeSlow(slabBytes);
  at = 0;
  /** Start of the slab's bytes that are not yet in #parts. */
  #from = 0;
  #parts: Uint8Array[] = [];
  /** Bytes in #parts. */
  #partBytes = 0;
  /** Lent messages whose last byte has been appended. */
  #lent: LentMessage[] = [];
  /** The receipts of the messages whose last byte has been appended. */
  readonly #receipts: SendReceipt[] = [];

  /** Bytes laid out since the last `take`. */
  get bytes(): number {
    return this.#partBytes + this.at - this.#from;
  }

  /** Makes sure that `n` bytes can be written from `at` on in one piece. */
  reserve(n: number): void {
    if (this.buffer.length - this.at >= n) return;
    this.#seal();
    this.buffer = Buffer.allocUnsafeSlow(Math.max(slabBytes, n));
    this.at = 0;
    this.#from = 0;
  }

  /** Appends bytes; large ones by reference, so they must not change any more. */
  append(bytes: Uint8Array): void {
    const n = bytes.length;
    if (n >= referenceBytes) {
      this.#seal();
      this.#parts.push(bytes);
      this.#partBytes += n;
      return;
    }
    this.reserve(n);
    this.buffer.set(bytes, this.at);
    this.at += n;
  }

  /** Records that the last byte of a lent message has been appended. */
  lent(message: LentMessage): void {
    this.#lent.push(message);
  }

  /** Takes the lent messages to notify once the result of `take` is written, if there are any. */
  takeLent(): readonly LentMessage[] | undefined {
    if (this.#lent.length === 0) return undefined;
    const lent = this.#lent;
    this.#lent = [];
    return lent;
  }

  /** Records that the last byte of a receipt's message has been appended. */
  finished(receipt: SendReceipt): void {
    this.#receipts.push(receipt);
  }

  /** Takes the receipts that are done once the result of `take` is written, if there are any. */
  takeReceipts(): readonly SendReceipt[] | undefined {
    return this.#receipts.length === 0 ? undefined : this.#receipts.splice(0);
  }

  /** Takes all collected parts, in order. */
  take(): Uint8Array[] {
    this.#seal();
    const parts = this.#parts;
    this.#parts = [];
    this.#partBytes = 0;
    return parts;
  }

  #seal(): void {
    if (this.at === this.#from) return;
    this.#parts.push(this.buffer.subarray(this.#from, this.at));
    this.#partBytes += this.at - this.#from;
    this.#from = this.at;
  }
}

/**
 * A message in parts whose buffers the owner wants to reuse. `onWritten` runs once, when the socket
 * has written all of it. It never runs if the call or connection ends first.
 */
export class LentMessage extends Array<Uint8Array> {
  onWritten: () => void = () => undefined;
}
