/** Where a client's request waits before its handler runs: for its user's cap, and for the main thread. */
import type { Caps } from "./caps.ts";
import { allowanceOf, type Tab } from "./client.ts";
import type { TurnShare } from "./turn-share.ts";

/** Requests that wait here, each with its overhead. Those that a cap delays may fill half of it. */
const waitingBytesMax = 64 << 20;
const overheadBytes = 1024;

export class Gate {
  readonly #turns: TurnShare;
  readonly #caps: Caps;
  #waitingBytes = 0;

  constructor(turns: TurnShare, caps: Caps) {
    this.#turns = turns;
    this.#caps = caps;
  }

  /**
   * Calls `serve` with the request, now or later. It gets undefined instead if too much waits, or a cap
   * has delayed the request for the request timeout. `isCapped`: whether caps apply to its method.
   */
  enter(
    tab: Tab,
    request: Uint8Array,
    isCapped: boolean,
    serve: (request: Uint8Array | undefined) => void,
    nowMs?: number,
  ): void {
    const { client } = tab;
    const limiter = isCapped ? this.#caps.limiterOf(client.user.name) : undefined;
    const isDelayed = limiter?.admits(tab) === false;
    if (!isDelayed && this.#turns.isFree) {
      this.#turns.now(tab, () => serve(request), nowMs);
      return;
    }
    const bytesMax = (isDelayed ? 0.5 : 1) * waitingBytesMax * allowanceOf(client, "waiting");
    if (this.#waitingBytes >= bytesMax) {
      serve(undefined);
      return;
    }
    const bytes = request.byteLength + overheadBytes;
    const count = (change: 1 | -1): void => {
      client.waiting += change;
      client.user.waiting += change;
      this.#waitingBytes += change * bytes;
    };
    const end = (kept: Uint8Array | undefined): void => {
      count(-1);
      serve(kept);
    };
    count(1);
    if (!isDelayed) {
      this.#turns.soon(tab, () => end(request));
      return;
    }
    // A view would retain the whole read of the socket for seconds.
    const copy = new Uint8Array(request);
    limiter?.delay(tab, (isServed) =>
      isServed ? this.#turns.soon(tab, () => end(copy)) : end(undefined),
    );
  }
}
