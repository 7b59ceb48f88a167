/** Stores backups in a directory of a mounted volume. */

import { randomBytes } from "node:crypto";
import type { Dirent, Stats } from "node:fs";
import * as fs from "node:fs/promises";
import { dirname, join, relative } from "node:path";
import { alreadyExists, artifactMissing, BackupError, codeOf, tooLarge } from "../../errors.ts";
import { throwIfInterrupted } from "../../interruption.ts";
import {
  assertKey,
  assertPrefix,
  isBeforeEnd,
  isInRange,
  temporaryStart,
} from "../../object-keys.ts";
import type {
  Destination,
  ListingRange,
  Lock,
  NewObject,
  ObjectWriter,
  StoredObject,
} from "../../types.ts";
import { sortedFolders } from "../folders.ts";
import { writeOnce } from "../write-once.ts";
import { directoryError } from "./errors.ts";
import type { DirectoryOptions } from "./options.ts";
import { createFile, createFolder, folderMode } from "./owner.ts";
import { DirectoryWriter, syncFolder } from "./writer.ts";

/** The chunk size for reading objects. */
const readBytes = 1 << 20;
const unfinishedPattern = new RegExp(`^\\${temporaryStart}[0-9a-f]{16}$`);

/**
 * Keys are paths below the directory. A file gets its name only when it is complete and synced.
 * No file is overwritten. Symbolic links out of the directory are not followed.
 */
export class DirectoryDestination implements Destination {
  readonly uri: string;
  readonly #root: string;
  readonly #signal: AbortSignal | undefined;

  constructor(options: DirectoryOptions, signal: AbortSignal | undefined) {
    this.#root = options.directory;
    this.#signal = signal;
    this.uri = options.uri ?? `file://${options.directory}`;
  }

