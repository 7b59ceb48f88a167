// Decides whether the disk is fast enough for blocking writes on the event loop.

/** A write counts as fast if it takes at most this long. */
const quickMs = 1;
/** A longer write shows a slow disk. A shorter delay may be a wait for a core. */
const stallMs = 10;
/** Blocking writes are allowed from this score on. */
const quickScore = 16;
/** Larger writes always go to the thread pool. */
const quickBytes = 64 * 1024;

/**
 * On a fast disk, the trip to the thread pool costs half as much as the write. A slow disk must not
 * block the event loop. So a fast write adds a point, any other takes one, and a stall takes all.
 */
export class Pace {
  #score = 0;

  quick(bytes: number): boolean {
    return bytes <= quickBytes && this.#score >= quickScore;
  }

  took(ms: number): void {
    if (ms > stallMs) this.#score = 0;
    else if (ms > quickMs) this.#score = Math.max(0, this.#score - 1);
    else this.#score = Math.min(2 * quickScore, this.#score + 1);
  }
}
