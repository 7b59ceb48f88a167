/** Computes a cluster's next step and its status from an observation. Pure. */

export { predictLoss } from "./after-loss/predict.ts";
export { objectText } from "./apply.ts";
export { stepFailure } from "./facts/degraded.ts";
export { isFitToLead } from "./facts/facts.ts";
export { grantsInSpec } from "./grants.ts";
export { plan } from "./plan.ts";
export { lookUp } from "./seed/look-up.ts";
export { buildStatus } from "./status/status.ts";
export type {
  LatchSet,
  Plan,
  PlanContext,
  PlatformLatches,
  SecretChange,
  Step,
} from "./types.ts";