  async create(key: string, { lock }: NewObject): Promise<ObjectWriter> {
    this.#refuse(lock);
    const path = this.#path(key);
    return this.#doing(`make a file for ${key}`, async () => {
      await this.#makeFolder(dirname(path));
      if ((await statOrNothing(path)) !== undefined) throw alreadyExists(key);
      const temporary = temporaryBeside(path);
      const file = await createFile(temporary);
      return new DirectoryWriter({
        file,
        temporary,
        path,
        onTaken: () => alreadyExists(key),
        wrap: (error) => this.#error(error, `store ${key}`),
        signal: this.#signal,
      });
    });
  }

  async *read(key: string, _version?: string, signal?: AbortSignal): AsyncIterable<Uint8Array> {
    const path = this.#path(key);
    const file = await this.#doing(`read ${key}`, () => this.#open(path, key));
    try {
      for (;;) {
        throwIfInterrupted(signal);
        const chunk = await this.#doing(`read ${key}`, async () => {
          const buffer = Buffer.allocUnsafeSlow(readBytes);
          const { bytesRead } = await file.read(buffer, 0, readBytes);
          return buffer.subarray(0, bytesRead);
        });
        if (chunk.byteLength === 0) return;
        yield chunk;
      }
    } finally {
      await file.close();
    }
  }

  async readSmall(key: string, maxBytes: number): Promise<Uint8Array | undefined> {
    const path = this.#path(key);
    try {
      return await this.#doing(`read ${key}`, async () => {
        await using file = await this.#open(path, key);
        const buffer = Buffer.alloc(maxBytes + 1);
        let length = 0;
        for (;;) {
          const { bytesRead } = await file.read(buffer, length, buffer.length - length);
          length += bytesRead;
          if (length > maxBytes) throw tooLarge(key, maxBytes);
          if (bytesRead === 0) return buffer.subarray(0, length);
        }
      });
    } catch (error) {
      if (error instanceof BackupError && error.code === "ArtifactMissing") return undefined;
      throw error;
    }
  }

  writeSmall(key: string, bytes: Uint8Array, lock?: Lock): Promise<void> {
    return writeOnce(this, key, bytes, lock);
  }

  async *listHidden(): AsyncIterable<never> {}

  async *list(prefix: string, range: ListingRange = {}): AsyncIterable<StoredObject> {
    await this.#doing(`list ${prefix}`, () => this.#assertRoot());
    const files = this.#walk(prefix, (name) => !isUnfinished(name), range);
    for await (const { key, path } of files) {
      if (!isInRange(key, prefix, range)) continue;
      const found = await this.#doing(`list ${key}`, () => statOrNothing(path));
      // The folder has changed since it was read. A later file may have taken this one's place.
      if (found === undefined) return yield* this.list(prefix, { ...range, after: key });
      yield { key, sizeBytes: found.size, modifiedMs: found.mtimeMs };
    }
  }

  async folders(prefix: string): Promise<string[]> {
    assertPrefix(prefix);
    const entries = await this.#doing(`list ${prefix}`, async () => {
      await this.#assertRoot();
      return this.#entries(join(this.#root, prefix));
    });
    const found = entries.filter((it) => it.isDirectory()).map((it) => `${prefix}${it.name}/`);
    return sortedFolders(prefix, found);
  }

  async delete(key: string): Promise<void> {
    const path = this.#path(key);
    try {
      await this.#assertInside(dirname(path));
      await fs.unlink(path);
      await syncFolder(dirname(path));
    } catch (error) {
      if (!isAbsent(error)) throw this.#error(error, `delete ${key}`);
    }
  }

  async sweep(prefix: string, olderThanMs: number): Promise<number> {
    const latestMs = Date.now() - olderThanMs;
    let swept = 0;
    for await (const { path } of this.#walk(prefix, isUnfinished)) {
      await this.#doing("remove unfinished files", async () => {
        const found = await statOrNothing(path);
        if (found === undefined || found.mtimeMs >= latestMs) return;
        await fs.rm(path, { force: true });
        swept++;
      });
    }
    return swept;
  }

  close(): void {}

  #refuse(lock: Lock | undefined): void {
    if (lock === undefined) return;
    throw new BackupError(
      "InvalidConfig",
      `The backup volume ${this.uri} cannot lock files. Remove the lock period, or use a bucket.`,
    );
  }

  #path(key: string): string {
    assertKey(key);
    return join(this.#root, key);
  }

  #error(error: unknown, doing: string): BackupError {
    return directoryError(error, doing, { uri: this.uri, directory: this.#root });
  }

  async #doing<T>(what: string, act: () => Promise<T>): Promise<T> {
    throwIfInterrupted(this.#signal);
    try {
      return await act();
    } catch (error) {
      throw this.#error(error, what);
    }
  }

  /** A missing root may be a wrong path or a volume that is not mounted, so it does not count as empty. */
  async #assertRoot(): Promise<void> {
    try {
      await (await fs.opendir(this.#root)).close();
    } catch (error) {
      if (!isAbsent(error)) throw error;
      throw new BackupError(
        "BucketMissing",
        `There is no folder ${this.uri}. Nothing was changed; check the volume and the folder's ` +
          "path. The first backup creates it.",
      );
    }
  }

  /** Creates a folder and its parents durably. Each parent is checked first, so none is made behind a link. */
  async #makeFolder(folder: string): Promise<void> {
    try {
      return await this.#assertInside(folder);
    } catch (error) {
      if (codeOf(error) !== "ENOENT") throw error;
    }
    if (relative(this.#root, folder) === "") return makeRoot(folder);
    await this.#makeFolder(dirname(folder));
    await makeOne(folder, createFolder);
    await this.#assertInside(folder);
  }

  /** Throws if a symbolic link leads the path out of the destination. */
  async #assertInside(path: string): Promise<void> {
    const [root, real] = await Promise.all([fs.realpath(this.#root), fs.realpath(path)]);
    if (real === root || real.startsWith(root.endsWith("/") ? root : `${root}/`)) return;
    throw new BackupError(
      "InvalidConfig",
      `${path} is a symbolic link out of the backup volume ${this.uri}. Nothing was read or written ` +
        `there; remove the link.`,
    );
  }

  async #open(path: string, key: string): Promise<fs.FileHandle> {
    try {
      await this.#assertInside(path);
      const file = await fs.open(path, "r");
      if ((await file.stat()).isFile()) return file;
      await file.close();
    } catch (error) {
      if (!isAbsent(error)) throw error;
    }
    throw artifactMissing(key, this.uri);
  }

  /**
   * Yields the files below the prefix whose names pass, in byte order of their keys. Unfinished
   * files need only be in the prefix's directory. A missing directory counts as empty.
   */
  async *#walk(
    prefix: string,
    passes: (name: string) => boolean,
    range: ListingRange = {},
  ): AsyncGenerator<{ key: string; path: string }> {
    assertPrefix(prefix);
    const { after = "", isShallow } = range;
    // A directory that sorts before `after` may still have it, and later keys.
    const mayBeInRange = (key: string): boolean =>
      (key > after || after.startsWith(key)) && isBeforeEnd(key, range);
    // A stack for a depth-first walk. Directories end in "/".
    const waiting = [prefix.slice(0, prefix.lastIndexOf("/") + 1)];
    for (let next = waiting.pop(); next !== undefined; next = waiting.pop()) {
      const path = join(this.#root, next);
      if (next !== "" && !next.endsWith("/")) {
        yield { key: next, path };
        continue;
      }
      const entries = await this.#doing(`list ${next}`, () => this.#entries(path));
      const below = entries
        .filter((it) => (it.isDirectory() ? !isShallow : it.isFile() && passes(it.name)))
        .filter((it) => (next + it.name).startsWith(prefix) || isUnfinished(it.name))
        .map((it) => next + it.name + (it.isDirectory() ? "/" : ""))
        .filter(mayBeInRange)
        .sort((a, b) => Buffer.compare(Buffer.from(b), Buffer.from(a)));
      for (const key of below) waiting.push(key);
    }
  }

  async #entries(path: string): Promise<Dirent[]> {
    try {
      await this.#assertInside(path);
      return await fs.readdir(path, { withFileTypes: true });
    } catch (error) {
      if (isAbsent(error)) return [];
      throw error;
    }
  }
}

const isUnfinished = (name: string): boolean => unfinishedPattern.test(name);

const temporaryBeside = (path: string): string =>
  join(dirname(path), temporaryStart + randomBytes(8).toString("hex"));

/** A directory, or a path below a file, also counts as a missing object. */
const isAbsent = (error: unknown): boolean =>
  ["ENOENT", "ENOTDIR", "EISDIR"].includes(codeOf(error) ?? "");

async function statOrNothing(path: string): Promise<Stats | undefined> {
  try {
    return await fs.lstat(path);
  } catch (error) {
    if (isAbsent(error)) return undefined;
    throw error;
  }
}

/**
 * A new storage belongs to whoever creates it, so root's backups stay closed to the owner of the
 * folder above. Node's recursive mkdir would hide why it fails.
 */
async function makeRoot(folder: string): Promise<void> {
  if ((await statOrNothing(dirname(folder))) === undefined) await makeRoot(dirname(folder));
  await makeOne(folder, (path) => fs.mkdir(path, folderMode));
}

/** Another run may have created the folder meanwhile. */
async function makeOne(folder: string, create: (path: string) => Promise<void>): Promise<void> {
  try {
    await create(folder);
  } catch (error) {
    if (codeOf(error) === "EEXIST") return;
    throw error;
  }
  await syncFolder(dirname(folder));
}
