// Opens a member's RocksDB engines, and reacts to their read errors.

import { existsSync, rmSync } from "node:fs";
import type { Engine, Logger } from "../ports/index.ts";
import { indexPathOf, suggestsEngineDamage } from "../server/index.ts";
import { openRocksEngine } from "../storage/backend/index.ts";
import { RowGarbage } from "./row-garbage.ts";

export interface EnginesOptions {
  readonly logger: Logger;
  /** Before the boot ends, a long turn delays nobody, and the start reports a read error itself. */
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
   * If the error suggests damage, deletes the index checkpoint, so that the next start reads every row.
   * Only that start reports corrupt data by its exit code, because the operator then replaces the member.
   */
  beforeExit(error: unknown): void {
    if (!suggestsEngineDamage(error)) return;
    const { logger } = this.#options;
    try {
      for (const dir of this.#dirs) rmSync(indexPathOf(dir), { force: true });
      logger.error("the storage engine may be damaged; the next start checks every row");
    } catch (failure) {
      logger.warn("cannot delete the index checkpoint", { error: (failure as Error).message });
    }
  }

  #readFailed(error: Error & { readonly code?: unknown }): void {
    const { logger, onFatal } = this.#options;
    if (suggestsEngineDamage(error)) onFatal(error);
    // Reads also fail when their engine is closed. Only RocksDB's own errors have this code.
    else if (error.code === "EIO" && performance.now() >= this.#warnAtMs) {
      this.#warnAtMs = performance.now() + warningPauseMs;
      logger.error("reading from the storage engine failed", { error: error.message });
    }
  }
}
