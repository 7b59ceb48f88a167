/** Thins out a frequent log line, with etcd's numbers (client/pkg/logutil/zap.go). */

const firstLines = 100;
const thenOneIn = 100;

export class LogSampler {
  #endMs = Number.NEGATIVE_INFINITY;
  #seen = 0;

  /** Whether to log this line. Ask before formatting it, with the monotonic time. */
  allows(nowMs: number): boolean {
    if (nowMs >= this.#endMs) [this.#endMs, this.#seen] = [nowMs + 1000, 0];
    return ++this.#seen <= firstLines || this.#seen % thenOneIn === 0;
  }
}
