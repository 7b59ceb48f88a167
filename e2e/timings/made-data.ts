// Large data for the timings, as a snapshot in a bucket.

import { createReadStream } from "node:fs";
import { mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { buffer } from "node:stream/consumers";
import { createZstdCompress } from "node:zlib";
import { makeSnapshot } from "../../rigs/storage/made-snapshot.ts";
import type { TestS3 } from "../rig/index.ts";

export const bucket = "backups";
const key = "made.db.zst";

export const sizeOptions = {
  keys: { type: "string", default: "250000" },
  "value-bytes": { type: "string", default: "1900" },
} as const;

/** Returns the snapshot's location, and the fields of an EtcdCluster that has room for it. */
export async function storeSnapshot(
  s3: TestS3,
  size: Record<keyof typeof sizeOptions, string>,
): Promise<{ location: object; spec: object }> {
  await using folder = await mkdtempDisposable(`${tmpdir()}/quoin-timings-`);
  const file = `${folder.path}/made.db`;
  const made = { keys: Number(size.keys), valueBytes: Number(size["value-bytes"]) };
  const bytes = await makeSnapshot(file, made);
  await s3.put(bucket, key, await buffer(createReadStream(file).pipe(createZstdCompress())));
  const spec = {
    storage: { size: `${Math.ceil((8 * bytes) / 2 ** 30)}Gi` },
    resources: { requests: { memory: "512Mi" }, limits: { memory: "2Gi" } },
    etcdOptions: { quotaBackendBytes: Math.max(2 ** 31, Math.ceil(1.5 * bytes)) },
  };
  return { location: { ...s3.destination(bucket), key }, spec };
}
