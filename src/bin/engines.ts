// Opens a member's RocksDB engines, and reacts to their read errors.

import { existsSync, rmSync } from "node:fs";
import type { Engine, Logger } from "../ports/index.ts";
import { engineDamageIn, indexPathOf } from "../server/index.ts";
import { openRocksEngine } from "../storage/backend/index.ts";
import { RowGarbage } from "./row-garbage.ts";

export interface EnginesOptions {
  readonly dataDir: string;
  readonly logger: Logger;
  /** Until then a long turn delays nobody, and the start reports a read error itself. */
  readonly hasBooted: () => boolean;
  readonly onFatal: (error: Error) => void;
}

/** A failing disk fails many reads, and one line for each would flood the log. */
const warningPauseMs = 10_000;

export class Engines {
  readonly #options: EnginesOptions;
  /** The current engine, and the one that a snapshot may be filling. */
  #dirs: readonly string[] = [];
  #warnAtMs = 0;

  constructor(options: EnginesOptions) {
    this.#options = options;
  }

  open(dir: string): Promise<Engine> {
    const { hasBooted } = this.#options;
    const garbage = new RowGarbage();
    this.#dirs = [...this.#dirs.filter((other) => other !== dir && existsSync(other)), dir];
    return openRocksEngine(dir, {
      onBuffers: (count) => hasBooted() && garbage.add(count),
      onReadError: (error) => hasBooted() && this.#readFailed(error),
    });
  }

  /**
   * Returns the error to exit with. If it shows a damaged engine, this deletes the index checkpoint, so that
   * the next start reads every row and refuses the data. With the checkpoint it would serve until the next such read.
   */
  beforeExit(error: Error): Error {
    const { dataDir, logger } = this.#options;
    const damage = engineDamageIn(error, dataDir);
    if (damage === undefined) return error;
    try {
      for (const dir of this.#dirs) rmSync(indexPathOf(dir), { force: true });
    } catch (failure) {
      logger.warn("cannot delete the index checkpoint", { error: (failure as Error).message });
    }
    return damage;
  }

  #readFailed(error: Error & { readonly code?: unknown }): void {
    const { dataDir, logger, onFatal } = this.#options;
    if (engineDamageIn(error, dataDir) !== undefined) onFatal(error);
    // Reads also fail when their engine is closed. Only RocksDB's own errors have this code.
    else if (error.code === "EIO" && performance.now() >= this.#warnAtMs) {
      this.#warnAtMs = performance.now() + warningPauseMs;
      logger.error("reading from the storage engine failed", { error: error.message });
    }
  }
}
