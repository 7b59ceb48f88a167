/** A wait that another part of the archiver can cut short. */

export class Wake {
  readonly #waiting = new Set<() => void>();

  /** Resolves after `ms`, at the next `ring`, or when the signal aborts. It never rejects. */
  wait(ms: number, signal?: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      if (signal?.aborted) return resolve();
      const end = (): void => {
        clearTimeout(timer);
        signal?.removeEventListener("abort", end);
        this.#waiting.delete(end);
        resolve();
      };
      const timer = setTimeout(end, Math.min(ms, 2 ** 31 - 1));
      signal?.addEventListener("abort", end);
      this.#waiting.add(end);
    });
  }

  ring(): void {
    for (const end of this.#waiting) end();
  }
}

export const rest = (ms: number, signal?: AbortSignal): Promise<void> =>
  new Wake().wait(ms, signal);
