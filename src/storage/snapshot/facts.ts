// Computes the revision and HashKV of a snapshot file.

import { History, KvStore } from "../../core/mvcc/index.ts";
import { type LeaseId, noLease, type Revision } from "../../core/types.ts";
import { messageOf } from "../../lib/caught.ts";
import type { Disk, Row } from "../../ports/index.ts";
import { metaOfBucket, parseRevisionKey } from "../backend/index.ts";
import { crc32c } from "../wal/index.ts";
import { BoltReader, type RowsHow } from "./bolt/reader.ts";
import { SnapshotError, type SnapshotProgress } from "./types.ts";

/** The values that a member restored from the file would report. */
interface FileFacts {
  readonly revision: number;
  /** 0 when never compacted. */
  readonly compactRevision: number;
  /** HashKV at `revision`. */
  readonly hashKv: number;
  /** The keys that exist at `revision`. */
  readonly keys: number;
}

/** HashKV of a file at a revision. */
interface SnapshotHash {
  readonly hash: number;
  readonly hashRevision: number;
  /** -1 when never compacted. */
  readonly compactRevision: number;
}

interface HashOptions {
  /** 0: the newest. */
  readonly revision?: number;
  readonly progress?: SnapshotProgress;
}

/**
 * For snapshots from servers that do not report these values. Reads the file twice and builds the
 * key index in memory. Rejects with SnapshotError.
 */
export async function snapshotFacts(disk: Disk, path: string): Promise<FileFacts> {
  const { hash, hashRevision, compactRevision, keys } = await scan(disk, path, {});
  return {
    revision: hashRevision,
    compactRevision: Math.max(0, compactRevision),
    hashKv: hash,
    keys,
  };
}

/**
 * HashKV of a snapshot file, as a member restored from it would answer. Rejects with SnapshotError,
 * or Error with etcd's text for a revision that is compacted or not there yet.
 */
export async function snapshotHash(
  disk: Disk,
  path: string,
  options: HashOptions = {},
): Promise<SnapshotHash> {
  const { keys: _, ...hash } = await scan(disk, path, options);
  return hash;
}

async function scan(
  disk: Disk,
  path: string,
  options: HashOptions,
): Promise<SnapshotHash & Pick<FileFacts, "keys">> {
  const reader = await BoltReader.open(disk, path);
  try {
    const kv = new KvStore({
      values: { get: () => undefined, put: () => undefined },
      leases: {
        attachedCount: 0,
        has: () => false,
        leaseOf: (): LeaseId => noLease,
        attach: () => undefined,
      },
      crc32c,
    });
    const history = new History();
    await eachRevision(reader, options.progress, (key, value) => {
      const id = parseRevisionKey(key);
      if (id === undefined)
        throw damaged(path, `${Buffer.from(key).toString("hex")} is not a revision key`);
      try {
        history.add(id.main as Revision, id.sub, id.tombstone, value);
      } catch (error) {
        throw damaged(path, messageOf(error));
      }
    });
    const metaRows = (await Array.fromAsync(chunksOf(reader, "meta"))).flat();
    const meta = metaOfBucket(metaRows);
    kv.restore(history, { ...meta, currentRevision: meta.revision });
    const job = kv.hashKv(options.revision ?? 0);
    if (job.kind === "error") throw new Error(refusals[job.code] ?? job.code);
    await eachRevision(reader, options.progress, (key, value) => job.row(key, value));
    return {
      hash: job.digest(),
      hashRevision: job.revision,
      compactRevision: job.compactRevision,
      keys: kv.keyCountAt(job.revision),
    };
  } finally {
    await reader.close();
  }
}

/** etcd's error texts. */
const refusals: Readonly<Record<string, string>> = {
  ErrCompacted: "mvcc: required revision has been compacted",
  ErrFutureRev: "mvcc: required revision is a future revision",
};

const damaged = (path: string, what: string): SnapshotError =>
  new SnapshotError("corrupt", `${path} is damaged: ${what}`);

/** A row is valid only during its call. */
async function eachRevision(
  reader: BoltReader,
  progress: SnapshotProgress | undefined,
  take: (key: Uint8Array, value: Uint8Array) => void,
): Promise<void> {
  for await (const rows of chunksOf(reader, "key", { passing: true })) {
    for (const [key, value] of rows) take(key, value);
    progress?.("reading", reader.bytesRead, reader.sizeBytes);
  }
}

async function* chunksOf(
  reader: BoltReader,
  name: string,
  how?: RowsHow,
): AsyncGenerator<readonly Row[]> {
  for (const bucket of await reader.buckets()) {
    if (bucket.name === name) yield* reader.rows(bucket, how);
  }
}
