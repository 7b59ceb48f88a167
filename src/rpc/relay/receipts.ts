/** Carries the receipts of answers across the link. */
import { ChurnMap } from "../../lib/collections/churn-map.ts";
import type { SendReceipt } from "../server/limits/place.ts";
import { progressBytes } from "../server/limits/stalls.ts";
import { type Link, noBytes } from "./link.ts";
import { idsMax, Up } from "./records.ts";

/** The main thread's receipts, by their numbers. */
export class Receipts {
  readonly #open = new ChurnMap<number, SendReceipt>();
  #last = 0;

  /** Returns the number to send with the answer, which is 0 without a receipt. */
  add(receipt: SendReceipt | undefined): number {
    if (receipt === undefined) return 0;
    do this.#last = (this.#last % idsMax) + 1;
    while (this.#open.has(this.#last));
    this.#open.set(this.#last, receipt);
    return this.#last;
  }

  report(number: number, bytes: number, isDone: boolean): void {
    const receipt = this.#open.get(number);
    receipt?.sent(bytes);
    if (!isDone) return;
    this.#open.delete(number);
    receipt?.done();
  }

  /** The thread has ended, and its answers with it. */
  close(): void {
    for (const receipt of this.#open.values()) receipt.done();
  }
}

/** A client thread's stand-in for a receipt. It reports in steps of `progressBytes`. */
export class RelayedReceipt implements SendReceipt {
  readonly #link: Link;
  readonly #number: number;
  #bytes = 0;

  constructor(link: Link, number: number) {
    this.#link = link;
    this.#number = number;
  }

  sent(bytes: number): void {
    this.#bytes += bytes;
    if (bytes === 0 || this.#bytes >= progressBytes) this.#report(0);
  }

  done(): void {
    this.#report(1);
  }

  #report(code: number): void {
    this.#link.send(Up.receipt, code, this.#number, this.#bytes, noBytes);
    this.#bytes = 0;
  }
}
