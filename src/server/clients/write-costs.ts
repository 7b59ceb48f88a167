/** Learns how long one client's writes hold up the log, from a first guess and what was measured. */

/** A guess from this size on shows whether the client's requests visit as many keys as they may. */
const largeMs = 0.1;
const scaleMin = 0.01;
const scaleWeight = 1 / 8;
/** A write that is expected to take this long is alone in the log. More would only delay the next cheap one. */
const hiddenMsMax = 25;
/** The mean is long, so that a pause of the process in one write hardly counts. */
const hiddenWeight = 1 / 256;

export class WriteCosts {
  /** The part of the guess that large writes really took. A txn's guess includes the branch that does not run. */
  #scale = 1;
  /** Time that no guess shows, such as for a key's watchers: its mean, its last value, and the lesser of the last two. */
  #meanMs = 0;
  #lastMs = 0;
  #streakMs = 0;

  expectedMs(guessMs: number): number {
    const scale = guessMs < largeMs ? 1 : this.#scale;
    return scale * guessMs + Math.max(this.#meanMs, this.#streakMs);
  }

  learn(guessMs: number, tookMs: number): void {
    if (guessMs >= largeMs) {
      const scale = Math.min(1, Math.max(scaleMin, tookMs / guessMs));
      this.#scale = Math.max(scale, this.#scale + scaleWeight * (scale - this.#scale));
    }
    const hiddenMs = Math.min(hiddenMsMax, Math.max(0, tookMs - guessMs));
    this.#meanMs += hiddenWeight * (hiddenMs - this.#meanMs);
    this.#streakMs = Math.min(hiddenMs, this.#lastMs);
    this.#lastMs = hiddenMs;
  }
}
