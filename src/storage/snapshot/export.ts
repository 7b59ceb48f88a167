// Exports a view of the backend as an etcd snapshot (a bbolt file).

import { createHash } from "node:crypto";
import type { BufferPool } from "../../lib/bytes/buffer-pool.ts";
import type { Row } from "../../ports/index.ts";
import {
  type BackendView,
  exportedOwnRows,
  ownMetaPrefix,
  type RowKind,
} from "../backend/index.ts";
import type { RowsSize } from "./bolt/size.ts";
import { type BucketSource, planBolt, writeBolt } from "./bolt/writer.ts";

interface SnapshotExport {
  /** The size of the database, without the optional 32-byte sha256. */
  readonly sizeBytes: number;
  /** Yields the file in chunks, mostly of 50 to 60 KiB. Read it only once. */
  chunks(options?: ChunkOptions): AsyncIterable<Uint8Array>;
}

interface ChunkOptions {
  /** Appends the file's SHA-256. */
  readonly withSha256?: boolean;
  /** Sees the rows of the bucket `key` as they are written, in order. */
  readonly onRevisions?: (rows: readonly Row[]) => void;
  /** Where pages come from. The caller may give each chunk back. */
  readonly pool?: BufferPool | undefined;
}

/** The buckets and rows follow the schema of etcd 3.7. */
const defaultStorageVersion = "3.7.0";

/** The length of a tombstone's key. Other keys are one byte shorter. */
const revisionKeyBytesMax = 18;

type BucketKind = Exclude<RowKind, "index">;

/** etcd's buckets in the order of their names, and the kind of row each holds. */
const bucketKinds: readonly (readonly [name: string, kind: BucketKind])[] = [
  ["alarm", "alarm"],
  ["auth", "auth"],
  ["authRoles", "authRoles"],
  ["authUsers", "authUsers"],
  ["cluster", "cluster"],
  ["key", "rev"],
  ["lease", "lease"],
  ["members", "members"],
  ["members_removed", "members_removed"],
  ["meta", "meta"],
];

export const kindOfBucket: ReadonlyMap<string, BucketKind> = new Map(bucketKinds);

/**
 * Used by Maintenance.Snapshot (with sha256) and for lagging members (without). The size must be
 * known first. For the `key` bucket it comes from the view's meta, and the other buckets are read
 * twice. Needs no temporary file and bounded memory. The caller releases the view.
 */
export async function exportSnapshot(
  view: BackendView,
  options: { readonly storageVersion?: string } = {},
): Promise<SnapshotExport> {
  const buckets = bucketsOf(view, options.storageVersion);
  const plan = await planBolt(buckets);
  return {
    sizeBytes: plan.sizeBytes,
    chunks: ({ withSha256: hashed = false, onRevisions, pool } = {}) => {
      const seen = ({ name, rows }: BucketSource): BucketSource =>
        name !== "key" || onRevisions === undefined
          ? { name, rows }
          : { name, rows: () => shown(rows(), onRevisions) };
      const chunks = writeBolt(buckets.map(seen), plan, pool);
      return hashed ? withSha256(chunks) : chunks;
    },
  };
}

/**
 * The view's rows as etcd's buckets, in file order. Values are valid only until the next chunk is
 * requested.
 */
export const bucketsOf = (
  view: BackendView,
  storageVersion = defaultStorageVersion,
): BucketSource[] =>
  bucketKinds.map(([name, kind]): BucketSource => {
    const rows = (): AsyncIterable<readonly Row[]> =>
      kind === "meta" ? metaRows(view, storageVersion) : view.scan(kind, true);
    return { name, rows, size: kind === "rev" ? revisionsSize(view) : undefined };
  });

/** Undefined where the engine was last written by a version that did not count its rows. */
const revisionsSize = ({ meta: { rows, logicalBytes } }: BackendView): RowsSize | undefined =>
  rows === undefined ? undefined : { rows, bytes: logicalBytes, keyBytesMax: revisionKeyBytesMax };

async function* shown(
  chunks: AsyncIterable<readonly Row[]>,
  to: (rows: readonly Row[]) => void,
): AsyncGenerator<readonly Row[]> {
  for await (const rows of chunks) {
    to(rows);
    yield rows;
  }
}

/** etcd's own rows, with the storage version among them, and Quoin's stamped rows. */
async function* metaRows(view: BackendView, version: string): AsyncGenerator<readonly Row[]> {
  // etcd 3.5 has no such row. Later versions recognize its files by that.
  const rows: Row[] =
    version === "3.5.0" ? [] : [[Buffer.from("storageVersion"), Buffer.from(version)]];
  for await (const chunk of view.scan("meta")) {
    for (const row of chunk) {
      const name = Buffer.from(row[0]).toString("latin1");
      if (!name.startsWith(ownMetaPrefix) && name !== "storageVersion") rows.push(row);
    }
  }
  rows.push(...exportedOwnRows(view.meta));
  yield rows.sort((a, b) => Buffer.compare(a[0], b[0]));
}

/** Yields the chunks followed by their SHA-256, as in a file from `etcdctl snapshot save`. */
export async function* withSha256(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const hash = createHash("sha256");
  for await (const chunk of chunks) {
    hash.update(chunk);
    yield chunk;
  }
  yield hash.digest();
}
