// Writes the rows of a snapshot, other than its revisions, into a new engine.

import type { Engine, Row, WriteOp } from "../../ports/index.ts";
import { rowKey } from "./keys.ts";
import { encodeMeta } from "./meta.ts";
import type { BackendMeta, RowKind } from "./types.ts";

const batchBytes = 4 * 1024 * 1024;
/** Passing one operation to the engine blocks the event loop for about 2 us. */
const batchOps = 2000;

/** Must be the engine's only writer. */
export class RowImporter {
  readonly #engine: Engine;
  #ops: WriteOp[] = [];
  #bytes = 0;

  constructor(engine: Engine) {
    this.#engine = engine;
  }

  async add(kind: Exclude<RowKind, "meta" | "rev">, rows: readonly Row[]): Promise<void> {
    for (const [key, value] of rows) {
      this.#ops.push({ kind: "put", key: rowKey(kind, key), value });
      this.#bytes += key.byteLength + value.byteLength;
    }
    if (this.#bytes >= batchBytes || this.#ops.length >= batchOps) await this.#write();
  }

  /** Writes the rest and the meta rows last; all is durable when this resolves. */
  async finish(meta: BackendMeta): Promise<void> {
    for (const [name, value] of encodeMeta(meta)) {
      this.#ops.push({ kind: "put", key: rowKey("meta", Buffer.from(name)), value });
    }
    await this.#write();
    await this.#engine.flush();
  }

  async #write(): Promise<void> {
    await this.#engine.write(this.#ops);
    this.#ops = [];
    this.#bytes = 0;
  }
}
