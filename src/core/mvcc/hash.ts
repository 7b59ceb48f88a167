/**
 * Computes HashKV: CRC-32C over the key bucket's name, then over the revision key and value of the
 * rows up to the hashed revision. Rows are selected as in etcd's server/storage/mvcc/hash.go:
 *
 * - Above the compact revision, every row counts.
 * - At or below it, a row counts only if a compaction at the *hashed* revision would keep it: it is
 *   its key's newest row and not a tombstone. A pending compaction therefore has no effect.
 * - If that compaction would keep no row at all, the rows that the last compaction kept count.
 *
 * The job pins the compact revision at its start, so that later compactions wait for it.
 */
import { GatheredCrc } from "../../lib/bytes/gathered-crc.ts";
import type { Revision } from "../types.ts";
import type { KeyTree } from "./key-index/key-tree.ts";
import { decodeKeyValue } from "./key-value.ts";
import { decodeRevisionKey } from "./revision-key.ts";
import type { Crc32c, HashJob, Pin } from "./types.ts";

/** etcd's name of the bucket, hashed first. */
const bucketName = Uint8Array.of(0x6b, 0x65, 0x79);

const everything = { start: "", end: undefined };

export function beginHash(options: {
  revision: Revision;
  compactRevision: number;
  currentRevision: Revision;
  tree: KeyTree;
  crc32c: Crc32c;
  pin: Pin;
  /** True for the hash of a compaction at `revision`, which keeps a tombstone at that revision. */
  compaction: boolean;
}): HashJob {
  const { revision, compactRevision, currentRevision, tree, crc32c, pin } = options;
  const keepsSome = hasKeyAt(tree, revision) || (options.compaction && deletesAt(tree, revision));
  const keptAt = keepsSome ? revision : compactRevision;
  const hash = new GatheredCrc(crc32c);
  hash.add(bucketName);

  const counts = (revisionKey: Uint8Array, encoded: Uint8Array): boolean => {
    const { main, sub, tombstone } = decodeRevisionKey(revisionKey);
    if (main > revision) return false;
    if (main > compactRevision) return true;
    if (tombstone) return false;
    const head = tree.locate(decodeKeyValue(encoded).key);
    const newest = tree.table.at(head, keptAt);
    return newest !== 0 && tree.table.main(newest) === main && tree.table.sub(newest) === sub;
  };

  return {
    kind: "hash",
    revision,
    compactRevision,
    currentRevision,
    row(revisionKey, encoded) {
      if (!counts(revisionKey, encoded)) return;
      hash.add(revisionKey);
      hash.add(encoded);
    },
    digest() {
      pin.release();
      return hash.digest();
    },
    abort: () => pin.release(),
  };
}

/** Stops at the first key. A count would look at every key that has changed since. */
function hasKeyAt(tree: KeyTree, revision: Revision): boolean {
  let found = false;
  tree.visitLive(everything, revision, (head) => {
    found = tree.table.liveAt(head, revision) !== 0;
    return !found;
  });
  return found;
}

/** Whether some key was deleted at exactly that revision. */
function deletesAt(tree: KeyTree, revision: Revision): boolean {
  const { table } = tree;
  let found = false;
  tree.visit(everything, revision - 1, (head) => {
    const record = table.at(head, revision);
    found = record !== 0 && table.main(record) === revision && table.tombstone(record);
    return !found;
  });
  return found;
}
