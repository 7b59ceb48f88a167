// Gives access to V8's garbage collector.

import { setFlagsFromString } from "node:v8";

export type Collect = (options: { readonly type: "minor" | "major" }) => void;

/** The flag affects only contexts that are made while it is set. */
export function exposeCollector(): Collect {
  setFlagsFromString("--expose-gc");
  const collect = process.getBuiltinModule("node:vm").runInNewContext("gc") as Collect;
  setFlagsFromString("--no-expose-gc");
  return collect;
}
