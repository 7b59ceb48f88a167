/**
 * Finds the initial members of a cluster, through a registry in another etcd cluster (v3 discovery)
 * or through DNS SRV records. Only members without data use discovery.
 */
export { joinRegistry } from "./registry.ts";
export { findBySrv, type SrvResolver } from "./srv.ts";
