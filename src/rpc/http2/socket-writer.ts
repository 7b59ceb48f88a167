/** Writes to a socket and tracks its backpressure. */
import type * as net from "node:net";
import type { Clock } from "../../ports/index.ts";
import type { Account } from "../server/limits/account.ts";
import type { SendReceipt } from "../server/limits/place.ts";
import type { LentMessage } from "./frame-writer.ts";
import type { TlsWrites } from "./tls-writes.ts";

const batchBytesMin = 64 * 1024;
const batchBytesMax = 1024 * 1024;
/** A write that the socket takes longer for was too large. */
const batchMs = 500;

export class SocketWriter {
  /** The client does not read as fast as we write: hold back until `onRoom`. */
  full = false;
  readonly #socket: net.Socket;
  readonly #account: Account;
  readonly #clock: Clock;
  readonly #onRoom: () => void;
  readonly #tls: TlsWrites | undefined;
  #batchBytes = batchBytesMin;
  /** Bytes in the socket's buffer, as counted in the account. */
  #stuckBytes = 0;
  #lastBytes = 0;
  #fullSinceMs = 0;
  /** The receipts of the writes that the socket has not finished, oldest first. */
  readonly #unwritten: (readonly SendReceipt[])[] = [];

  constructor(
    socket: net.Socket,
    account: Account,
    clock: Clock,
    onRoom: () => void,
    tls?: TlsWrites,
  ) {
    this.#clock = clock;
    this.#socket = socket;
    this.#account = account;
    this.#onRoom = onRoom;
    this.#tls = tls;
    socket.on("drain", () => this.#drained());
  }

  /**
   * What the next write may hold. A socket reports only whole writes, so a slow client gets small ones.
   * Otherwise it would look stalled, and its small answers would wait behind a large write.
   */
  get batchBytes(): number {
    return Math.min(this.#batchBytes, this.#tls?.bytesMax ?? batchBytesMax);
  }

  /** `parts` have `bytes` together. The `lent` messages and the receipts are notified when all have been written. */
  write(
    bytes: number,
    parts: readonly Uint8Array[],
    lent?: readonly LentMessage[],
    receipts?: readonly SendReceipt[],
  ): void {
    const socket = this.#socket;
    this.#lastBytes = bytes;
    // Node would join the writes that wait into one, which would exceed the limit of TLS.
    const mustFinish =
      this.#tls !== undefined && socket.writableLength + bytes >= this.batchBytes / 2;
    if (mustFinish) this.#tls.wrote(bytes);
    let free = true;
    const last = parts.length - 1;
    const written = lent || receipts || mustFinish ? this.#callbackFor(lent, receipts) : undefined;
    if (last === 0) {
      free = socket.write(parts[0]!, written);
    } else {
      socket.cork();
      for (let i = 0; i < last; i++) socket.write(parts[i]!);
      free = socket.write(parts[last]!, written);
      socket.uncork();
      free = free || !socket.writableNeedDrain;
    }
    if (free && !mustFinish) {
      this.#resize(0);
      return;
    }
    this.full = true;
    this.#fullSinceMs = this.#clock.nowMs();
    this.#stuckBytes = socket.writableLength;
    this.#account.queued(this.#stuckBytes);
  }

  /** The socket has closed, and writes nothing more. */
  closed(): void {
    for (const receipt of this.#unwritten.splice(0).flat()) receipt.done();
  }

  #callbackFor(
    lent: readonly LentMessage[] | undefined,
    receipts: readonly SendReceipt[] | undefined,
  ): (error?: Error | null) => void {
    if (receipts !== undefined) this.#unwritten.push(receipts);
    return (error) => {
      // After an error the socket may still refer to the buffers, so they are not returned.
      if (error) return;
      if (this.#socket.writableLength === 0) this.#drained();
      for (const message of lent ?? []) message.onWritten();
      if (receipts === undefined) return;
      for (const receipt of this.#unwritten.shift() ?? []) receipt.done();
    };
  }

  #drained(): void {
    if (!this.full) return;
    this.#account.queued(-this.#stuckBytes);
    this.#stuckBytes = 0;
    this.full = false;
    this.#resize(this.#clock.nowMs() - this.#fullSinceMs);
    this.#onRoom();
  }

  #resize(tookMs: number): void {
    if (tookMs > batchMs) this.#batchBytes = Math.max(batchBytesMin, this.#batchBytes / 2);
    else if (this.#lastBytes >= this.#batchBytes && tookMs < batchMs / 2) {
      this.#batchBytes = Math.min(batchBytesMax, this.#batchBytes * 2);
    }
  }
}
