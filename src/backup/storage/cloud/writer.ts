/** Cuts an object into parts. One part is filled while the one before it is sent. */

import { BackupError } from "../../errors.ts";
import type { ObjectWriter } from "../../types.ts";

/** Google needs a multiple of 256 KiB. Azure's 50,000 blocks then hold 390 GiB. */
const usualPartBytes = 8 << 20;

type SendPart = (part: Buffer, offset: number, isLast: boolean) => Promise<void>;

export function partWriter(
  send: SendPart,
  cancel: () => Promise<void>,
  partBytes = usualPartBytes,
): ObjectWriter {
  let part = Buffer.allocUnsafe(partBytes);
  let spare = Buffer.allocUnsafe(partBytes);
  let filled = 0;
  let offset = 0;
  let sending: Promise<void> = Promise.resolve();
  let state: "open" | "committed" | "aborted" = "open";
  const assertOpen = (): void => {
    if (state !== "open")
      throw new BackupError("DestinationFailed", `The upload was already ${state}.`);
  };
  return {
    async write(chunk) {
      assertOpen();
      for (let at = 0; at < chunk.length;) {
        // A full part waits for more data, so that the last part of an object is never empty.
        if (filled === partBytes) {
          await sending;
          sending = send(part, offset, false);
          // The next write or the commit reports the failure.
          sending.catch(() => {});
          [part, spare] = [spare, part];
          filled = 0;
          offset += partBytes;
        }
        const piece = chunk.subarray(at, at + partBytes - filled);
        part.set(piece, filled);
        filled += piece.length;
        at += piece.length;
      }
    },
    async commit() {
      assertOpen();
      await sending;
      await send(part.subarray(0, filled), offset, true);
      state = "committed";
    },
    async abort() {
      if (state !== "open") return;
      state = "aborted";
      await cancel().catch(() => {});
    },
  };
}
