// A CRC over many small pieces.

import { allocateBytes } from "./bytes.ts";

/** A call to the CRC takes longer than copying this many bytes. */
const gatheredBytesMax = 2048;
const bufferBytes = 32 * 1024;

/** Copies small pieces together, and hashes them in one call. It keeps no reference to a piece. */
export class GatheredCrc {
  readonly #crc: (bytes: Uint8Array, seed: number) => number;
  readonly #buffer = allocateBytes(bufferBytes);
  #used = 0;
  #hash = 0;

  constructor(crc: (bytes: Uint8Array, seed: number) => number) {
    this.#crc = crc;
  }

  add(bytes: Uint8Array): void {
    if (bytes.length > gatheredBytesMax) {
      this.#hash = this.#crc(bytes, this.digest());
      return;
    }
    if (this.#used + bytes.length > bufferBytes) this.digest();
    this.#buffer.set(bytes, this.#used);
    this.#used += bytes.length;
  }

  /** More may be added afterwards. */
  digest(): number {
    this.#hash = this.#crc(this.#buffer.subarray(0, this.#used), this.#hash);
    this.#used = 0;
    return this.#hash;
  }
}
