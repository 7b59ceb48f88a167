// Gives access to V8's garbage collector.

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
