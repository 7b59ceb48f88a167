// Turns versions in order of time into the current keys in key order, on disk.

import { rm } from "node:fs/promises";
import type { Engine, WriteOp } from "../../../ports/index.ts";
import { mvccpb } from "../../../proto/index.ts";
import { openRocksEngine } from "../../../storage/backend/index.ts";
import { isDeletion, type KeyVersion, type Pages } from "../past/types.ts";
import type { StoredRange } from "./selection.ts";

const memtableBytes = 8 << 20;
const batchBytes = 256 << 10;

export class KeySorter implements AsyncDisposable {
  readonly #engine: Engine;
  readonly #dir: string;
  #batch: WriteOp[] = [];
  #bytes = 0;

  private constructor(engine: Engine, dir: string) {
    this.#engine = engine;
    this.#dir = dir;
  }

  static async open(dir: string): Promise<KeySorter> {
    return new KeySorter(await openRocksEngine(dir, { memtableBytes }), dir);
  }

  async add(versions: readonly KeyVersion[]): Promise<void> {
    for (const kv of versions) {
      const { key } = kv;
      if (isDeletion(kv)) this.#batch.push({ kind: "delete", key });
      else this.#batch.push({ kind: "put", key, value: mvccpb.encodeKeyValue(kv) });
      this.#bytes += 64 + 2 * key.length + kv.value.length;
    }
    if (this.#bytes >= batchBytes) await this.#write();
  }

  async *keys({ key, rangeEnd }: StoredRange): Pages {
    await this.#write();
    for await (const rows of this.#engine.scan({ gte: key, lt: rangeEnd })) {
      yield rows.map(([, value]) => mvccpb.decodeKeyValue(value));
    }
  }

  async #write(): Promise<void> {
    await this.#engine.write(this.#batch);
    [this.#batch, this.#bytes] = [[], 0];
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // After a failed write, closing fails too. The first error is the one to report.
    await this.#engine.close().catch(() => undefined);
    await rm(this.#dir, { recursive: true, force: true });
  }
}
