/** The client-facing API: gRPC services and HTTP pages. */
export {
  addNodeMetrics,
  addReadings,
  addRpcMetrics,
  ClientNames,
  Metrics,
  Pprof,
  pages,
  type ThreadFigures,
  withAccess,
} from "./admin/index.ts";
export { Contenders } from "./concurrency/contenders.ts";
export { Gateway, isWebSocketUpgrade } from "./gateway/index.ts";
export { answerPages, type DirectRoute, type HttpListener, serveDirectly } from "./http/index.ts";
export { apiMethods } from "./methods.ts";
export { servedWhenReady } from "./readiness.ts";
export { refusalTexts } from "./refusals.ts";
export { loadSpans, type Spans, withSpans } from "./tracing/index.ts";
export { type V2Router, v2Api, v2DirectTargets } from "./v2/index.ts";
export type { ApiContext } from "./v3/index.ts";
