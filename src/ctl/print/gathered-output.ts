// Joins the many small pieces of a long response into few writes. Each write is a system call.

import type { Output } from "../../cli/index.ts";
import { bytesOfText } from "../../lib/bytes/byte-text.ts";

/** The capacity of a pipe. */
const writeBytes = 1 << 16;

/** Outside of `gather`, each piece is written at once. */
export class GatheredOutput {
  readonly #out: Output;
  readonly #buffer = Buffer.allocUnsafeSlow(writeBytes);
  #used = 0;
  /** It follows the buffer's bytes. Texts are joined first, because each encoding has a fixed cost. */
  #text = "";
  #isGathering = false;

  constructor(out: Output) {
    this.#out = out;
  }

  /** When it returns, all that `print` has added is written. */
  gather(print: () => void): void {
    this.#isGathering = true;
    try {
      print();
    } finally {
      this.#isGathering = false;
    }
    this.#flush();
  }

  text(text: string): void {
    this.#text += text;
    if (!this.#isGathering || this.#text.length >= writeBytes) this.#flush();
  }

  bytes(bytes: Uint8Array): void {
    this.#encodeText();
    this.#add(bytes);
    if (!this.#isGathering) this.#flush();
  }

  error(text: string): void {
    this.#out.error(text);
  }

  #flush(): void {
    this.#encodeText();
    this.#writeBuffer();
  }

  #encodeText(): void {
    if (this.#text === "") return;
    const bytes = bytesOfText(this.#text);
    this.#text = "";
    this.#add(bytes);
  }

  #add(bytes: Uint8Array): void {
    if (this.#used + bytes.length > writeBytes) this.#writeBuffer();
    if (bytes.length >= writeBytes) {
      this.#out.bytes(bytes);
      return;
    }
    this.#buffer.set(bytes, this.#used);
    this.#used += bytes.length;
  }

  #writeBuffer(): void {
    if (this.#used === 0) return;
    const filled = this.#buffer.subarray(0, this.#used);
    this.#used = 0;
    this.#out.bytes(filled);
  }
}
