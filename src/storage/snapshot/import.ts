// Imports an etcd snapshot (a bbolt file) into a new engine.

import type { History } from "../../core/mvcc/index.ts";
import type { Revision } from "../../core/types.ts";
import { messageOf } from "../../lib/caught.ts";
import type { Disk, Engine, LoadEngine, Row } from "../../ports/index.ts";
import {
  type BackendMeta,
  counterTooLarge,
  identityInBucket,
  metaOfBucket,
  parseRevisionKey,
  quotasInBucket,
  RowImporter,
  type RowKind,
  revKindByte,
} from "../backend/index.ts";
import type { AuthBuckets } from "./access.ts";
import type { Arrival } from "./arrival.ts";
import { damaged } from "./bolt/leaf.ts";
import { BoltReader, type Bucket, type RowsHow } from "./bolt/reader.ts";
import { kindOfBucket } from "./export.ts";
import { checkQuotas, checkRows } from "./state-rows.ts";
import { SnapshotError } from "./types.ts";

/** The file's record of the ID, also if it is void, and its revision without `moreRevisions`. */
type Origin = Pick<BackendMeta, "identity" | "revision">;

/** How a restore or an install changes what it imports. */
export interface ImportChanges {
  /** Replaces the file's `members` and `members_removed` buckets. */
  readonly members?: readonly Row[];
  /** With `members`, the rows of `members_removed`. Default: none. */
  readonly removedMembers?: readonly Row[];
  /** Leaves out the file's bucket `alarm`. */
  readonly dropsAlarms?: boolean;
  /** Given the file's `auth` and `authUsers` buckets, returns the rows to import instead. */
  readonly auth?: ((stored: AuthBuckets) => AuthBuckets) | undefined;
  /** Given the revision of the file's last row and its current revision, returns rows to append. */
  readonly moreRevisions?: (last: number, current: number) => readonly Row[];
  /** The meta to write instead of the file's. */
  readonly meta?: (meta: BackendMeta, origin: Origin) => BackendMeta;
  /** Called if the file has quotas that are void, because etcd has restored it or run on it. */
  readonly onVoidQuotas?: () => void;
  /** Called for each chunk that is read from a file, with how far it has been read. It may throw. */
  readonly onProgress?: ((doneBytes: number, totalBytes: number) => void) | undefined;
  /** Receives every imported revision, in order, and must not keep its bytes. If it throws, the file is reported as damaged. */
  readonly history?: Pick<History, "add">;
  /** Yields to the event loop. Called every few hundred revisions. */
  readonly nextTurn?: () => Promise<void>;
}

/** The new engine's folder, which must not exist. */
export interface ImportTarget {
  readonly dir: string;
  readonly loadEngine: LoadEngine;
  readonly openEngine: (dir: string) => Promise<Engine>;
}

/** Reading and indexing one revision takes up to 5 us. */
const revisionsOfTurn = 200;

/**
 * Makes a durable, closed engine from the bbolt file `path`. Rejects with SnapshotError when the
 * file is damaged. The folder is of no use after any rejection.
 */
export async function importSnapshot(
  disk: Disk,
  path: string,
  target: ImportTarget,
  changes: ImportChanges = {},
): Promise<BackendMeta> {
  const reader = await BoltReader.open(disk, path);
  try {
    return await new Import(path, changes).run(target, async () => reader);
  } finally {
    await reader.close();
  }
}

/** Like `importSnapshot`, for a snapshot that is arriving. Call its `reachRevisions` first. */
export async function importArrival(
  arrival: Arrival,
  target: ImportTarget,
  changes: ImportChanges = {},
): Promise<BackendMeta> {
  let reader: BoltReader | undefined;
  const finished = async (): Promise<BoltReader> => {
    await arrival.finish();
    reader = await BoltReader.over(arrival.file, arrival.name);
    return reader;
  };
  const importing = new Import(arrival.name, changes);
  return await importing.run(target, finished, arrival).finally(() => reader?.idle());
}

/** The applied index in a snapshot that has arrived as a whole file. */
export async function appliedIndexOf({ file, name }: Arrival): Promise<number> {
  const reader = await BoltReader.over(file, name);
  try {
    const bucket = (await reader.buckets()).find((it) => it.name === "meta");
    const rows = bucket === undefined ? [] : await Array.fromAsync(reader.rows(bucket));
    return metaOfBucket(rows.flat()).appliedIndex;
  } finally {
    await reader.idle();
  }
}

/** The file, once all of it can be read. */
interface WholeFile {
  readonly reader: BoltReader;
  readonly buckets: readonly Bucket[];
  readonly meta: BackendMeta;
}

/** The revisions are loaded as sorted rows. The other buckets are small, and follow in batches. */
class Import {
  readonly #name: string;
  readonly #changes: ImportChanges;
  #file!: WholeFile;
  #origin!: Origin;
  #lastMain = 0;
  #logicalBytes = 0;
  #rows = 0;
  /** Revisions since the last `nextTurn`. */
  #ofTurn = 0;

  constructor(name: string, changes: ImportChanges) {
    this.#name = name;
    this.#changes = changes;
  }

