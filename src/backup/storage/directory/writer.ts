/** Writes a backup file atomically and durably. */

import * as fs from "node:fs/promises";
import { dirname } from "node:path";
import type { BackupError } from "../../errors.ts";
import { codeOf } from "../../errors.ts";
import { throwIfInterrupted } from "../../interruption.ts";
import type { ObjectWriter } from "../../types.ts";

interface Unfinished {
  readonly file: fs.FileHandle;
  /** In the same directory as `path`, so that linking or renaming it is atomic. */
  readonly temporary: string;
  readonly path: string;
  readonly onTaken: () => BackupError;
  readonly wrap: (error: unknown) => BackupError;
  readonly signal: AbortSignal | undefined;
}

/** Errors of file systems that have no hard links. */
const noLinks = new Set(["EPERM", "ENOSYS", "ENOTSUP", "EOPNOTSUPP", "EMLINK"]);

/** Writes to a temporary file. commit() gives it its final name. */
export class DirectoryWriter implements ObjectWriter {
  readonly #unfinished: Unfinished;
  #state: "open" | "committed" | "aborted" = "open";

  constructor(unfinished: Unfinished) {
    this.#unfinished = unfinished;
  }

  write(chunk: Uint8Array): Promise<void> {
    return this.#doing(() => this.#unfinished.file.appendFile(chunk));
  }

  async commit(): Promise<void> {
    await this.#doing(async () => {
      const { file, temporary, path } = this.#unfinished;
      await file.sync();
      await file.close();
      await this.#giveName();
      await fs.rm(temporary, { force: true });
      await syncFolder(dirname(path));
    });
    this.#state = "committed";
  }

  async abort(): Promise<void> {
    if (this.#state !== "open") return;
    this.#state = "aborted";
    const { file, temporary } = this.#unfinished;
    // If this fails, a later run's sweep cleans up.
    await file.close().catch(() => {});
    await fs.rm(temporary, { force: true }).catch(() => {});
  }

  /** link() refuses a name that is taken, which rename() does not. */
  async #giveName(): Promise<void> {
    const { temporary, path, onTaken } = this.#unfinished;
    try {
      await fs.link(temporary, path);
    } catch (error) {
      const code = codeOf(error) ?? "";
      if (code === "EEXIST") throw onTaken();
      if (!noLinks.has(code)) throw error;
      // The check and the rename are not atomic. That is safe because keys are unique.
      if (await isThere(path)) throw onTaken();
      await fs.rename(temporary, path);
    }
  }

  async #doing(act: () => Promise<void>): Promise<void> {
    try {
      throwIfInterrupted(this.#unfinished.signal);
      if (this.#state !== "open") throw new Error(`the file is ${this.#state}`);
      await act();
    } catch (error) {
      const wrapped = this.#unfinished.wrap(error);
      await this.abort();
      throw wrapped;
    }
  }
}

async function isThere(path: string): Promise<boolean> {
  try {
    await fs.lstat(path);
    return true;
  } catch (error) {
    if (codeOf(error) === "ENOENT") return false;
    throw error;
  }
}

/** Makes names in the folder durable. */
export async function syncFolder(folder: string): Promise<void> {
  await using handle = await fs.open(folder, "r");
  try {
    await handle.sync();
  } catch (error) {
    // Some network file systems cannot fsync a directory. Their entries are durable without it.
    if (!["EINVAL", "ENOTSUP", "EISDIR"].includes(codeOf(error) ?? "")) throw error;
  }
}
