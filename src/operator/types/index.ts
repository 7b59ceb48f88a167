/** The types of Quoin's resources and of the Kubernetes objects that the operator uses. */

export * from "../runtime/objects.ts";
export * from "./archive.ts";
export * from "./auth.ts";
export * from "./backup.ts";
export * from "./cluster.ts";
export * from "./conditions.ts";
export * from "./confinement.ts";
export * from "./deletion.ts";
export * from "./dropped-fields.ts";
export * from "./handover.ts";
export * from "./import.ts";
export * from "./life.ts";
export * from "./merged-restore.ts";
export * from "./pair.ts";
export * from "./pod.ts";
export * from "./prefix-quotas.ts";
export * from "./problems.ts";
export * from "./progress.ts";
export * from "./reasons.ts";
export * from "./resources.ts";
export * from "./restore.ts";
export * from "./restore-request.ts";
export * from "./services.ts";
export * from "./step-fields.ts";
export * from "./tls.ts";
export * from "./turns.ts";
