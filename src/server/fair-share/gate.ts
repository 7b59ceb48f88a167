/** Where a client's request waits before its handler runs: for its user's cap, and for the main thread. */
import type { RefusalCause } from "../refusals.ts";
import type { Caps } from "./caps.ts";
import type { CallAccount } from "./client.ts";
import { Held, isFullFor } from "./held.ts";
import type { TurnShare } from "./turn-share.ts";

/** Requests that wait here, each with its overhead. Those that a cap delays may fill half of it. */
const limit = { count: Infinity, bytes: 64 << 20 };
const cappedLimit = { ...limit, bytes: limit.bytes / 2 };
const overheadBytes = 1024;

export class Gate {
  readonly #turns: TurnShare;
  readonly #caps: Caps;
  readonly #waiting = new Held();

  constructor(turns: TurnShare, caps: Caps) {
    this.#turns = turns;
    this.#caps = caps;
  }

  /**
   * Calls `serve` with the request, now or later. It gets a cause instead if too much waits, or a cap
   * has delayed the request for the request timeout. `isCapped`: whether caps apply to its method.
   */
  enter(
    account: CallAccount,
    request: Uint8Array,
    isCapped: boolean,
    serve: (request: Uint8Array | RefusalCause) => void,
    nowMs?: number,
  ): void {
    const { client } = account;
    const limiter = isCapped ? this.#caps.limiterOf(client.user.name) : undefined;
    const isDelayed = limiter?.admits(account) === false;
    if (!isDelayed && this.#turns.isFree) {
      this.#turns.now(account, () => serve(request), nowMs);
      return;
    }
    if (isFullFor(client.waiting, this.#waiting, isDelayed ? cappedLimit : limit)) {
      serve(isDelayed ? "OverCap" : "RequestQueueFull");
      return;
    }
    const bytes = request.byteLength + overheadBytes;
    const end = (kept: Uint8Array | RefusalCause): void => {
      client.waiting.remove(bytes);
      this.#waiting.remove(bytes);
      serve(kept);
    };
    client.waiting.add(bytes);
    this.#waiting.add(bytes);
    if (!isDelayed) {
      this.#turns.soon(account, () => end(request));
      return;
    }
    // A view would retain the whole read of the socket for seconds.
    const copy = new Uint8Array(request);
    limiter?.delay(account, (isServed) =>
      isServed ? this.#turns.soon(account, () => end(copy)) : end("OverCap"),
    );
  }
}