  async run(
    { dir, loadEngine, openEngine }: ImportTarget,
    whole: () => Promise<BoltReader>,
    arrival?: Arrival,
  ): Promise<BackendMeta> {
    await loadEngine(dir, revKindByte, this.#counted(this.#revisions(whole, arrival)));
    const engine = await openEngine(dir);
    const meta = await this.#addOthers(new RowImporter(engine)).catch(async (error: unknown) => {
      // After a failed write, closing fails too. Report the first error.
      await engine.close().catch(() => undefined);
      throw error;
    });
    await engine.close();
    return meta;
  }

  async *#revisions(
    whole: () => Promise<BoltReader>,
    arrival: Arrival | undefined,
  ): AsyncGenerator<readonly Row[]> {
    if (arrival !== undefined) yield* arrival.revisions();
    const reader = await whole();
    const buckets = await reader.buckets();
    const keys = this.#required(buckets, "key");
    const metaBucket = this.#required(buckets, "meta");
    const metaRows = (await Array.fromAsync(reader.rows(metaBucket))).flat();
    const meta = metaOfBucket(metaRows);
    if (!meta.quotas && quotasInBucket(metaRows)) this.#changes.onVoidQuotas?.();
    this.#file = { reader, buckets, meta };
    yield* this.#rowsOf(keys, { taken: arrival?.taken, passing: true });
    this.#origin = { identity: identityInBucket(metaRows), revision: this.#revision };
    yield this.#changes.moreRevisions?.(this.#lastMain, this.#revision) ?? [];
  }

  #required(buckets: readonly Bucket[], name: string): Bucket {
    const bucket = buckets.find((it) => it.name === name);
    if (bucket !== undefined) return bucket;
    throw new SnapshotError(
      "corrupt",
      `${this.#name} is a bbolt file but not an etcd database: bucket ${name} is missing. Use a file ` +
        "that `etcdctl snapshot save` wrote",
    );
  }

  async *#rowsOf(bucket: Bucket, how?: RowsHow): AsyncGenerator<readonly Row[]> {
    const { reader } = this.#file;
    for await (const rows of reader.rows(bucket, how)) {
      this.#changes.onProgress?.(reader.bytesRead, reader.sizeBytes);
      yield rows;
    }
  }

  async *#counted(chunks: AsyncIterable<readonly Row[]>): AsyncGenerator<readonly Row[]> {
    for await (const rows of chunks) {
      this.#count(rows);
      yield rows;
      this.#ofTurn += rows.length;
      if (this.#ofTurn < revisionsOfTurn) continue;
      this.#ofTurn = 0;
      await this.#changes.nextTurn?.();
    }
  }

  #count(rows: readonly Row[]): void {
    for (const [key, value] of rows) {
      const id = parseRevisionKey(key);
      if (id === undefined) {
        throw damaged(this.#name, `${Buffer.from(key).toString("hex")} is not a revision key`);
      }
      // In a stream, the revisions arrive before the meta rows that would show this.
      if (!Number.isSafeInteger(id.main)) throw counterTooLarge("revision", key);
      try {
        this.#changes.history?.add(id.main as Revision, id.sub, id.tombstone, value);
      } catch (error) {
        throw damaged(this.#name, messageOf(error));
      }
      this.#lastMain = id.main;
      this.#logicalBytes += key.length + value.length;
    }
    this.#rows += rows.length;
  }

  async #addOthers(importer: RowImporter): Promise<BackendMeta> {
    const { members, removedMembers, auth: changeAuth, meta: changeMeta } = this.#changes;
    const held = { auth: [] as Row[], authUsers: [] as Row[] };
    for (const bucket of this.#file.buckets) {
      const kind = kindOfBucket.get(bucket.name);
      if (kind === undefined || kind === "rev" || kind === "meta" || this.#replaces(kind)) continue;
      for await (const rows of this.#rowsOf(bucket)) {
        checkRows(this.#name, kind, rows);
        if (changeAuth && (kind === "auth" || kind === "authUsers")) held[kind].push(...rows);
        else await importer.add(kind, rows);
      }
    }
    checkRows(this.#name, "members", members ?? []);
    await importer.add("members", members ?? []);
    if (removedMembers) await importer.add("members_removed", removedMembers);
    const { auth, authUsers } = changeAuth?.(held) ?? held;
    await importer.add("auth", auth);
    await importer.add("authUsers", authUsers);
    const totals = { revision: this.#revision, logicalBytes: this.#logicalBytes, rows: this.#rows };
    const own = { ...this.#file.meta, ...totals };
    const meta = changeMeta?.(own, this.#origin) ?? own;
    checkQuotas(this.#name, meta.quotas);
    await importer.finish(meta);
    return meta;
  }

  /** As in etcd, it is at least the compact revision: the newest rows may be compacted. */
  get #revision(): Revision {
    const { scheduledCompactRevision, finishedCompactRevision } = this.#file.meta;
    return Math.max(
      1,
      this.#lastMain,
      scheduledCompactRevision,
      finishedCompactRevision,
    ) as Revision;
  }

  #replaces(kind: RowKind): boolean {
    if (kind === "alarm") return this.#changes.dropsAlarms === true;
    if (this.#changes.members === undefined) return false;
    return kind === "members" || kind === "members_removed";
  }
}
