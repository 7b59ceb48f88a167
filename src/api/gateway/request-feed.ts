/** Paces the requests of a stream. One read from a socket can hold tens of thousands of them. */
import type { Clock } from "../../ports/index.ts";

/** Work that yields after each request that it has written to the stream. */
export type Writes = Generator<undefined, void, void>;

interface Source {
  pause(): unknown;
  resume(): unknown;
}

/**
 * Runs writes in order, while the stream takes requests. A stream stops doing so after a few, until a
 * later turn. The source is paused meanwhile, so only what one read has brought waits here.
 */
export class RequestFeed {
  readonly #source: Source;
  readonly #clock: Clock;
  readonly #waiting: Writes[] = [];
  #isHeld = false;

  constructor(source: Source, clock: Clock) {
    this.#clock = clock;
    this.#source = source;
  }

  add(writes: Writes): void {
    this.#waiting.push(writes);
    this.#run();
  }

  /** Call this from the stream's `hold`. */
  hold(isHeld: boolean): void {
    this.#isHeld = isHeld;
    if (isHeld) this.#source.pause();
    // An invalid request cancels the stream, which must not happen inside the method's `resume`.
    else this.#clock.soon(() => this.#resume());
  }

  #resume(): void {
    this.#run();
    if (!this.#isHeld) this.#source.resume();
  }

  #run(): void {
    while (!this.#isHeld && this.#waiting.length > 0) {
      if (this.#waiting[0]?.next().done) this.#waiting.shift();
    }
  }
}
