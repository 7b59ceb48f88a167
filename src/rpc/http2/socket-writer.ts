/** Writes to a socket and tracks its backpressure. */
import type * as net from "node:net";
import type { Clock } from "../../ports/index.ts";
import type { Account } from "../server/limits/account.ts";
import type { LentMessage } from "./frame-writer.ts";

const batchBytesMin = 64 * 1024;
const batchBytesMax = 1024 * 1024;
/** A write that the socket takes longer for was too large. */
const batchMs = 500;

export class SocketWriter {
  /**
   * What the next write may hold. A socket reports only whole writes, so a slow client gets small ones.
   * Otherwise it would look stalled, and its small answers would wait behind a large write.
   */
  batchBytes: number = batchBytesMin;
  /** The client does not read as fast as we write: hold back until `onRoom`. */
  full = false;
  readonly #socket: net.Socket;
  readonly #account: Account;
  /** Bytes in the socket's buffer, as counted in the account. */
  #stuckBytes = 0;
  readonly #clock: Clock;
  #lastBytes = 0;
  #fullSinceMs = 0;

  constructor(socket: net.Socket, account: Account, clock: Clock, onRoom: () => void) {
    this.#clock = clock;
    this.#socket = socket;
    this.#account = account;
    socket.on("drain", () => {
      this.#account.queued(-this.#stuckBytes);
      this.#stuckBytes = 0;
      this.full = false;
      this.#resize(clock.nowMs() - this.#fullSinceMs);
      onRoom();
    });
  }

  /** `parts` have `bytes` together. The `lent` messages are notified when all have been written. */
  write(bytes: number, parts: readonly Uint8Array[], lent?: readonly LentMessage[]): void {
    this.#lastBytes = bytes;
    let free = true;
    const last = parts.length - 1;
    const written =
      lent === undefined ? undefined : (error?: Error | null) => notifyWritten(lent, error);
    if (last === 0) {
      free = this.#socket.write(parts[0]!, written);
    } else {
      this.#socket.cork();
      for (let i = 0; i < last; i++) this.#socket.write(parts[i]!);
      free = this.#socket.write(parts[last]!, written);
      this.#socket.uncork();
      free = free || !this.#socket.writableNeedDrain;
    }
    if (free) {
      this.#resize(0);
      return;
    }
    this.full = true;
    this.#fullSinceMs = this.#clock.nowMs();
    this.#stuckBytes = this.#socket.writableLength;
    this.#account.queued(this.#stuckBytes);
  }

  #resize(tookMs: number): void {
    if (tookMs > batchMs) this.batchBytes = Math.max(batchBytesMin, this.batchBytes / 2);
    else if (this.#lastBytes >= this.batchBytes && tookMs < batchMs / 2) {
      this.batchBytes = Math.min(batchBytesMax, this.batchBytes * 2);
    }
  }
}

/** After an error the socket may still refer to the buffers, so they are not returned. */
function notifyWritten(lent: readonly LentMessage[], error: Error | null | undefined): void {
  if (error === undefined || error === null) for (const message of lent) message.onWritten();
}
