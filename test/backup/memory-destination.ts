// An in-memory storage that keeps deleted versions, honours locks, and can be killed before any change.

import { alreadyExists, artifactMissing, BackupError, tooLarge } from "../../src/backup/errors.ts";
import { isInRange } from "../../src/backup/object-keys.ts";
import type {
  Destination,
  HiddenObject,
  ListingRange,
  Lock,
  NewObject,
  ObjectWriter,
  StoredObject,
} from "../../src/backup/types.ts";

/** The program died in the middle of a step. */
export class Killed extends Error {}

interface Kept {
  readonly bytes: Uint8Array;
  readonly modifiedMs: number;
  readonly lock?: Lock | undefined;
}

export class MemoryDestination implements Destination {
  readonly uri = "memory://test";
  readonly objects = new Map<string, Kept>();
  /** Deleted objects, if `isVersioned`. */
  readonly hidden = new Map<string, Kept>();
  /** The keys that a lifecycle rule has moved to an offline tier. */
  readonly cold = new Set<string>();
  isVersioned = false;
  /** Like a bucket's retention policy: younger objects cannot be deleted. */
  keepsMs = 0;
  /** How many more changes succeed. All later ones throw Killed. */
  changesLeft = Number.POSITIVE_INFINITY;
  /** Changes that were done. */
  changes = 0;
  nowMs = 0;

  /** Stores or replaces an object, as somebody else would. */
  plant(key: string, bytes: Uint8Array): void {
    this.objects.set(key, { bytes, modifiedMs: this.nowMs });
  }

  get keys(): string[] {
    return [...this.objects.keys()].sort();
  }

  async create(key: string, { lock }: NewObject): Promise<ObjectWriter> {
    if (this.objects.has(key)) throw alreadyExists(key);
    const chunks: Uint8Array[] = [];
    return {
      write: async (chunk) => void chunks.push(Uint8Array.from(chunk)),
      commit: () => this.writeSmall(key, Buffer.concat(chunks), lock),
      abort: async () => {},
    };
  }

  async *read(key: string, version?: string): AsyncIterable<Uint8Array> {
    const found = (version ? this.hidden : this.objects).get(key);
    if (found === undefined) throw artifactMissing(key, this.uri);
    yield found.bytes;
  }

  async readSmall(
    key: string,
    maxBytes: number,
    version?: string,
  ): Promise<Uint8Array | undefined> {
    if (this.cold.has(key)) throw new BackupError("ArtifactArchived", `${key} is archived`);
    const bytes = (version ? this.hidden : this.objects).get(key)?.bytes;
    if (bytes !== undefined && bytes.byteLength > maxBytes) throw tooLarge(key, maxBytes);
    return bytes;
  }

  async writeSmall(key: string, bytes: Uint8Array, lock?: Lock): Promise<void> {
    const there = this.objects.get(key)?.bytes;
    if (there !== undefined && Buffer.compare(there, bytes) !== 0) throw alreadyExists(key);
    this.#change();
    this.objects.set(key, { bytes, modifiedMs: this.nowMs, lock });
    this.hidden.delete(key);
  }

  async *list(prefix: string, range: ListingRange = {}): AsyncIterable<StoredObject> {
    yield* listed(this.objects, prefix, range);
  }

  async *listHidden(prefix: string, range: ListingRange = {}): AsyncIterable<HiddenObject> {
    for (const object of listed(this.hidden, prefix, range)) yield { ...object, version: "1" };
  }

  async folders(prefix: string): Promise<string[]> {
    const all = listed(this.objects, prefix, {}).map(({ key }) =>
      key.slice(0, key.indexOf("/", prefix.length) + 1),
    );
    return [...new Set(all)].filter(Boolean);
  }

  async delete(key: string): Promise<void> {
    const found = this.objects.get(key);
    const untilMs =
      found && (found.lock ? Date.parse(found.lock.until) : found.modifiedMs + this.keepsMs);
    if ((found?.lock || this.keepsMs > 0) && untilMs !== undefined && untilMs > this.nowMs)
      throw new BackupError("ObjectLocked", `${key} is locked`);
    this.#change();
    if (found !== undefined && this.isVersioned) this.hidden.set(key, found);
    this.objects.delete(key);
  }

  async sweep(): Promise<number> {
    return 0;
  }

  close(): void {}

  #change(): void {
    if (this.changesLeft <= 0) throw new Killed("killed");
    this.changesLeft--;
    this.changes++;
  }
}

const listed = (
  objects: ReadonlyMap<string, Kept>,
  prefix: string,
  range: ListingRange,
): StoredObject[] =>
  [...objects]
    .filter(([key]) => key.startsWith(prefix) && isInRange(key, prefix, range))
    .map(([key, kept]) => [Buffer.from(key), key, kept] as const)
    .sort(([a], [b]) => Buffer.compare(a, b))
    .map(([, key, { bytes, modifiedMs }]) => ({ key, sizeBytes: bytes.byteLength, modifiedMs }));
