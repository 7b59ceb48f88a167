// Writes a private file that appears whole or not at all, and replaces no other.

import { constants, lstatSync } from "node:fs";
import { access, type FileHandle, link, open, rename } from "node:fs/promises";
import { dirname } from "node:path";
import { CommandError, exitCode, goMessageOf } from "../../cli/index.ts";
import { bytesOfText } from "../../lib/bytes/byte-text.ts";
import { Scratch } from "./scratch.ts";

function refuseExisting(path: string): void {
  if (lstatSync(bytesOfText(path), { throwIfNoEntry: false }) === undefined) return;
  throw new CommandError(exitCode.error, `${path} exists. Remove it, or name another file`);
}

function cannotWrite(path: string, error: unknown): never {
  const text = `cannot write ${path}: ${goMessageOf(error)}. Name a file in a writable folder with enough space`;
  throw new CommandError(exitCode.error, text);
}

export class NewFile implements AsyncDisposable {
  readonly #path: string;
  /** It is beside the file, so that both are on one file system. */
  readonly #scratch: Scratch;
  readonly #partPath: string;
  #part: FileHandle | undefined;

  private constructor(path: string) {
    this.#path = path;
    this.#scratch = new Scratch(dirname(path));
    this.#partPath = this.#scratch.newPath();
  }

  static async begin(path: string): Promise<NewFile> {
    await access(`${dirname(path)}/`, constants.W_OK).catch((error) => cannotWrite(path, error));
    refuseExisting(path);
    return new NewFile(path);
  }

  async append(chunk: Uint8Array): Promise<void> {
    this.#part ??= await open(this.#partPath, "ax", 0o600);
    await this.#part.appendFile(chunk).catch((error) => cannotWrite(this.#path, error));
  }

  async publish(): Promise<void> {
    await this.#part?.sync();
    try {
      // Unlike a rename, this fails if another run has taken the name meanwhile.
      await link(this.#partPath, bytesOfText(this.#path));
    } catch {
      refuseExisting(this.#path);
      // The file system has no hard links.
      await rename(this.#partPath, bytesOfText(this.#path));
    }
    await using folder = await open(this.#scratch.parent, "r");
    await folder.sync();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    using _ = this.#scratch;
    await this.#part?.close();
  }
}
