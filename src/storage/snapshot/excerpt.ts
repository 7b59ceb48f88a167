// Writes some keys of a database as an etcd snapshot of their own. See src/commands/look-back/DESIGN.md#exporting.

import { asBuffer, emptyBytes, toLatin1 } from "../../lib/bytes/bytes.ts";
import type { Row } from "../../ports/index.ts";
import { encodeRevisionKey, metaOfBucket } from "../backend/index.ts";
import { type BucketSource, planBolt, writeBolt } from "./bolt/writer.ts";
import { kindOfBucket, withSha256 } from "./export.ts";
import { versionOfRow } from "./revisions.ts";

export interface ExcerptSource {
  /** What errors call it. */
  readonly name: string;
  /** It yields the same rows each time. */
  rows(bucket: string): AsyncIterable<readonly Row[]>;
}

export interface ExcerptFacts {
  /** That of the whole source. */
  readonly revision: number;
  /** With deletions. */
  readonly versions: number;
  readonly leases: number;
  readonly bytes: number;
}

export interface Excerpt {
  readonly facts: ExcerptFacts;
  /** The file, with its sha256. */
  readonly chunks: AsyncIterable<Uint8Array>;
}

/** Beside keys and leases, only these rows are copied. So a row that a later release adds stays out. */
const copiedRows: Readonly<Record<string, readonly string[]>> = {
  cluster: ["clusterVersion"],
  meta: [
    "confState",
    "consistent_index",
    "finishedCompactRev",
    "scheduledCompactRev",
    "storageVersion",
    "term",
  ],
};
const tombstoneKeyBytes = 18;
const sha256Bytes = 32;

const leaseOf = ([key]: Row): bigint => asBuffer(key).readBigInt64BE();

/** Reads the source once, and `chunks` reads it again. Only the IDs of leases are held. Rejects with SnapshotError. */
export async function excerptOf(
  source: ExcerptSource,
  has: (key: Uint8Array) => boolean,
): Promise<Excerpt> {
  const { revision, lastRevision, versions, bytes, leases } = await survey(source, has);
  const isKept = (bucket: string, row: Row): boolean => {
    if (bucket === "key") return has(versionOfRow(row, source.name).key);
    if (bucket === "lease") return leases.has(leaseOf(row));
    return copiedRows[bucket]?.includes(toLatin1(row[0])) === true;
  };
  async function* keptRows(bucket: string): AsyncGenerator<readonly Row[]> {
    if (bucket !== "key" && bucket !== "lease" && !(bucket in copiedRows)) return;
    for await (const rows of source.rows(bucket)) yield rows.filter((row) => isKept(bucket, row));
    // A member takes its revision from the last row. No client sees this deletion of the empty key.
    if (bucket === "key" && lastRevision < revision) {
      yield [[encodeRevisionKey(revision, 0, true), emptyBytes]];
    }
  }
  const size = {
    rows: versions + 1,
    bytes: bytes + tombstoneKeyBytes,
    keyBytesMax: tombstoneKeyBytes,
  };
  const buckets = [...kindOfBucket.keys()].map(
    (name): BucketSource => ({ name, rows: () => keptRows(name), ...(name === "key" && { size }) }),
  );
  const plan = await planBolt(buckets);
  return {
    facts: { revision, versions, leases: leases.size, bytes: plan.sizeBytes + sha256Bytes },
    chunks: withSha256(writeBolt(buckets, plan)),
  };
}

interface RowSurvey {
  revision: number;
  /** This and the rest count only the wanted keys. */
  lastRevision: number;
  versions: number;
  bytes: number;
  /** Those that a version names, and that have not ended. */
  readonly leases: Set<bigint>;
}

async function survey(
  source: ExcerptSource,
  has: (key: Uint8Array) => boolean,
): Promise<RowSurvey> {
  const unnamed = new Set<bigint>();
  for await (const rows of source.rows("lease")) for (const row of rows) unnamed.add(leaseOf(row));
  const meta = metaOfBucket((await Array.fromAsync(source.rows("meta"))).flat());
  const revision = Math.max(1, meta.scheduledCompactRevision, meta.finishedCompactRevision);
  const found: RowSurvey = {
    revision,
    lastRevision: 1,
    versions: 0,
    bytes: 0,
    leases: new Set(),
  };
  for await (const rows of source.rows("key")) {
    for (const row of rows) {
      const { key, modRevision, lease } = versionOfRow(row, source.name);
      found.revision = Math.max(found.revision, modRevision);
      if (!has(key)) continue;
      found.lastRevision = modRevision;
      found.versions++;
      found.bytes += row[0].length + row[1].length;
      if (unnamed.delete(lease)) found.leases.add(lease);
    }
  }
  return found;
}
