// The Disk port, implemented with node:fs.

import fs from "node:fs";
import { dirname } from "node:path";
import { isDiskFull } from "../lib/caught.ts";
import type { Disk, File, SpaceReserve } from "../ports/index.ts";

/** Linux takes at most 1024 parts in one pwritev (IOV_MAX). */
const partsMax = 1024;
const fileMode = 0o600;
const dirMode = 0o700;

/** `File.allocate` for a descriptor. Node has no such call. */
type Allocate = (fd: number, bytes: number) => Promise<boolean>;

/** A call that finds the disk full is repeated with space from `reserve`. A sync is never repeated. */
export function createDisk(reserve?: SpaceReserve, allocate?: Allocate): Disk {
  const withSpace = <T>(change: () => Promise<T>): Promise<T> =>
    change().catch((error: unknown) => repeatWithSpace(reserve, error, change));
  return {
    async open(path, options) {
      const { O_RDONLY, O_RDWR, O_CREAT } = fs.constants;
      const flags = options?.readOnly ? O_RDONLY : options?.create ? O_RDWR | O_CREAT : O_RDWR;
      return new NodeFile(path, await withSpace(() => openFd(path, flags)), reserve, allocate);
    },
    async exists(path) {
      try {
        await fs.promises.access(path);
        return true;
      } catch (error) {
        if (codeOf(error) === "ENOENT") return false;
        throw error;
      }
    },
    async list(dir) {
      return (await fs.promises.readdir(dir)).sort();
    },
    mkdir: (dir) => withSpace(() => makeFolder(dir)),
    rename: (from, to) => withSpace(() => fs.promises.rename(from, to)),
    remove: (path) => fs.promises.rm(path, { force: true }),
    removeAll: (dir) => fs.promises.rm(dir, { force: true, recursive: true }),
    async syncDir(dir) {
      const fd = await openFd(dir, fs.constants.O_RDONLY);
      try {
        await call<void>((done) => fs.fsync(fd, done));
      } finally {
        await closeFd(fd);
      }
    },
    // The counts are in units of frsize. bsize is the best size for I/O, and is larger on virtiofs.
    async freeBytes(dir) {
      const { bavail, frsize } = await fs.promises.statfs(dir);
      return bavail * frsize + ((await reserve?.heldBytesAt(dir)) ?? 0);
    },
    async sizeBytes(dir) {
      const { blocks, frsize } = await fs.promises.statfs(dir);
      return blocks * frsize;
    },
  };
}

/** `change` has failed with `error`. It must be safe to repeat it as a whole. */
async function repeatWithSpace<T>(
  reserve: SpaceReserve | undefined,
  error: unknown,
  change: () => Promise<T>,
): Promise<T> {
  if (!isDiskFull(error) || reserve === undefined) throw error;
  // Another call may just have released the last part, so there is one more attempt in any case.
  if (!(await reserve.release(1).catch(() => false))) return await change();
  return await change().catch((next: unknown) => repeatWithSpace(reserve, next, change));
}

/**
 * Creates a folder and its parents. Node's recursive mkdir (24.21) is not used: it never returns
 * under a parent such as /proc, and it reports ENOENT on a read-only disk.
 */
async function makeFolder(dir: string): Promise<void> {
  if (await isFolder(dir)) return;
  const parent = dirname(dir);
  if (parent !== dir) await makeFolder(parent);
  try {
    await fs.promises.mkdir(dir, dirMode);
  } catch (error) {
    // The folder may have been created concurrently.
    if (codeOf(error) !== "EEXIST" || !(await isFolder(dir))) throw error;
  }
}

const isFolder = (path: string): Promise<boolean> =>
  fs.promises.stat(path).then(
    (stats) => stats.isDirectory(),
    () => false,
  );

/**
 * Uses a second descriptor, opened with O_DSYNC, for `writeDurably`. Such a write needs one trip to
 * the thread pool, while write plus fdatasync need two (median on ext4: 112 us against 136-477 us).
 */
class NodeFile implements File {
  readonly path: string;
  readonly allocate: File["allocate"];
  readonly #fd: number;
  readonly #reserve: SpaceReserve | undefined;
  #syncedFd: number | undefined;

  constructor(path: string, fd: number, reserve: SpaceReserve | undefined, allocate?: Allocate) {
    this.path = path;
    this.allocate = allocate && ((bytes) => allocate(fd, bytes));
    this.#fd = fd;
    this.#reserve = reserve;
  }

