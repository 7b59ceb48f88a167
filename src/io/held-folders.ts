// Reaches folders through open descriptors, so that a path keeps its meaning after the folder was
// moved or replaced (src/io/DESIGN.md#held-directories).

import { closeSync, constants, existsSync, fstat, openSync } from "node:fs";
import { stat } from "node:fs/promises";
import { basename, dirname, join, relative, resolve } from "node:path";
import { promisify } from "node:util";
import type { Disk } from "../ports/index.ts";

interface DisplacedFolder {
  readonly path: string;
  readonly isDeleted: boolean;
}

const descriptors = "/proc/self/fd";
const routePattern = /\/proc\/self\/fd\/(\d+)(?:\/\.(?![\w.]))?/g;

const isAbsent = (error: unknown): boolean =>
  ["ENOENT", "ENOTDIR"].includes((error as NodeJS.ErrnoException).code ?? "");

export class HeldFolders {
  /** By absolute path. An entry stays until this process renames or removes the folder through `over`. */
  readonly #held = new Map<string, { readonly fd: number; readonly path: string }>();

  /** Does nothing if the folder is held already, or is missing. Hold a folder before those in it. */
  hold(path: string): void {
    if (this.#held.has(resolve(path))) return;
    if (!existsSync(descriptors)) throw new Error(`${descriptors} is missing; mount /proc`);
    try {
      const fd = openSync(this.route(path), constants.O_RDONLY | constants.O_DIRECTORY);
      this.#held.set(resolve(path), { fd, path });
    } catch (error) {
      if (!isAbsent(error)) throw this.withPaths(error);
    }
  }

  /** The path for system calls. It begins at the nearest held folder. */
  route(path: string): string {
    for (let dir = resolve(path); ; dir = dirname(dir)) {
      const held = this.#held.get(dir);
      // With the dot, the route's `dirname` is on the folder's file system too.
      if (held !== undefined) return `${descriptors}/${held.fd}/${relative(dir, path) || "."}`;
      if (dir === "/") return path;
    }
  }

  /** Turns the routes in a text back into paths. */
  showPaths(text: string, quote = (path: string): string => path): string {
    return text.replace(routePattern, (route, fd: string) => {
      const held = [...this.#held.values()].find((it) => it.fd === Number(fd));
      return held === undefined ? route : quote(held.path);
    });
  }

  /** Applies `showPaths` to the error's message, and to the `path` of a system error. */
  withPaths<T>(error: T): T {
    if (error instanceof Error && error.message.includes(descriptors)) {
      error.message = this.showPaths(error.message);
      if ("path" in error) error.path = this.showPaths(String(error.path));
    }
    return error;
  }

  /** Applies `withPaths` to a rejection. */
  shown<T>(work: Promise<T>): Promise<T> {
    return work.catch((error: unknown) => Promise.reject(this.withPaths(error)));
  }

  /** Undefined if `path` still names the held folder, or if an error leaves that open. */
  async displaced(path: string): Promise<DisplacedFolder | undefined> {
    const held = this.#held.get(resolve(path));
    if (held === undefined) return undefined;
    try {
      const named = await stat(path, { bigint: true }).catch((error: unknown) =>
        isAbsent(error) ? undefined : Promise.reject(error),
      );
      const own = await promisify(fstat)(held.fd, { bigint: true });
      if (named?.dev === own.dev && named.ino === own.ino) return undefined;
      return { path, isDeleted: own.nlink === 0n };
    } catch {
      return undefined;
    }
  }

  /** A Disk that takes the user's paths, and works in the held folders. */
  over(disk: Disk): Disk {
    // A rename or a removal changes the parent's entry, also if the folder itself is held.
    const entry = (path: string): string => `${this.route(dirname(path))}/${basename(path)}`;
    return {
      open: (path, options) => this.shown(disk.open(this.route(path), options)),
      exists: (path) => this.shown(disk.exists(this.route(path))),
      list: (dir) => this.shown(disk.list(this.route(dir))),
      mkdir: (dir) => this.shown(disk.mkdir(this.route(dir))),
      remove: (path) => this.shown(disk.remove(this.route(path))),
      syncDir: (dir) => this.shown(disk.syncDir(this.route(dir))),
      freeBytes: (dir) => this.shown(disk.freeBytes(this.route(dir))),
      sizeBytes: (dir) => this.shown(disk.sizeBytes(this.route(dir))),
      rename: async (from, to) => {
        await this.shown(disk.rename(entry(from), entry(to)));
        for (const path of [from, to]) this.#release(path);
      },
      removeAll: async (dir) => {
        await this.shown(disk.removeAll(entry(dir)));
        this.#release(dir);
      },
    };
  }

  #release(path: string): void {
    const prefix = join(resolve(path), "/");
    for (const [dir, { fd }] of this.#held) {
      if (!`${dir}/`.startsWith(prefix)) continue;
      this.#held.delete(dir);
      closeSync(fd);
    }
  }
}
