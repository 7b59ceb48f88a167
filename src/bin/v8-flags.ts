// The V8 flags that a member sets while it starts.
//
// After a flag has changed, V8 rejects all code caches, also those of Node's own modules. So set them late.

import { setFlagsFromString } from "node:v8";

/**
 * V8 collects all garbage whenever 64 MB of buffers were made since the last time: several times a second
 * while large values are written. With this flag buffers count towards the heap's own limit, which grows
 * with what is in use and follows a container's limit.
 */
const countsBuffers = "external-memory-accounted-in-global-limit";

/**
 * The calls after which each of V8's optimizing compilers takes a function. With the defaults, a member
 * with few clients needs a third more CPU for its first thousands of writes.
 */
const compilerCalls = [
  { flag: "invocation-count-for-maglev", calls: 100, byDefault: 400 },
  { flag: "invocation-count-for-turbofan", calls: 600, byDefault: 3000 },
];

/** Call it before the data is loaded. */
export function setCollectorFlag(): void {
  setFlagsFromString(`--${countsBuffers}`);
}

/** Call it after the data is loaded, so that code that runs only at the start is not compiled sooner. */
export function setCompilerFlags(): void {
  for (const { flag, calls } of compilerCalls) setFlagsFromString(`--${flag}=${calls}`);
}

export function restoreFlags(): void {
  setFlagsFromString(`--no-${countsBuffers}`);
  for (const { flag, byDefault } of compilerCalls) setFlagsFromString(`--${flag}=${byDefault}`);
}
