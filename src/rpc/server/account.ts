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

/** Smaller responses are queued without a call to `refusal`. */
export const largeAnswerBytes: number = 1024 * 1024;
export const lessAdvice = "ask for less (limit), or for a stream (RangeStream)";

/** The connection whose bytes are counted. */
interface AccountOwner {
  readonly limits: RpcLimits;
  readonly server: { relieve(): void; mostQueued(): number };
  overdrawn(): void;
}

interface CountedCall {
  readonly closed: boolean;
  readonly queuedBytes: number;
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
  /** The one response that is exempt from the connection's limit. See `refusal`. */
  #large: CountedCall | undefined;

  constructor(connection: AccountOwner, ledger: Ledger) {
    this.#connection = connection;
    this.#ledger = ledger;
  }

  /** Adds to the count of unsent bytes. `bytes` may be negative. */
  queued(bytes: number): void {
    this.queuedBytes += bytes;
    if (this.#left) return;
    this.#ledger.queuedBytes += bytes;
    if (bytes <= 0) return;
    const { connectionQueueBytes, serverQueueBytes } = this.#connection.limits;
    // The connection's limit does not apply while only one response is queued.
    const alone = this.queuedBytes === bytes;
    if (!alone && this.isBeyond(connectionQueueBytes)) this.#connection.overdrawn();
    else if (this.#ledger.queuedBytes > serverQueueBytes) this.#connection.server.relieve();
  }

  /** Whether more than `bytes` are queued, not counting the exempt response. */
  isBeyond(bytes: number): boolean {
    if (this.queuedBytes <= bytes) return false;
    return this.queuedBytes - (this.#large?.queuedBytes ?? 0) > bytes;
  }

  /**
   * Returns why a large response cannot be queued, or undefined if it can. One response per
   * connection is exempt from the connection's limit, but not from the server's.
   */
  refusal(call: CountedCall, bytes: number): string | undefined {
    const { connectionQueueBytes, serverQueueBytes } = this.#connection.limits;
    const answer = `the answer of ${bytes} bytes`;
    if (bytes > serverQueueBytes) {
      return `${answer} exceeds the server's limit for unread answers (${serverQueueBytes}): ${lessAdvice}`;
    }
    const isTooMuch = this.#ledger.queuedBytes + bytes > serverQueueBytes;
    if (isTooMuch && this.queuedBytes + bytes >= this.#connection.server.mostQueued()) {
      return `${answer} does not fit beside the unread answers of all clients (${this.#ledger.queuedBytes} of ${serverQueueBytes}): try again, or ${lessAdvice}`;
    }
    if (!this.isBeyond(connectionQueueBytes - bytes)) return undefined;
    if ((this.#large?.queuedBytes ?? 0) === 0) {
      this.#large = call;
      return undefined;
    }
    return `${answer} does not fit beside this connection's unread answers (${this.queuedBytes}): read them first, or ${lessAdvice}`;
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
    this.#large = undefined;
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
