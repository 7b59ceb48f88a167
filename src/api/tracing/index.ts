/** Distributed tracing of gRPC calls. */
import type { Spans, SpansOptions } from "./types.ts";

export { withSpans } from "./methods.ts";
export type { Spans } from "./types.ts";

export const loadSpans = async (options: SpansOptions): Promise<Spans> =>
  (await import("./sdk.ts")).createSpans(options);
