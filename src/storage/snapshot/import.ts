// Imports an etcd snapshot (a bbolt file) into an empty engine.

import type { History } from "../../core/mvcc/index.ts";
import type { Revision } from "../../core/types.ts";
import { messageOf } from "../../lib/caught.ts";
import type { Disk, Engine, Row } from "../../ports/index.ts";
import {
  type BackendMeta,
  metaOfBucket,
  parseRevisionKey,
  RowImporter,
  type RowKind,
} from "../backend/index.ts";
import type { AuthBuckets } from "./access.ts";
import { BoltReader, useAnother } from "./bolt/reader.ts";
import { kindOfBucket } from "./export.ts";
import { type ImportResult, SnapshotError } from "./types.ts";

/** How a restore changes what it imports. */
export interface ImportChanges {
  /** Replaces the file's `members` and `members_removed` buckets. */
  readonly members?: readonly Row[];
  /** Given the file's `auth` and `authUsers` buckets, returns the rows to import instead. */
  readonly auth?: ((stored: AuthBuckets) => AuthBuckets) | undefined;
  /** Given the revision of the file's last row and its current revision, returns rows to append. */
  readonly moreRevisions?: (last: number, current: number) => readonly Row[];
  /** The meta to write instead of the file's. */
  readonly meta?: (meta: BackendMeta) => BackendMeta;
  /** Sees all rows before they are imported, and how far the file has been read; may throw. */
  readonly onRows?: (kind: RowKind, rows: readonly Row[], progress: Progress) => void;
  /** Receives every imported revision, in order. If it throws, the file is reported as damaged. */
  readonly history?: Pick<History, "add">;
  /** Yields to the event loop. Called about every hundred revisions. */
  readonly nextTurn?: () => Promise<void>;
}

/** Reading and indexing one revision takes about 10 us. */
const revisionsOfTurn = 100;

/** Bytes of the file. */
interface Progress {
  readonly done: number;
  readonly total: number;
}

/**
 * Reads the bbolt file `path` into an empty engine and flushes it. Rejects with SnapshotError
 * when the file is damaged; the engine's folder is then of no use.
 */
export async function importSnapshot(
  disk: Disk,
  path: string,
  engine: Engine,
  changes: ImportChanges = {},
): Promise<ImportResult> {
  const reader = await BoltReader.open(disk, path);
  try {
    return await new Import(reader, engine, changes).run(path);
  } finally {
    await reader.close();
  }
}

class Import {
  readonly #reader: BoltReader;
  readonly #importer: RowImporter;
  readonly #changes: ImportChanges;
  #lastMain = 0;
  #logicalBytes = 0;
  #rows = 0;
  /** Revisions since the last `nextTurn`. */
  #ofTurn = 0;

  constructor(reader: BoltReader, engine: Engine, changes: ImportChanges) {
    this.#reader = reader;
    this.#importer = new RowImporter(engine);
    this.#changes = changes;
  }

  async run(path: string): Promise<ImportResult> {
    const buckets = await this.#reader.buckets();
    for (const required of ["key", "meta"]) {
      if (!buckets.some((bucket) => bucket.name === required)) {
        throw new SnapshotError(
          "corrupt",
          `${path} is a bbolt file but not an etcd database: bucket ${required} is missing. Use a file ` +
            "that `etcdctl snapshot save` wrote",
        );
      }
    }
    const metaRows: Row[] = [];
    const held = { auth: [] as Row[], authUsers: [] as Row[] };
    for (const bucket of buckets) {
      const kind = kindOfBucket.get(bucket.name);
      if (kind === undefined || this.#replaces(kind)) continue;
      for await (const rows of this.#reader.rows(bucket)) {
        const progress = { done: this.#reader.bytesRead, total: this.#reader.sizeBytes };
        this.#changes.onRows?.(kind, rows, progress);
        if (kind === "meta") metaRows.push(...rows);
        else if (this.#changes.auth && (kind === "auth" || kind === "authUsers")) {
          held[kind].push(...rows);
        } else {
          if (kind === "rev") this.#count(path, rows);
          await this.#importer.add(kind, rows);
          if (this.#ofTurn >= revisionsOfTurn) await this.#nextTurn();
        }
      }
    }
    if (this.#changes.members !== undefined)
      await this.#importer.add("members", this.#changes.members);
    const { auth, authUsers } = this.#changes.auth?.(held) ?? held;
    await this.#importer.add("auth", auth);
    await this.#importer.add("authUsers", authUsers);
    const file = metaOfBucket(metaRows);
    const more = this.#changes.moreRevisions?.(this.#lastMain, this.#revision(file)) ?? [];
    this.#count(path, more);
    await this.#importer.add("rev", more);
    return this.#finish(file);
  }

  /**
   * As in etcd, the revision is at least the compact revision: the newest rows may be compacted.
   */
  #revision({ scheduledCompactRevision, finishedCompactRevision }: BackendMeta): Revision {
    const newest = Math.max(this.#lastMain, scheduledCompactRevision, finishedCompactRevision);
    return Math.max(1, newest) as Revision;
  }

  async #finish(file: BackendMeta): Promise<ImportResult> {
    const own = {
      ...file,
      revision: this.#revision(file),
      logicalBytes: this.#logicalBytes,
      rows: this.#rows,
    };
    const meta = this.#changes.meta?.(own) ?? own;
    await this.#importer.finish(meta);
    const { appliedIndex, appliedTerm, confState, revision } = meta;
    return { appliedIndex, appliedTerm, confState, revision };
  }

  async #nextTurn(): Promise<void> {
    this.#ofTurn = 0;
    await this.#changes.nextTurn?.();
  }

  #replaces(kind: RowKind): boolean {
    if (this.#changes.members === undefined) return false;
    return kind === "members" || kind === "members_removed";
  }

  #count(path: string, rows: readonly Row[]): void {
    this.#rows += rows.length;
    this.#ofTurn += rows.length;
    for (const [key, value] of rows) {
      const id = parseRevisionKey(key);
      if (id === undefined)
        throw damaged(path, `${Buffer.from(key).toString("hex")} is not a revision key`);
      if (id.main > this.#lastMain) this.#lastMain = id.main;
      try {
        this.#changes.history?.add(id.main as Revision, id.sub, id.tombstone, value);
      } catch (error) {
        throw damaged(path, messageOf(error));
      }
      this.#logicalBytes += key.byteLength + value.byteLength;
    }
  }
}

const damaged = (path: string, what: string): SnapshotError =>
  new SnapshotError("corrupt", `${path} is damaged: ${what}. ${useAnother}`);
