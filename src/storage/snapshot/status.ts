// Computes the output of `etcdutl snapshot status`.

import { toLatin1 } from "../../lib/bytes/bytes.ts";
import { GatheredCrc } from "../../lib/bytes/gathered-crc.ts";
import type { Disk, Row } from "../../ports/index.ts";
import { mvccpb, ProtoError } from "../../proto/index.ts";
import { type BackendMeta, metaOfBucket, parseRevisionKey } from "../backend/index.ts";
import { crc32c } from "../wal/index.ts";
import { damaged } from "./bolt/leaf.ts";
import { BoltReader } from "./bolt/reader.ts";
import { LivingKeys } from "./living-keys.ts";
import type { SnapshotStatus, StatusOptions } from "./types.ts";

/**
 * Reads the whole file, checking it; rejects with SnapshotError when it is damaged. As etcdutl
 * (etcdutl/snapshot/v3_snapshot.go Status), but in memory that does not grow with the file.
 */
export async function snapshotStatus(
  disk: Disk,
  path: string,
  options: StatusOptions = {},
): Promise<SnapshotStatus> {
  const reader = await BoltReader.open(disk, path);
  try {
    const buckets = await reader.buckets();
    const metaBucket = buckets.find((bucket) => bucket.name === "meta");
    const metaRows: Row[] = [];
    if (metaBucket !== undefined) {
      for await (const rows of reader.rows(metaBucket)) metaRows.push(...rows);
    }
    const keys = livingKeys(metaOfBucket(metaRows));
    const hash = new GatheredCrc(crc32c);
    let revision = 0;
    for (const bucket of buckets) {
      hash.add(Buffer.from(bucket.name, "latin1"));
      for await (const rows of reader.rows(bucket, { passing: true })) {
        for (const [key, value] of rows) {
          hash.add(key);
          hash.add(value);
          if (bucket.name === "key") revision = takeRow(keys, path, key, value);
        }
        options.progress?.("reading", reader.bytesRead, reader.sizeBytes);
      }
    }
    return {
      hash: hash.digest(),
      revision,
      totalKey: keys.count,
      totalSize: reader.sizeBytes,
      version: versionOf(metaRows),
    };
  } finally {
    await reader.close();
  }
}

const livingKeys = (meta: BackendMeta): LivingKeys =>
  new LivingKeys({
    finished: meta.finishedCompactRevision,
    scheduled: meta.scheduledCompactRevision,
  });

/** Adds the row to `keys` and returns its main revision. */
function takeRow(keys: LivingKeys, path: string, key: Uint8Array, value: Uint8Array): number {
  const id = parseRevisionKey(key);
  if (id === undefined) {
    throw damaged(path, `${Buffer.from(key).toString("hex")} is not a revision key`);
  }
  keys.take({ main: id.main, tombstone: id.tombstone, kv: keyValueOf(path, value) });
  return id.main;
}

/** "" in snapshots of etcd before 3.6. */
function versionOf(metaRows: readonly Row[]): string {
  const row = metaRows.find(([key]) => toLatin1(key) === "storageVersion");
  return row === undefined ? "" : toLatin1(row[1]);
}

/** Decodes a row of the `key` bucket. Throws SnapshotError "corrupt" if it is malformed. */
function keyValueOf(path: string, value: Uint8Array): mvccpb.KeyValue {
  try {
    return mvccpb.decodeKeyValue(value);
  } catch (error) {
    if (!(error instanceof ProtoError)) throw error;
    throw damaged(path, "a row is not a KeyValue");
  }
}
