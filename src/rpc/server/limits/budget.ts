/** A token bucket, used to limit the rate of unproductive frames and of gzip work. */
export class Budget {
  readonly #burst: number;
  readonly #perMs: number;
  #tokens: number;
  #lastMs = 0;

  constructor(burst: number, perSecond: number) {
    this.#burst = burst;
    this.#perMs = perSecond / 1000;
    this.#tokens = burst;
  }

  /** Takes `count` tokens. Returns false if that leaves the balance negative. */
  take(nowMs: number, count = 1): boolean {
    const grown = this.#tokens + (nowMs - this.#lastMs) * this.#perMs;
    this.#tokens = Math.min(this.#burst, grown) - count;
    this.#lastMs = nowMs;
    return this.#tokens >= 0;
  }

  /** Takes tokens for work that is already done. */
  charge(count: number): void {
    this.#tokens -= count;
  }
}