  write(parts: readonly Uint8Array[], at: number): Promise<void> {
    return writeAll(this.#fd, parts, at).catch((error: unknown) =>
      this.#writeAgain(error, this.#fd, parts, at),
    );
  }

  async writeDurably(parts: readonly Uint8Array[], at: number): Promise<void> {
    if (this.#syncedFd === undefined) {
      const { O_RDWR, O_DSYNC } = fs.constants;
      const fd = await openFd(`/proc/self/fd/${this.#fd}`, O_RDWR | O_DSYNC).catch(() =>
        openFd(this.path, O_RDWR | O_DSYNC),
      );
      // Another write may have opened one meanwhile.
      this.#syncedFd ??= fd;
      if (this.#syncedFd !== fd) await closeFd(fd);
    }
    try {
      await writeAll(this.#syncedFd, parts, at);
    } catch (error) {
      await this.#writeAgain(error, this.#syncedFd, parts, at);
    }
  }

  /** The kernel may have dropped any of the bytes, so all of them are written again. */
  #writeAgain(error: unknown, fd: number, parts: readonly Uint8Array[], at: number): Promise<void> {
    return repeatWithSpace(this.#reserve, error, () => writeAll(fd, parts, at));
  }

  writeDurablyNow(bytes: Uint8Array, at: number): void {
    this.#syncedFd ??= openDurable(this.#fd, this.path);
    let done = 0;
    while (done < bytes.byteLength) {
      done += fs.writeSync(this.#syncedFd, bytes, done, bytes.byteLength - done, at + done);
    }
  }

  sync(): Promise<void> {
    return call((done) => fs.fdatasync(this.#fd, done));
  }

  async read(at: number, length: number, spare?: Uint8Array): Promise<Uint8Array> {
    const buffer =
      spare !== undefined && spare.length >= length ? spare : Buffer.allocUnsafeSlow(length);
    let have = 0;
    while (have < length) {
      const from = have;
      const n = await call<number>((done) =>
        fs.read(this.#fd, buffer, from, length - from, at + from, done),
      );
      if (n === 0) break;
      have += n;
    }
    return buffer.subarray(0, have);
  }

  async size(): Promise<number> {
    return (await call<fs.Stats>((done) => fs.fstat(this.#fd, done))).size;
  }

  truncate(size: number): Promise<void> {
    return call((done) => fs.ftruncate(this.#fd, size, done));
  }

  async close(): Promise<void> {
    if (this.#syncedFd !== undefined) await closeFd(this.#syncedFd);
    await closeFd(this.#fd);
  }
}

async function writeAll(fd: number, parts: readonly Uint8Array[], at: number): Promise<void> {
  let rest = parts;
  let pos = at;
  while (rest.length > 0) {
    const now = rest.length > partsMax ? rest.slice(0, partsMax) : rest;
    const n = await call<number>((done) =>
      now.length === 1
        ? fs.write(fd, now[0] as Uint8Array, 0, undefined, pos, done)
        : fs.writev(fd, now, pos, done),
    );
    pos += n;
    rest = behind(rest, n);
  }
}

/** What is left of the parts after the first `n` bytes. */
function behind(parts: readonly Uint8Array[], n: number): readonly Uint8Array[] {
  let left = n;
  let i = 0;
  while (i < parts.length && left >= (parts[i] as Uint8Array).byteLength) {
    left -= (parts[i] as Uint8Array).byteLength;
    i++;
  }
  if (i === parts.length) return [];
  return [(parts[i] as Uint8Array).subarray(left), ...parts.slice(i + 1)];
}

function call<T>(f: (done: (error: Error | null, value?: T) => void) => void): Promise<T> {
  return new Promise((resolve, reject) => {
    f((error, value) => {
      if (error) reject(error);
      else resolve(value as T);
    });
  });
}

function openDurable(fd: number, path: string): number {
  const flags = fs.constants.O_RDWR | fs.constants.O_DSYNC;
  try {
    return fs.openSync(`/proc/self/fd/${fd}`, flags);
  } catch {
    return fs.openSync(path, flags);
  }
}

const openFd = (path: string, flags: number): Promise<number> =>
  call((done) => fs.open(path, flags, fileMode, done));

const closeFd = (fd: number): Promise<void> => call((done) => fs.close(fd, done));

const codeOf = (error: unknown): unknown => (error as { code?: unknown }).code;
