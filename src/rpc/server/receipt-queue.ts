/** The receipts of one call's queued messages. A receipt also covers the messages before its own that have none. */
import type { FrameWriter } from "../http2/frame-writer.ts";
import type { SendReceipt } from "./limits/place.ts";

export class ReceiptQueue {
  readonly #entries: { readonly receipt: SendReceipt; leftBytes: number }[] = [];
  #coveredBytes = 0;

  /** `queuedBytes` is all that the call has left to write, with this receipt's message. */
  add(receipt: SendReceipt, queuedBytes: number): void {
    this.#entries.push({ receipt, leftBytes: queuedBytes - this.#coveredBytes });
    this.#coveredBytes = queuedBytes;
    receipt.sent(0);
  }

  /** The call has given `bytes` more to `w`, which takes over the receipts of whole messages. */
  written(w: FrameWriter, bytes: number): void {
    let todo = bytes;
    for (let entry = this.#entries[0]; entry !== undefined && todo > 0; entry = this.#entries[0]) {
      const some = Math.min(todo, entry.leftBytes);
      todo -= some;
      entry.leftBytes -= some;
      this.#coveredBytes -= some;
      entry.receipt.sent(some);
      if (entry.leftBytes > 0) return;
      this.#entries.shift();
      w.finished(entry.receipt);
    }
  }

  /** The call has dropped its messages. */
  clear(): void {
    this.#coveredBytes = 0;
    for (const { receipt } of this.#entries.splice(0)) receipt.done();
  }
}
