/** Builds the server's flags from spec.etcdOptions and spec.extraArgs. */
import {
  type EtcdCluster,
  type EtcdOptions,
  explainStop,
  type Message,
} from "../../types/index.ts";
import { quotaFlag } from "./quota.ts";

const optionFlags: { readonly [K in Exclude<keyof EtcdOptions, "quotaCompaction">]: string } = {
  quotaBackendBytes: "quota-backend-bytes",
  autoCompactionMode: "auto-compaction-mode",
  autoCompactionRetention: "auto-compaction-retention",
  snapshotCount: "snapshot-count",
  heartbeatInterval: "heartbeat-interval",
  electionTimeout: "election-timeout",
  maxRequestBytes: "max-request-bytes",
  maxTxnOps: "max-txn-ops",
  clientThreads: "quoin-client-threads",
  logLevel: "log-level",
  enableV2: "enable-v2",
};

/**
 * Flags that extraArgs may not set. The CRD's rules on extraArgs have the same list. Do not add the
 * flag of a new field: stored resources may have it in extraArgs.
 */
export const deniedFlags: readonly string[] = [
  "name",
  "data-dir",
  "wal-dir",
  "listen-client-urls",
  "listen-client-http-urls",
  "listen-peer-urls",
  "listen-metrics-urls",
  "advertise-client-urls",
  "initial-advertise-peer-urls",
  "initial-cluster",
  "initial-cluster-state",
  "initial-cluster-token",
  "force-new-cluster",
  "quoin-cluster-id",
  "config-file",
  "discovery",
  "discovery-srv",
  "discovery-srv-name",
  "discovery-token",
  "discovery-endpoints",
  "cert-file",
  "key-file",
  "client-cert-file",
  "client-key-file",
  "client-cert-auth",
  "trusted-ca-file",
  "auto-tls",
  "peer-cert-file",
  "peer-key-file",
  "peer-client-cert-file",
  "peer-client-key-file",
  "peer-client-cert-auth",
  "peer-trusted-ca-file",
  "peer-skip-client-san-verification",
  "peer-auto-tls",
  "unsafe-no-fsync",
  "version",
  "help",
  "quota-backend-bytes",
  "auto-compaction-mode",
  "auto-compaction-retention",
  "snapshot-count",
  "heartbeat-interval",
  "election-timeout",
  "max-request-bytes",
  "max-txn-ops",
  "log-level",
];

/** The user's part of the command line, in a fixed order. extraArgs come last, so they win. */
export function optionArgs(cluster: EtcdCluster): string[] {
  const { spec } = cluster;
  const options = { ...spec.etcdOptions, quotaBackendBytes: quotaFlag(cluster) };
  const args: string[] = [];
  for (const [key, flag] of Object.entries(optionFlags)) {
    const value = options[key as keyof EtcdOptions];
    // False is the default. Leaving it out rolls no member, and older images lack the flag.
    if (value !== undefined && value !== false) args.push(`--${flag}=${value}`);
  }
  return [...args, ...(spec.extraArgs ?? [])];
}

/** Why an extra argument is refused, or undefined. The CRD refuses the same ones earlier. */
export function extraArgProblem(arg: string): Message | undefined {
  const match = /^--([a-z0-9-]+)(=|$)/.exec(arg);
  if (match === null) return `write ${JSON.stringify(arg)} as --flag=value`;
  const flag = match[1] ?? "";
  if (!deniedFlags.includes(flag)) return undefined;
  return explainStop(
    `the operator sets --${flag} itself`,
    `remove --${flag} from extraArgs (use spec.etcdOptions where it has a field)`,
  );
}
