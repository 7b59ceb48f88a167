import { setTimeout as pause } from "node:timers/promises";

/** Repeats work until `stop`. A failure is recorded and ends nothing, so that one run shows all of them. */
export class Chores {
  readonly failures: string[] = [];
  readonly #begunMs = performance.now();
  readonly #stop = new AbortController();
  readonly #running: Promise<void>[] = [];

  get minute(): number {
    return (performance.now() - this.#begunMs) / 60_000;
  }

  say(text: string): void {
    console.log(`${this.minute.toFixed(1).padStart(5)} min  ${text}`);
  }

  async attempt(what: string, work: () => unknown): Promise<void> {
    try {
      await work();
    } catch (error) {
      const text = `${what}: ${error instanceof Error ? error.message : error}`;
      this.failures.push(text);
      this.say(`FAILED ${text}`);
    }
  }

  /** Two rounds of one chore never overlap. */
  every(seconds: number, what: string, work: (round: number) => Promise<void>): void {
    const { signal } = this.#stop;
    const repeat = async (): Promise<void> => {
      for (let round = 0; !signal.aborted; round++) {
        const due = pause(seconds * 1000, undefined, { signal }).catch(() => {});
        await this.attempt(what, () => work(round));
        await due;
      }
    };
    this.#running.push(repeat());
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    await Promise.all(this.#running);
  }
}
