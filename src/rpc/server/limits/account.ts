/** Counts buffered bytes per connection and per server (src/rpc/DESIGN.md#server-limits). */

import type { RpcLimits } from "./limits.ts";

/**
 * Totals over all connections of a server. Connections update them for every message. The
 * connection that pushes a total over its limit calls `RpcServer.relieve`.
 */
export interface Ledger {
  /** Calls whose stream is open. */
  calls: number;
  /** Bytes accepted for sending that have not reached the kernel. */
  queuedBytes: number;
  /** Bytes received that no handler has taken: unfinished messages, and finished ones that wait. */
  heldBytes: number;
}

/** Why an answer cannot be sent, however fast its client reads. */
export const tooLargeText = (bytes: number, limit: number): string =>
  `the answer of ${bytes} bytes exceeds the server's limit for unread answers (${limit}): ask for less (limit), or for a stream (RangeStream)`;

/** The connection whose bytes are counted. */
interface AccountOwner {
  readonly limits: RpcLimits;
  readonly server: { relieve(): void };
  overdrawn(): void;
}

interface CountedCall {
  readonly closed: boolean;
  readonly pendingBytes: number;
  heldBytes: number;
}

export class Account {
  /** Message bytes waiting on all streams, and what the socket has not taken. */
  queuedBytes = 0;
  /** Bytes of messages that no handler has taken. */
  heldBytes = 0;
  readonly #connection: AccountOwner;
  readonly #ledger: Ledger;
  #left = false;
  /** The part of `queuedBytes` that is not a unary answer. Those are limited by the room. */
  #streamBytes = 0;

  constructor(connection: AccountOwner, ledger: Ledger) {
    this.#connection = connection;
    this.#ledger = ledger;
  }

  /** Adds to the count of unsent bytes. `bytes` may be negative. */
  queued(bytes: number, isUnary = false): void {
    this.queuedBytes += bytes;
    if (!isUnary) this.#streamBytes += bytes;
    if (this.#left) return;
    this.#ledger.queuedBytes += bytes;
    if (bytes <= 0) return;
    const { connectionQueueBytes, serverQueueBytes } = this.#connection.limits;
    // The connection's limit does not apply while only one message is queued.
    const isOver = this.#streamBytes > connectionQueueBytes && this.#streamBytes !== bytes;
    if (isOver && !isUnary) this.#connection.overdrawn();
    else if (this.#ledger.queuedBytes > serverQueueBytes) this.#connection.server.relieve();
  }

  /** Recounts a call's received bytes. Returns false if the connection is over its limit. */
  hold(call: CountedCall): boolean {
    this.#held(call, call.closed ? 0 : call.pendingBytes);
    return this.heldBytes <= this.#connection.limits.connectionQueueBytes;
  }

  /** Nothing is held for the call any more. */
  release(call: CountedCall): void {
    this.#held(call, 0);
  }

  /** Removes a closed connection's bytes from the server's totals. */
  leave(): void {
    if (this.#left) return;
    this.#left = true;
    this.#ledger.queuedBytes -= this.queuedBytes;
    this.#ledger.heldBytes -= this.heldBytes;
  }

  #held(call: CountedCall, bytes: number): void {
    const more = bytes - call.heldBytes;
    if (more === 0) return;
    call.heldBytes = bytes;
    this.heldBytes += more;
    if (this.#left) return;
    this.#ledger.heldBytes += more;
    if (more > 0 && this.#ledger.heldBytes > this.#connection.limits.serverHeldBytes) {
      this.#connection.server.relieve();
    }
  }
}
