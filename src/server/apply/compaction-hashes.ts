/**
 * Keeps the hashes of the history taken at recent compactions. All members compact at the same
 * revisions, so they can compare these hashes after the rows are gone. Source: etcd
 * server/storage/mvcc/hash.go.
 */
export interface CompactionHash {
  /** The revision of this compaction. */
  readonly revision: number;
  /** The revision of the previous compaction, or -1. */
  readonly compactRevision: number;
  readonly hash: number;
}

/** etcd's hashStorageMaxSize. */
const kept = 10;

export class CompactionHashes {
  #hashes: CompactionHash[] = [];

  /** Keeps only the newest ten hashes. */
  add(hash: CompactionHash): void {
    this.#hashes = [...this.#hashes, hash].sort((a, b) => a.revision - b.revision).slice(-kept);
  }

  at(revision: number): CompactionHash | undefined {
    return this.#hashes.find((h) => h.revision === revision);
  }

  /** Newest first. */
  above(revision: number): CompactionHash[] {
    return this.#hashes.filter((h) => h.revision > revision).reverse();
  }
}
