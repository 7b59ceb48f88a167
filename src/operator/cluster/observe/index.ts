/** Reads the state of a cluster from Kubernetes and from its members. */

export type { ObserveContext } from "./context.ts";
export { podRefusal } from "./events.ts";
export { HashComparison } from "./hashes.ts";
export { readJobLog, readJobProgress } from "./job-progress.ts";
export { observeLookUp } from "./look-up.ts";
export { requireTlsStatus } from "./lost-latches.ts";
export {
  defaultEndpoint,
  type Observation,
  type ObservedSecrets,
  observe,
  observeSecrets,
} from "./observe.ts";
export { promotionWarning } from "./promotion.ts";
export { requestOf } from "./requests.ts";
export {
  type ObservedSecret,
  textOf,
} from "./secrets.ts";
export { type Resolution, resolveSource, type SourceFault } from "./source.ts";
export type * from "./types.ts";
export { observeUser } from "./user.ts";
