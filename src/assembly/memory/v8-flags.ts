// The V8 flags that a member sets while it starts.
//
// After a flag has changed, V8 rejects all code caches, also those of Node's own modules. So set them late.

import { setFlagsFromString } from "node:v8";

/** In a smaller container, V8 itself decides how much the heap may grow. */
const fixedGrowthBytesMin = 2 * 2 ** 30;

export function setCollectorFlags(limitBytes = Number.POSITIVE_INFINITY): void {
  // V8 collects all garbage whenever 64 MB of buffers were made since the last time: several times a
  // second while large values are written. With this flag buffers count towards the heap's own limit,
  // which grows with what is in use and follows a container's limit.
  setFlagsFromString("--external-memory-accounted-in-global-limit");
  // If few objects survive, V8 lets the heap and the buffers grow by only a tenth between full collections.
  // With a fixed factor the heap may double, and buffers get V8's limit for them, which is 1.3.
  if (limitBytes >= fixedGrowthBytesMin) setFlagsFromString("--heap-growing-percent=100");
  // If one chunk of a scan survives a collection, V8 may put all later rows into the old generation.
  // row-garbage.ts then frees nothing, and a full collection runs all finalizers in one turn of 200 ms.
  setFlagsFromString("--no-allocation-site-pretenuring");
  // Compiled code is discarded with the shapes of its objects, and a quiet member has no object of a
  // request. V8's memory reducer never keeps such shapes, so memory-return.ts collects in its place.
  setFlagsFromString("--retain-maps-for-n-gc=1000");
  setFlagsFromString(`--memory-reducer-delay-ms=${2 ** 31 - 1}`);
}

/**
 * By default, V8's two optimizing compilers take a function after 400 and 3000 calls. The first is cheap,
 * and gives most of the gain. The second takes the cores from requests while a member warms up, so it
 * gets only the hottest functions. Call this after the data is loaded, so that code that runs only at the
 * start is not compiled sooner.
 */
export function setCompilerFlags(): void {
  setFlagsFromString("--invocation-count-for-maglev=100");
  setFlagsFromString("--invocation-count-for-turbofan=10000");
}
