// Loads koffi, which calls C functions, on first use. A bundle that is one script replaces this module
// (tools/bundle/require-koffi.ts).

import { createRequire } from "node:module";

interface NativeFunction {
  (...values: unknown[]): unknown;
  /** Runs in the thread pool. The last value is a callback in Node's style. */
  async(...values: unknown[]): void;
}

/** The part of koffi in use: functions by their C declaration, and the last call's errno. */
interface Koffi {
  load(library: null): { func(declaration: string): NativeFunction };
  errno(): number;
}

export const loadKoffi = (): Koffi => createRequire(import.meta.url)("koffi");
