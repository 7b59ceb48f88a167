/**
 * etcd's metrics for features that Quoin does not have. They are exported as zero, so that
 * dashboards and tools find them. Source: a scrape of etcd 3.7.4.
 */
import { Distribution, exponential } from "../../lib/distribution.ts";

const durations = exponential(0.001, 2, 14);

/** The steps of bbolt's commit, and WAL writes, which Quoin does not time apart from the fsync. */
export const emptyHistograms: readonly (readonly [name: string, empty: Distribution])[] = (
  [
    ["etcd_debugging_disk_backend_commit_rebalance_duration_seconds", durations],
    ["etcd_debugging_disk_backend_commit_spill_duration_seconds", durations],
    ["etcd_debugging_disk_backend_commit_write_duration_seconds", durations],
    ["etcd_disk_wal_write_duration_seconds", durations],
  ] as const
).map(([name, bounds]) => [name, new Distribution(bounds)]);

export const emptyGauges = [
  "etcd_debugging_store_watchers",
  "etcd_grpc_proxy_cache_hits_total",
  "etcd_grpc_proxy_cache_keys_total",
  "etcd_grpc_proxy_cache_misses_total",
  "etcd_grpc_proxy_watchers_coalescing_total",
] as const;

export const emptyCounters = [
  "etcd_debugging_store_expires_total",
  "etcd_debugging_store_watch_requests_total",
  "etcd_grpc_proxy_events_coalescing_total",
] as const;
