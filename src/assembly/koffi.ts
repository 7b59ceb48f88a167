// Loads koffi, which calls C functions, on first use. The single-file programs replace this module
// (tools/release/single-file/bundle.ts).

import { createRequire } from "node:module";

/** The part of koffi in use: functions by their C declaration, and the last call's errno. */
interface Koffi {
  load(library: null): { func(declaration: string): (...values: unknown[]) => unknown };
  errno(): number;
}

export const loadKoffi = (): Koffi => createRequire(import.meta.url)("koffi");
