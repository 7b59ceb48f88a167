// Opens a member's RocksDB engines, and reacts to signs of damage.

import { existsSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createDisk, type HeldFolders } from "../../io/index.ts";
import { messageOf } from "../../lib/caught.ts";
import type { Engine, Logger, SpaceReserve } from "../../ports/index.ts";
import { suggestsEngineDamage } from "../../server/index.ts";
import {
  cloneRocksEngine,
  mergeRocksEngine,
  openRocksEngine,
} from "../../storage/backend/index.ts";
import { indexPathOf } from "../../storage/snapshot/index.ts";
import { rowGarbageCounter } from "../memory/row-garbage.ts";
import { exitAtOnce } from "../process/exit.ts";

interface EnginesOptions {
  readonly held: HeldFolders;
  readonly logger: Logger;
  readonly reserve: SpaceReserve;
  /** Before the boot ends, a long turn delays nobody, and the start reports a read error itself. */
  readonly hasBooted: () => boolean;
  /** Whether the member can go on while its engine takes no writes. */
  readonly canWaitForSpace: () => boolean;
  readonly onFatal: (error: Error) => void;
  readonly onPut?: ((valueBytes: number) => void) | undefined;
}

/** A failing disk fails many reads, and one line for each would flood the log. */
const warningPauseMs = 10_000;

/** This empty file in an engine's folder tells the next start to check every table. */
const suspectPathOf = (dir: string): string => join(dir, "quoin-suspect");

/** An ordinary exit would wait for the merge. Ending one is as safe as a crash. */
export function exitDespite(merge: Promise<void>): void {
  const forget = (): void => void process.off("exit", exitAtOnce);
  process.once("exit", exitAtOnce);
  merge.then(forget, forget);
}

export class Engines {
  readonly #options: EnginesOptions;
  /** The current engine, and the one that a snapshot may be filling. */
  #dirs: readonly string[] = [];
  #warnAtMs = 0;
  #warnOfSpaceAtMs = 0;

  constructor(options: EnginesOptions) {
    this.#options = options;
  }

  async open(path: string): Promise<Engine> {
    const { held, reserve } = this.#options;
    await held.over(createDisk(reserve)).mkdir(path);
    held.hold(path);
    const others = this.#dirs.filter((other) => other !== path && existsSync(held.route(other)));
    this.#dirs = [...others, path];
    return await held.shown(this.#open(held.route(path)));
  }

  clone(from: string, to: string): Promise<void> {
    const { held } = this.#options;
    return held.shown(cloneRocksEngine(held.route(from), held.route(to)));
  }

  async #open(dir: string): Promise<Engine> {
    if (existsSync(suspectPathOf(dir))) await this.#check(dir);
    const { hasBooted, held, logger, onPut, reserve } = this.#options;
    const countGarbage = rowGarbageCounter();
    const engine = await openRocksEngine(dir, {
      sharesDisk: true,
      reserve,
      waitsForSpace: () => this.#waitsForSpace(),
      onPut,
      onMerge: exitDespite,
      onBuffers: (count) => hasBooted() && countGarbage(count),
      onReadError: (error) => hasBooted() && this.#readFailed(held.withPaths(error)),
      onBrokenLogs: (reason) =>
        logger.warn("dropping the storage engine's own log; the WAL has its entries", { reason }),
      onBulkError: ({ message }) =>
        logger.warn("cannot read the storage engine's tables directly; this scan is slower", {
          error: message,
        }),
    });
    rmSync(suspectPathOf(dir), { force: true });
    // The client of a defragmentation sees this error.
    const reclaim = engine.reclaim?.bind(engine);
    if (reclaim) engine.reclaim = (request) => held.shown(reclaim(request));
    return engine;
  }

  /**
   * If the error suggests damage, makes the next start read every table and every row.
   * Only that start reports corrupt data by its exit code, because the operator then replaces the member.
   */
  beforeExit(error: unknown): void {
    if (!suggestsEngineDamage(error)) return;
    const { held, logger } = this.#options;
    try {
      for (const dir of this.#dirs.map((path) => held.route(path)).filter(existsSync)) {
        rmSync(indexPathOf(dir), { force: true });
        writeFileSync(suspectPathOf(dir), "");
      }
      logger.error("the storage engine may be damaged; the next start checks every row");
    } catch (failure) {
      logger.warn("cannot make the next start check every row", {
        error: messageOf(failure),
      });
    }
  }

  /** Rejects only for damage. A check that lacks space must not keep a sound member from starting. */
  async #check(dir: string): Promise<void> {
    const { logger } = this.#options;
    logger.info("checking every table of the storage engine", { path: dir });
    await mergeRocksEngine(dir).catch((error: Error) => {
      if (suggestsEngineDamage(error)) throw error;
      logger.warn("cannot check the storage engine", { error: error.message });
    });
  }

  #waitsForSpace(): boolean {
    const { canWaitForSpace, logger } = this.#options;
    if (!canWaitForSpace()) return false;
    if (performance.now() >= this.#warnOfSpaceAtMs) {
      this.#warnOfSpaceAtMs = performance.now() + warningPauseMs;
      const advice = "free space now, because the member exits when its log or its backlog is full";
      logger.error(`the disk is full, and the storage engine waits for space; ${advice}`);
    }
    return true;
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
