// Manifests and artifacts for tests.

import { createHash } from "node:crypto";
import { encodeRecord } from "../../src/backup/catalog/records.ts";
import { Keyring } from "../../src/backup/encryption/keyring.ts";
import { type Job, Steps } from "../../src/backup/job.ts";
import { manifestKey } from "../../src/backup/object-keys.ts";
import type { Manifest } from "../../src/backup/types.ts";
import type { MemoryDestination } from "./memory-destination.ts";

export const lineage = "4f1c9d2e";
export const schedule = "shop/hourly";
export const prefix = "shop/orders/";

/** A manifest with this start time, in milliseconds or RFC 3339. */
export function madeManifest(time: string | number, change: Partial<Manifest> = {}): Manifest {
  const startMs = typeof time === "number" ? time : Date.parse(time);
  const startTime = new Date(startMs).toISOString();
  const stamp = startTime.replace(/[-:]|\.\d+/g, "");
  return {
    format: "quoin-backup/v1",
    key: `${prefix}${stamp}-${stamp.slice(-7, -1).padStart(8, "0")}.db.zst`,
    cluster: { namespace: "shop", name: "orders", clusterID: "cdf818194e3a8c32" },
    lineage,
    backup: "shop/hourly-1",
    schedule,
    compression: "zstd",
    sizeBytes: 3,
    sha256: "0".repeat(64),
    snapshotBytes: 20_512,
    revision: 7,
    compactRevision: 0,
    hashKV: 123,
    quoinVersion: "0.1.0",
    possiblyStale: false,
    startTime,
    completionTime: startTime,
    verified: { kind: "Checksum", time: startTime },
    ...change,
  };
}

/** Without its `verified`. */
export function unverified(manifest: Manifest): Manifest {
  const { verified: _, ...rest } = manifest;
  return rest;
}

/** Stores an artifact and its manifest. */
export function store(
  destination: MemoryDestination,
  manifest: Manifest,
  bytes: Uint8Array = new Uint8Array(manifest.sizeBytes),
): void {
  destination.plant(manifest.key, bytes);
  destination.plant(manifestKey(manifest.key), encodeRecord(manifest));
}

/** Stores a backup that passes the checksum. */
export function storeSound(
  destination: MemoryDestination,
  time: string | number,
  change: Partial<Manifest> = {},
): Manifest {
  const data = Buffer.alloc(1024, String(time));
  const sha256 = (of: Uint8Array) => createHash("sha256").update(of);
  const bytes = Buffer.concat([data, sha256(data).digest()]);
  const sizes = { sizeBytes: bytes.byteLength, snapshotBytes: bytes.byteLength };
  const manifest = madeManifest(time, { sha256: sha256(bytes).digest("hex"), ...sizes, ...change });
  store(destination, manifest, bytes);
  return manifest;
}

/** Changes one byte of an object. */
export function damage(destination: MemoryDestination, key: string): void {
  destination.plant(key, Buffer.from(destination.objects.get(key)?.bytes ?? []).fill(1, 100, 101));
}

/** A Job whose clock is the storage's. */
export function jobOn(destination: MemoryDestination, keys = new Keyring()): Job {
  const ignore = () => {};
  const logger = { debug: ignore, info: ignore, warn: ignore, error: ignore } as never;
  const nowMs = () => destination.nowMs;
  const { signal } = new AbortController();
  return {
    destination,
    keys,
    logger,
    signal,
    steps: new Steps(logger, nowMs),
    nowMs,
    version: "0.1.0",
  };
}
