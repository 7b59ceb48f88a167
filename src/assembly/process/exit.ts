// Ends the process without libuv's threads. An ordinary exit waits for the job of each.

import { loadKoffi } from "../koffi.ts";

/**
 * A listener of the event "exit". No later listener runs, so those that clean up must be prepended.
 * A member loads koffi at its start, for fallocate(2), so this reads no file from a disk that hangs.
 */
export function exitAtOnce(code: number): void {
  loadKoffi().load(null).func("void _exit(int status)")(code);
}

/** A name lookup cannot be cancelled. Where DNS does not answer, it would outlast a timeout or a stop. */
export function exitDespiteLookups(): void {
  process.once("exit", (code) => {
    if (process.getActiveResourcesInfo().includes("GetAddrInfoReqWrap")) exitAtOnce(code);
  });
}
