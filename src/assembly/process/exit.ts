// Ends the process without libuv's threads. An ordinary exit waits for the job of each.

/** A listener of the event "exit". No later listener runs, so those that clean up must be prepended. */
export function exitAtOnce(code: number): void {
  const { functions } = process.getBuiltinModule("node:ffi").dlopen(null, {
    _exit: { arguments: ["int32"], return: "void" },
  });
  functions._exit(code);
}

/** A name lookup cannot be cancelled. Where DNS does not answer, it would outlast a timeout or a stop. */
export function exitDespiteLookups(): void {
  process.once("exit", (code) => {
    if (process.getActiveResourcesInfo().includes("GetAddrInfoReqWrap")) exitAtOnce(code);
  });
}
