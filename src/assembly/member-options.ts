// Derives a member's options, including its memory budgets, from the server's configuration.

import { totalmem } from "node:os";
import { getHeapStatistics } from "node:v8";
import type { MemberUrl, UrlsMap } from "../core/membership/index.ts";
import { clusterId } from "../core/types.ts";
import { type ServerConfig, verifyBootstrap, verifyJoin } from "../server/config/index.ts";
import type { MemberOptions } from "../server/index.ts";
import { isSamePeer } from "./network/peer-urls.ts";

/** etcd's default quota. */
const defaultQuotaBytes = 2 * 1024 ** 3;

export function memberOptions(c: ServerConfig): MemberOptions {
  const memoryBytes = c.memoryBytes ?? containerLimit();
  return {
    ...c,
    initialProblem: (initialCluster) => initialProblem(c, initialCluster),
    clusterId: c.clusterIdHex === undefined ? undefined : clusterId(BigInt(`0x${c.clusterIdHex}`)),
    initialAdvertisePeerUrls: texts(c.initialAdvertisePeerUrls),
    advertiseClientUrls: texts(c.advertiseClientUrls),
    usersByCertificate: c.clientTls?.clientCertAuth ?? false,
    v2: c.enableV2 ? { compacts: c.autoCompaction.mode === "off" } : undefined,
    prioritizesRevocations: c.featureGates.get("PriorityRequest") === true,
    leaseCheckpoints: c.featureGates.get("LeaseCheckpoint") === true ? { seconds: 300 } : undefined,
    checks: {
      initial: c.featureGates.get("InitialCorruptCheck") === true,
      periodicMs: c.corruptCheckMs,
      compactionMs: c.featureGates.get("CompactHashCheck") === true ? c.compactHashCheckMs : 0,
    },
    compaction: {
      batch: c.compactionBatchLimit || undefined,
      sleepMs: c.compactionSleepIntervalMs || undefined,
    },
    quotaBytes: c.quotaBackendBytes === 0 ? defaultQuotaBytes : c.quotaBackendBytes,
    tierBytes: tierBytes(memoryBytes),
    // Not from --quoin-memory-bytes, which may be low only to keep the caches small.
    stateBudgetBytes: c.keyMemoryBytes ?? stateBudgetBytes(containerLimit()),
    // The other half is for requests, watchers and garbage.
    leaseHeapBytes: getHeapStatistics().heap_size_limit / 2,
    ...(memoryBytes === undefined ? {} : { backlogBytes: backlogBytes(memoryBytes) }),
  };
}

/** etcd's error message for the initial cluster, or undefined if it is valid. */
async function initialProblem(
  c: ServerConfig,
  initialCluster: UrlsMap,
): Promise<string | undefined> {
  if (c.initialClusterState !== "new") return verifyJoin({ ...c, initialCluster });
  const own = initialCluster.get(c.name) ?? [];
  const advertised = c.initialAdvertisePeerUrls;
  // SRV discovery matches this member by its address, so the record may use another host name.
  const isOurs =
    c.srv === undefined ? await isSamePeer(own, advertised) : own.length === advertised.length;
  return verifyBootstrap({
    ...c,
    initialCluster,
    initialAdvertisePeerUrls: isOurs ? own : advertised,
  });
}

/**
 * The memory for cached values: an eighth of the limit. V8 may take half of a container's limit for
 * its heap, and RocksDB takes about 100 MiB.
 */
function tierBytes(limit: number | undefined): number | undefined {
  if (limit === undefined) return undefined;
  return Math.min(Math.max(Math.floor(limit / 8), 16 * 2 ** 20), 2 ** 30);
}

/** The memory for entries that wait for a follower or for the applier: a sixteenth of the limit. */
function backlogBytes(limit: number): number {
  return Math.min(Math.max(Math.floor(limit / 16), 8 * 2 ** 20), 64 * 2 ** 20);
}

/**
 * The memory for the key index and the leases. Node, RocksDB and waiting entries need about 256 MiB. A
 * third of the rest is left to the value cache and to requests.
 */
function stateBudgetBytes(limit: number | undefined): number | undefined {
  if (limit === undefined) return undefined;
  return Math.ceil(Math.max(((limit - 256 * 2 ** 20) * 2) / 3, limit / 4));
}

/**
 * The memory limit of the process's cgroup; undefined when it has none below the machine's. A lower
 * memory.high counts as the limit, because the kernel stalls the process above it.
 */
export function containerLimit(): number | undefined {
  const limit = process.constrainedMemory();
  return limit > 0 && limit < totalmem() ? limit : undefined;
}

const texts = (urls: readonly MemberUrl[]): string[] => urls.map((u) => u.text);
