/** Pure builders of the Kubernetes objects that make up a cluster. */

export * from "./access.ts";
export * from "./cluster.ts";
export * from "./cluster-record.ts";
export * from "./digest.ts";
export * from "./fit.ts";
export * from "./flags.ts";
export * from "./import.ts";
export * from "./jobs/backup-pod.ts";
export * from "./jobs/handover-job.ts";
export * from "./jobs/inspect-job.ts";
export * from "./jobs/look-up-job.ts";
export * from "./jobs/room-job.ts";
export * from "./jobs/seed-job.ts";
export * from "./last-backup.ts";
export * from "./member.ts";
export * from "./memory.ts";
export * from "./names.ts";
export * from "./pod.ts";
export * from "./pod-extras.ts";
export * from "./quota.ts";
export * from "./secret-template.ts";
export * from "./services.ts";
export * from "./set-record.ts";
export * from "./storage-access.ts";
export * from "./tls.ts";
export * from "./tls-ports.ts";
