// Reads the revisions of a snapshot file without restoring it.

import { toLatin1 } from "../../lib/bytes/bytes.ts";
import type { Disk, Row } from "../../ports/index.ts";
import { mvccpb, ProtoError, type quoinpb } from "../../proto/index.ts";
import { type BackendMeta, metaOfBucket, parseRevisionKey } from "../backend/index.ts";
import { damaged } from "./bolt/leaf.ts";
import { BoltReader } from "./bolt/reader.ts";

/** Its methods reject with SnapshotError if the file is damaged. */
export class SnapshotRevisions implements AsyncDisposable {
  readonly #reader: BoltReader;
  readonly #name: string;

  private constructor(reader: BoltReader, name: string) {
    this.#reader = reader;
    this.#name = name;
  }

  /** Errors call the file `name`. */
  static async open(disk: Disk, path: string, name: string): Promise<SnapshotRevisions> {
    const file = await disk.open(path, { readOnly: true });
    try {
      return new SnapshotRevisions(await BoltReader.over(file, name), name);
    } catch (error) {
      await file.close();
      throw error;
    }
  }

  get bytesRead(): number {
    return this.#reader.bytesRead;
  }

  get sizeBytes(): number {
    return this.#reader.sizeBytes;
  }

  async #meta(): Promise<BackendMeta> {
    return metaOfBucket((await Array.fromAsync(this.rows("meta"))).flat());
  }

  /** The record of the data's ID. Undefined for a snapshot of etcd or of an older release. */
  async identity(): Promise<quoinpb.Identity | undefined> {
    return (await this.#meta()).identity;
  }

  /** 0 if it was never compacted. */
  async compactRevision(): Promise<number> {
    const meta = await this.#meta();
    return Math.max(meta.scheduledCompactRevision, meta.finishedCompactRevision);
  }

  /** In hexadecimal. */
  async memberIds(): Promise<string[]> {
    return (await Array.fromAsync(this.rows("members"))).flat().map(([id]) => toLatin1(id));
  }

  /** Oldest first. A deletion has version 0. The row that marks a restore's bump has no key. */
  async *versions(): AsyncGenerator<mvccpb.KeyValue[]> {
    for await (const rows of this.rows("key"))
      yield rows.map((row) => versionOfRow(row, this.#name));
  }

  async has(bucket: string): Promise<boolean> {
    return (await this.#reader.buckets()).some(({ name }) => name === bucket);
  }

  async *rows(name: string): AsyncGenerator<readonly Row[]> {
    const bucket = (await this.#reader.buckets()).find((it) => it.name === name);
    if (bucket === undefined) throw damaged(this.#name, `bucket ${name} is missing`);
    yield* this.#reader.rows(bucket);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#reader.close();
  }
}

/** Decodes a row of the bucket `key`. Errors call its file `name`. */
export function versionOfRow([key, value]: Row, name: string): mvccpb.KeyValue {
  const id = parseRevisionKey(key);
  if (id === undefined) throw damaged(name, "a row has no revision");
  try {
    const kv = mvccpb.decodeKeyValue(value);
    kv.modRevision = id.main as mvccpb.KeyValue["modRevision"];
    return kv;
  } catch (error) {
    throw error instanceof ProtoError ? damaged(name, "a row is not a KeyValue") : error;
  }
}
