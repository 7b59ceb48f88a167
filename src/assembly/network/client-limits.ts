// Derives the limits for clients from the flags and from the process's memory and file limits.

import { readFileSync } from "node:fs";
import { availableParallelism, totalmem } from "node:os";
import type { LimitFlags } from "../../proxy/index.ts";
import { defaultLimits, type RpcLimits } from "../../rpc/index.ts";
import type { ServerConfig } from "../../server/config/index.ts";
import { defaultThreads } from "../threads/index.ts";

const MiB = 1024 * 1024;
/** File descriptors reserved for files, peers and RocksDB (etcd: reservedInternalFDNum). */
const reservedDescriptors = 150;
/** What a member needs without clients. Only clients that would not fit beside it are refused. */
const ownBytes = 256 * MiB;
const connectionBytes = 32 * 1024;
/** An open stream takes 4 KB of V8's heap, which gets half of the memory. */
const callBytes = 8 * 1024;
/** A client thread has its own objects for the stream, and its own heap with garbage. */
const relayedCallBytes = 16 * 1024;
const fewestConnections = 64;
/** The value of --max-concurrent-streams that means no limit, and etcd's default. */
const noLimit = 2 ** 32 - 1;

/** `memoryBytes` is the memory limit of the process, or undefined if it has none. */
export function clientLimits(
  c: LimitFlags,
  memoryBytes: number | undefined,
  threads = 0,
): RpcLimits {
  const memory = memoryBytes ?? Number.POSITIVE_INFINITY;
  const share = (most: number, least: number, part: number): number =>
    Math.floor(Math.min(most, Math.max(least, memory / part)));
  const fitting = (most: number, least: number, eachBytes: number): number =>
    Math.floor(Math.min(most, Math.max(least, (memory - ownBytes) / eachBytes)));
  return {
    ...defaultLimits,
    receiveMessageBytes: c.maxRequestBytes + 512 * 1024,
    ...(c.maxConcurrentStreams < noLimit ? { concurrentStreams: c.maxConcurrentStreams } : {}),
    pingMinIntervalMs: c.grpcKeepAliveMinTimeMs,
    keepAliveIntervalMs: c.grpcKeepAliveIntervalMs,
    keepAliveTimeoutMs: c.grpcKeepAliveTimeoutMs,
    serverQueueBytes: share(defaultLimits.serverQueueBytes, 128 * MiB, 4),
    serverHeldBytes: share(defaultLimits.serverHeldBytes, 64 * MiB, 8),
    calls: fitting(
      defaultLimits.calls,
      defaultLimits.concurrentStreams,
      threads > 0 ? relayedCallBytes : callBytes,
    ),
    connections: Math.max(
      fewestConnections,
      Math.min(
        fitting(defaultLimits.connections, 4096, connectionBytes),
        openFilesLimit() - reservedDescriptors,
      ),
    ),
  };
}

/** The most client threads. Node's count of cores respects the container's CPU limit. */
export const clientThreads = (c: ServerConfig, memoryBytes: number | undefined): number =>
  c.clientThreads === "auto"
    ? defaultThreads(availableParallelism(), memoryBytes ?? totalmem())
    : Number(c.clientThreads);

/** The soft limit of open files. Node raises it as far as possible when it starts. */
function openFilesLimit(): number {
  try {
    const limits = readFileSync("/proc/self/limits", "utf8");
    const soft = /^Max open files\s+(\d+)/m.exec(limits)?.[1];
    return soft === undefined ? Number.POSITIVE_INFINITY : Number(soft);
  } catch {
    return Number.POSITIVE_INFINITY;
  }
}
