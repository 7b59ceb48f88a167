/** Health, version and metrics over HTTP. */
export { withAccess } from "./access.ts";
export { ClientNames } from "./client-names.ts";
export { Metrics } from "./metrics.ts";
export { addNodeMetrics } from "./node-metrics.ts";
export { addReadings } from "./page-metrics.ts";
export { pages } from "./pages.ts";
export { Pprof } from "./pprof.ts";
export { addRpcMetrics, type ThreadFigures } from "./rpc-metrics.ts";
