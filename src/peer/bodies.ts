// Reads the bodies of requests on the peer port, within the memory that all of them share.

import type { IncomingMessage } from "node:http";
import { discarded } from "../collector/index.ts";
import { readAll } from "../ports/index.ts";

/** For all unfinished bodies but the one that is growing, which has its route's limit. */
const othersBytesMax = 32 << 20;
/** So many are never closed. A leader posts four at once, and one entry may be larger than the limit. */
const sparedBodies = 8;

export class Bodies {
  /** The bytes of each unfinished body. The one that has been silent for longest comes first. */
  readonly #held = new Map<IncomingMessage, number>();
  #bytes = 0;

  /** Rejects with BodyTooLarge, or because the connection was closed. */
  read(request: IncomingMessage, bytesMax: number): Promise<Buffer> {
    return readAll(this.#counted(request), bytesMax).finally(() => this.#forget(request));
  }

  async *#counted(request: IncomingMessage): AsyncGenerator<Buffer> {
    let bytes = 0;
    for await (const piece of request as AsyncIterable<Buffer>) {
      this.#forget(request);
      for (const [other, otherBytes] of this.#held) {
        if (this.#bytes <= othersBytesMax || this.#held.size < sparedBodies) break;
        this.#forget(other);
        other.destroy();
        discarded(otherBytes);
      }
      bytes += piece.length;
      this.#held.set(request, bytes);
      this.#bytes += bytes;
      yield piece;
    }
  }

  #forget(request: IncomingMessage): void {
    this.#bytes -= this.#held.get(request) ?? 0;
    this.#held.delete(request);
  }
}
