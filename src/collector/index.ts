// Gives access to V8's garbage collector.

import { garbageCounter } from "../lib/garbage-counter.ts";

export type Collect = (options: { readonly type: "minor" | "major" }) => void;

let collect: Collect | undefined;

/** The flag affects only contexts that are made while it is set. Another thread may clear it too soon. */
export function exposeCollector(): Collect {
  while (collect === undefined) {
    const { setFlagsFromString } = process.getBuiltinModule("node:v8");
    setFlagsFromString("--expose-gc");
    collect = process.getBuiltinModule("node:vm").runInNewContext("globalThis.gc");
    setFlagsFromString("--no-expose-gc");
  }
  return collect;
}

/**
 * Runs a full collection that marks between other work, where `gc()` would stop the thread throughout.
 * Node starts one only for this measurement. Its warning that the call is experimental is no log line.
 */
export function collectInSteps(): Promise<unknown> {
  const { emitWarning } = process;
  process.emitWarning = () => undefined;
  try {
    return process.getBuiltinModule("node:vm").measureMemory({ execution: "eager" });
  } finally {
    process.emitWarning = emitWarning;
  }
}

/** Counts bytes that became garbage soon after they were allocated, and collects them early. */
export const discardedYoung = garbageCounter(8 << 20, () => exposeCollector()({ type: "minor" }));

let isCollecting = false;
const countForAll = garbageCounter(24 << 20, () => {
  if (isCollecting) return;
  isCollecting = true;
  void collectInSteps().then(() => {
    isCollecting = false;
  });
});

/**
 * Counts the bytes of a request that was refused or abandoned, and collects them early. V8 would let
 * 150 MB of buffers pile up, which is right only for the requests that are served.
 */
export function discarded(bytes: number): void {
  discardedYoung(bytes);
  countForAll(bytes);
}
