/**
 * Compresses and decompresses gzip messages. Both block the event loop, and a kilobyte can inflate
 * to a megabyte, so all clients share one rate limit. Above it, compressed requests fail and
 * responses are sent uncompressed, which the protocol permits for any message.
 */
import type { Clock } from "../ports/index.ts";
import { gunzip, type ReadFailure } from "./message-reader.ts";
import { Budget } from "./server/limits/budget.ts";
import { Status } from "./status.ts";
import type { MessageBytes } from "./types.ts";

/** In uncompressed bytes. At this rate inflating takes 0.2 s per second, and deflating 0.4 s. */
const burstBytes = 32 * 1024 * 1024;
const bytesPerSecond = 32 * 1024 * 1024;
/** A larger answer would hold the loop for longer than a turn should take. */
const maxDeflateBytes = 256 * 1024;

/** A compressed message. It is sent with the compressed flag in its prefix. */
export class Gzipped {
  readonly bytes: Uint8Array;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
  }
}

export class Gzip {
  readonly #clock: Clock;
  readonly #allowance = new Budget(burstBytes, bytesPerSecond);

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Decompresses a message to at most `maxBytes`, or returns the failure. */
  inflate(body: Uint8Array, maxBytes: number): Uint8Array | ReadFailure {
    if (!this.#allowance.take(this.#clock.nowMs(), body.length)) {
      const message = "too many compressed bytes at once; try again or send them uncompressed";
      return { code: Status.resourceExhausted, message };
    }
    const read = gunzip(body, maxBytes);
    this.#allowance.charge(inflatedBytes(read, body, maxBytes));
    return read;
  }

  /** Compresses a message unless it is empty (as in grpc-go), too large or over the rate limit. */
  deflate(message: MessageBytes, bytes: number): MessageBytes | Gzipped {
    if (bytes === 0 || bytes > maxDeflateBytes) return message;
    if (!this.#allowance.take(this.#clock.nowMs(), bytes)) return message;
    const plain = message instanceof Uint8Array ? message : Buffer.concat(message, bytes);
    const { constants, gzipSync } = process.getBuiltinModule("node:zlib");
    return new Gzipped(gzipSync(plain, { level: constants.Z_BEST_SPEED }));
  }
}

/** Bytes to charge: the output, `maxBytes` if it was too large, or the input if it was invalid. */
function inflatedBytes(read: Uint8Array | ReadFailure, body: Uint8Array, maxBytes: number): number {
  if (read instanceof Uint8Array) return read.length;
  return read.code === Status.resourceExhausted ? maxBytes : body.length;
}
