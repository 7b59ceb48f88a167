/** Makes the server-wide limits hold for several threads together. */
import type { Ledger } from "./account.ts";
import type { RpcLimits } from "./limits.ts";

export type SharedLimits = {
  -readonly [Name in "calls" | "serverQueueBytes" | "serverHeldBytes"]: RpcLimits[Name];
};

/** A row has three figures: calls, unsent KiB and held KiB. */
const figures = 3;
const KiB = 1024;

/** The memory in which each of `rows` users of the limits publishes what it holds. */
export const createUsageTable = (rows: number): Int32Array =>
  new Int32Array(new SharedArrayBuffer(rows * figures * Int32Array.BYTES_PER_ELEMENT));

/**
 * One user's part of the limits: whatever the others leave, and at least an equal part. A user that
 * holds more than an equal part must give way when the others grow.
 */
export class Share {
  readonly #usage: Int32Array;
  readonly #at: number;
  readonly #whole: SharedLimits;

  constructor(usage: Int32Array, row: number, whole: Readonly<SharedLimits>) {
    this.#usage = usage;
    this.#at = row * figures;
    this.#whole = { ...whole };
  }

  /** Publishes `used`, and writes this user's present limits into `limits`. */
  update(used: Ledger, limits: SharedLimits): void {
    const whole = this.#whole;
    limits.calls = this.#part(0, used.calls, whole.calls, 1);
    limits.serverQueueBytes = this.#part(1, used.queuedBytes, whole.serverQueueBytes, KiB);
    limits.serverHeldBytes = this.#part(2, used.heldBytes, whole.serverHeldBytes, KiB);
  }

  /** The unsent bytes that the other users have published. */
  get othersQueuedBytes(): number {
    return this.#others(1) * KiB;
  }

  /** Frees what a user held that has ended. */
  clear(): void {
    for (let i = 0; i < figures; i++) Atomics.store(this.#usage, this.#at + i, 0);
  }

  #part(figure: number, used: number, whole: number, unit: number): number {
    const usage = this.#usage;
    Atomics.store(usage, this.#at + figure, Math.ceil(used / unit));
    const others = this.#others(figure);
    return Math.max(whole - others * unit, Math.floor((whole * figures) / usage.length));
  }

  #others(figure: number): number {
    let sum = 0;
    for (let i = figure; i < this.#usage.length; i += figures) {
      if (i !== this.#at + figure) sum += Atomics.load(this.#usage, i);
    }
    return sum;
  }
}
