// Reuses the buffers of a stream. New ones would cause page faults and full garbage collections.

/** It holds at most as many buffers as were in use at once. */
export class BufferPool {
  readonly #bufferBytes: number;
  readonly #spare: ArrayBufferLike[] = [];
  readonly #lent = new WeakSet<ArrayBufferLike>();

  constructor(bufferBytes: number) {
    this.#bufferBytes = bufferBytes;
  }

  /** Memory that is not cleared. It need not be given back. */
  take(bytes: number): Buffer {
    if (bytes > this.#bufferBytes) return Buffer.allocUnsafeSlow(bytes);
    const memory = this.#spare.pop() ?? Buffer.allocUnsafeSlow(this.#bufferBytes).buffer;
    this.#lent.add(memory);
    return Buffer.from(memory, 0, bytes);
  }

  /** Takes back the whole buffer that `view` is a part of. Other memory is ignored. */
  give({ buffer }: Uint8Array): void {
    if (this.#lent.delete(buffer)) this.#spare.push(buffer);
  }
}
