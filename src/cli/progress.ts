// A progress line on stderr for long commands.

import { decimalSize } from "../lib/text/sizes.ts";
import type { Output } from "./output.ts";

const everyMs = 200;
/** Terminal codes that return to the start of the line and erase the rest of it. */
const start = "\r";
const eraseRest = "\x1b[K";

/** Updates its line at most five times a second. Writes nothing unless stderr is a terminal. */
export class Progress {
  readonly #out: Omit<Output, "bytes">;
  readonly #nowMs: () => number;
  #what = "";
  #sinceMs = 0;
  #shownMs = Number.NEGATIVE_INFINITY;
  #isShown = false;

  constructor(out: Omit<Output, "bytes">, nowMs: () => number = () => performance.now()) {
    this.#out = out;
    this.#nowMs = nowMs;
  }

  /** Shows at once that the step `what` has begun. */
  begin(what: string): void {
    this.#shownMs = Number.NEGATIVE_INFINITY;
    this.#write(what, () => "...");
  }

  /** Shows the progress of the step `what`, in bytes. */
  show(what: string, done: number, total: number): void {
    this.#write(what, (now) => {
      const have = Math.min(done, total);
      const percent = total === 0 ? 0 : Math.floor((100 * have) / total);
      const sizes = `${decimalSize(have)} of ${decimalSize(total)}`;
      return `${percent}% (${sizes}${this.#pace(have, total, now)})`;
    });
  }

  /** Shows the progress of the step `what`, as a count of `things`. */
  count(what: string, done: number, things: string, total?: number): void {
    this.#write(what, (now) => {
      const seconds = (now - this.#sinceMs) / 1000;
      const pace = seconds < 1 ? "" : `, ${Math.round(done / seconds)}/s`;
      const of = total === undefined ? "" : ` of ${total}`;
      return `${done}${of} ${things}${pace}`;
    });
  }

  #write(what: string, text: (now: number) => string): void {
    if (!this.#out.errorIsTerminal) return;
    const now = this.#nowMs();
    if (what !== this.#what) {
      this.#what = what;
      this.#sinceMs = now;
    }
    if (now - this.#shownMs < everyMs) return;
    this.#shownMs = now;
    this.#isShown = true;
    this.#out.error(`${start}${what}: ${text(now)}${eraseRest}`);
  }

  /** Erases the line. Call this before any other output. */
  end(): void {
    if (this.#isShown) this.#out.error(`${start}${eraseRest}`);
    this.#isShown = false;
  }

  /** The rate and the remaining time. Empty until a second has passed and some bytes are done. */
  #pace(have: number, total: number, now: number): string {
    const seconds = (now - this.#sinceMs) / 1000;
    if (seconds < 1 || have === 0) return "";
    const rate = have / seconds;
    const left = Math.ceil((total - have) / rate);
    return `, ${decimalSize(Math.round(rate))}/s, ${left} s left`;
  }
}
