/** Finds the Kubernetes that kubectl would reach, and logs in to it. See DESIGN.md. */

export { type KubeConnection, Kubeconfig } from "./connection.ts";
export { KubeconfigError, type KubeFlags } from "./format.ts";
