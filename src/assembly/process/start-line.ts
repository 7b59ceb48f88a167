// The fields of a member's first log lines: versions and settings, under etcd's field names.

import { type MemberUrl, serverVersion } from "../../core/membership/index.ts";
import { decimalSize } from "../../lib/text/sizes.ts";
import { quoinVersion } from "../../lib/version.ts";
import type { ServerConfig } from "../../server/config/index.ts";

export function startFields(c: ServerConfig): Readonly<Record<string, unknown>> {
  return {
    quoin: quoinVersion,
    "etcd-version": serverVersion,
    "node-version": process.version,
    name: c.name,
    "data-dir": c.dataDir,
    ...(c.walDir === undefined ? {} : { "wal-dir": c.walDir }),
    "heartbeat-interval": `${c.heartbeatMs}ms`,
    "election-timeout": `${c.electionMs}ms`,
    "initial-election-tick-advance": c.initialElectionTickAdvance,
    "snapshot-count": c.snapshotCount,
    "max-snapshots": c.maxSnapshots,
    "snapshot-catchup-entries": c.snapshotCatchupEntries,
    "initial-advertise-peer-urls": texts(c.initialAdvertisePeerUrls),
    "listen-peer-urls": texts(c.listenPeerUrls),
    "advertise-client-urls": texts(c.advertiseClientUrls),
    "listen-client-urls": texts(c.listenClientUrls),
    "listen-metrics-urls": texts(c.listenMetricsUrls),
    "initial-cluster-state": c.initialClusterState,
    "initial-cluster-token": c.initialClusterToken,
    ...discoveryFields(c),
    "quota-backend-bytes": c.quotaBackendBytes,
    "max-request-bytes": c.maxRequestBytes,
    "max-concurrent-streams": c.maxConcurrentStreams,
    "pre-vote": c.preVote,
    "feature-gates": [...c.featureGates].map(([name, on]) => `${name}=${on}`).join(","),
    "corrupt-check-time-interval": `${c.corruptCheckMs}ms`,
    "auto-compaction-mode": c.autoCompaction.mode,
  };
}

/** The fields of "Skipping defragmentation". A start never waits for one, so it reports no unused space. */
export function defragFields(sizeBytes: number, thresholdBytes: number) {
  return {
    "current-db-size-bytes": sizeBytes,
    "current-db-size": decimalSize(sizeBytes),
    "current-db-size-in-use-bytes": sizeBytes,
    "current-db-size-in-use": decimalSize(sizeBytes),
    "bootstrap-defrag-threshold-bytes": thresholdBytes,
    "bootstrap-defrag-threshold": decimalSize(thresholdBytes),
  };
}

function discoveryFields({ registry, srv }: ServerConfig): Readonly<Record<string, unknown>> {
  if (srv !== undefined) {
    return { "discovery-srv": srv.domain, "discovery-srv-name": srv.serviceName };
  }
  if (registry === undefined) return {};
  return {
    "discovery-token": registry.token,
    "discovery-endpoints": registry.endpoints.join(","),
    "discovery-dial-timeout": `${registry.dialTimeoutMs}ms`,
    "discovery-request-timeout": `${registry.requestTimeoutMs}ms`,
    "discovery-keepalive-time": `${registry.keepAliveTimeMs}ms`,
    "discovery-keepalive-timeout": `${registry.keepAliveTimeoutMs}ms`,
    "discovery-insecure-transport": registry.insecureTransport,
    "discovery-insecure-skip-tls-verify": registry.insecureSkipVerify,
    "discovery-cert": registry.certFile,
    "discovery-key": registry.keyFile,
    "discovery-cacert": registry.caFile,
    "discovery-user": registry.user?.name ?? "",
  };
}

const texts = (urls: readonly MemberUrl[]): string[] => urls.map((u) => u.text);
