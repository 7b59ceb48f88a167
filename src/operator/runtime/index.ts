/** A small Kubernetes controller runtime. See src/operator/runtime/DESIGN.md#scope. */

export { ApiServerTls } from "./api-server-tls.ts";
export { KubeCache, type KubeReader } from "./cache.ts";
export { actSignal, type KindController, mayAct, type ReconcileResult } from "./controller.ts";
export { Election } from "./election.ts";
export { EventRecorder, type EventText } from "./events.ts";
export { serveHealth, serveMetrics } from "./http.ts";
export { Informer } from "./informer.ts";
export { type KubeAccess, KubeApi, type KubeList, type WatchEvent } from "./kube-api.ts";
export {
  isConflict,
  isNamespaceEnding,
  isNotFound,
  KubeError,
  orUndefined,
  unknownFields,
} from "./kube-error.ts";
export { claimName, NamespaceClaims } from "./namespace-claims.ts";
export { isOverridden, isSameContent } from "./overridden.ts";
export { type Resource, resource } from "./resource.ts";
export { timeText } from "./time.ts";
export { Wait } from "./wait.ts";
export { WorkQueue } from "./work-queue.ts";
