/**
 * A connection's receive window (RFC 9113 section 5.2). It is refilled as bytes arrive, as in
 * grpc-go, so a stalled handler does not block other streams. `RpcLimits.connectionQueueBytes`
 * limits unconsumed messages instead.
 */
import { defaultWindowBytes } from "./wire.ts";

export class ReceiveWindow {
  readonly #bytes: number;
  #left: number;
  #uncredited = 0;

  constructor(bytes: number) {
    this.#bytes = Math.max(bytes, defaultWindowBytes);
    this.#left = this.#bytes;
  }

  /** How much larger the connection's window is than the protocol's initial one. */
  get surplus(): number {
    return this.#bytes - defaultWindowBytes;
  }

  /** Accounts for the payload of a DATA frame: how much to give back now, or -1 for an overrun. */
  take(bytes: number): number {
    if (bytes > this.#left) return -1;
    this.#left -= bytes;
    this.#uncredited += bytes;
    if (this.#uncredited < this.#bytes / 2) return 0;
    const credit = this.#uncredited;
    this.#left += credit;
    this.#uncredited = 0;
    return credit;
  }
}
