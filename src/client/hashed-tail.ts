// Checks the sha256 at the end of a snapshot.

const hashBytes = 32;

/** Compares the last 32 bytes with the sha256 of all bytes before them. */
export class HashedTail {
  // An import would load node:crypto for every command of etcdctl.
  readonly #hash = process.getBuiltinModule("node:crypto").createHash("sha256");
  #tail = Buffer.alloc(0);

  update(bytes: Uint8Array): void {
    if (bytes.byteLength >= hashBytes) {
      this.#hash.update(this.#tail);
      this.#hash.update(bytes.subarray(0, bytes.byteLength - hashBytes));
      this.#tail = Buffer.from(bytes.subarray(bytes.byteLength - hashBytes));
      return;
    }
    const all = Buffer.concat([this.#tail, bytes]);
    const over = Math.max(0, all.byteLength - hashBytes);
    this.#hash.update(all.subarray(0, over));
    this.#tail = all.subarray(over);
  }

  /** Call it once, after the last update. */
  matches(): boolean {
    return this.#hash.digest().equals(this.#tail);
  }
}
