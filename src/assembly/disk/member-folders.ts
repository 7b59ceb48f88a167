// Holds a member's folders, and reacts when one leaves its path (src/io/DESIGN.md#held-directories).

import { normalize } from "node:path";
import type { HeldFolders } from "../../io/index.ts";
import { messageOf } from "../../lib/caught.ts";
import type { Logger } from "../../ports/index.ts";
import { BootError, type FileLocks, memberDir, snapDirOf, walDirOf } from "../../server/index.ts";
import { fileLocks } from "./file-lock.ts";

interface MemberFoldersOptions {
  readonly dataDir: string;
  readonly walDir: string | undefined;
  readonly held: HeldFolders;
  readonly logger: Logger;
  readonly onFatal: (error: Error) => void;
}

const checkPauseMs = 2000;
/** etcd notices a missing folder within this time, when it purges files, and exits. */
const deletedExitMs = 30_000;

export class MemberFolders {
  readonly locks: FileLocks;
  readonly #options: MemberFoldersOptions;
  /** Parents come first. */
  readonly #paths: readonly string[];
  #hasTriedLock = false;
  #state: "in place" | "moved" | "deleted" = "in place";

  constructor(options: MemberFoldersOptions) {
    const { dataDir, held } = options;
    this.#options = options;
    this.#paths = [normalize(dataDir), memberDir(dataDir), snapDirOf(dataDir), walDirOf(options)];
    this.locks = {
      take: (path) => fileLocks.take(held.route(path)),
      hasWriter: (path) => fileLocks.hasWriter(held.route(path)),
    };
  }

  /** Holds the folders that exist by now. */
  hold(): void {
    for (const path of this.#paths) this.#options.held.hold(path);
  }

  /**
   * Locks a separate --wal-dir until the process ends. The engine's lock does not protect that log
   * from a second member once the data dir was moved.
   */
  lockLog(): void {
    const { walDir, logger } = this.#options;
    if (walDir === undefined || this.#hasTriedLock) return;
    this.#hasTriedLock = true;
    try {
      if (this.locks.take(walDir) !== undefined) return;
    } catch (error) {
      logger.warn("cannot lock the --wal-dir", { error: messageOf(error) });
      return;
    }
    throw new BootError("config", `another member holds the lock on ${walDir}; stop it first`);
  }

  /** Checks the folders from now on. A disk that hangs blocks only one check. */
  watch(): void {
    setTimeout(() => void this.#check().then(() => this.watch()), checkPauseMs).unref();
  }

  async #check(): Promise<void> {
    const { held, logger, onFatal } = this.#options;
    const displaced = [];
    for (const path of this.#paths.slice(1)) displaced.push(await held.displaced(path));
    const folder = displaced.find((it) => it?.isDeleted) ?? displaced.find((it) => it);
    if (this.#state === "deleted") return;
    if (folder === undefined) {
      this.#state = "in place";
      return;
    }
    const { path, isDeleted } = folder;
    const state = isDeleted ? "deleted" : "moved";
    if (state === this.#state) return;
    this.#state = state;
    if (isDeleted) {
      const consequence = `it cannot keep its writes, and exits within ${deletedExitMs / 1000} s`;
      logger.error(`the member's folder was deleted; ${consequence}`, { path });
      const error = new Error(`${path} was deleted while the member was running`);
      setTimeout(() => onFatal(error), deletedExitMs).unref();
    } else {
      const consequence = "it goes on writing into the moved folder until it is restarted";
      logger.warn(`the member's folder was moved; ${consequence}`, { path });
    }
  }
}
