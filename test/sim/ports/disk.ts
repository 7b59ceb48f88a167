// The Disk port in virtual time, with crashes, torn writes and I/O errors.

import type { Disk, File } from "../../../src/ports/index.ts";
import type { SimRandom } from "../random.ts";
import type { Actor, World } from "../world.ts";
import { type Change, Folder, Inode, type Node } from "./files.ts";

export interface DiskFaults {
  /** Mean time of a sync, microseconds. */
  syncUs: number;
  /** Mean time of any other call. */
  callUs: number;
  /** A write beyond this file offset fails with ENOSPC. */
  capacityBytes: number;
  /** What the file system says is free. */
  freeBytes: number;
  /** All files together can grow by this much. A write beyond it is cut short with ENOSPC. */
  roomBytes: number;
  /** Called for each `allocate` that succeeds. Without it, files have no such call. */
  onAllocated?: () => void;
  /** The next sync fails with EIO. */
  failNextSync: boolean;
  /** The next sync (EIO) or write (ENOSPC) of a file in this folder fails. */
  next: { readonly code: "EIO" | "ENOSPC"; readonly folder: string } | undefined;
  /** How many calls have failed because of `next` or `roomBytes`. */
  happened: number;
  /** Called for each write that `roomBytes` refuses. */
  onFull?: (path: string) => void;
  /** Each read ends with this call, which may delay it, change its bytes or reject. */
  onRead?: (path: string, bytes: Uint8Array) => Promise<void>;
  /** Added to the time of each sync. */
  slowUs?: number;
  /** While this is set, syncs wait in it. */
  hung?: (() => void)[] | undefined;
}

export const calmDisk = (): DiskFaults => ({
  syncUs: 200,
  callUs: 5,
  capacityBytes: Number.MAX_SAFE_INTEGER,
  freeBytes: Number.MAX_SAFE_INTEGER,
  roomBytes: Number.POSITIVE_INFINITY,
  failNextSync: false,
  next: undefined,
  happened: 0,
});

/**
 * Synced data survives `crash`. Each unsynced 512-byte sector survives at random, and so does a
 * prefix of each folder's unsynced changes. Calls by a dead process never return.
 */
export class SimDisk implements Disk {
  readonly #world: World;
  readonly #actor: Actor;
  readonly #random: SimRandom;
  readonly #root: Folder;
  readonly faults: DiskFaults;
  syncs = 0;

  constructor(world: World, actor: Actor, faults: DiskFaults = calmDisk(), from?: SimDisk) {
    this.#world = world;
    this.#actor = actor;
    this.#random = from === undefined ? world.random.fork(`disk/${actor.name}`) : from.#random;
    this.#root = from === undefined ? new Folder() : from.#root;
    this.faults = faults;
  }

  /** The same files for the next process; the one before cannot write any more. */
  mount(actor: Actor): SimDisk {
    return new SimDisk(this.#world, actor, this.faults, this);
  }

  /** No sync that begins from now on ends before `thaw`. */
  hang(): void {
    this.faults.hung ??= [];
  }

  thaw(): void {
    const waiting = this.faults.hung ?? [];
    this.faults.hung = undefined;
    for (const begin of waiting) begin();
  }

  /** The power fails; call it after the actor was killed. */
  crash(): void {
    this.#root.crash(this.#random, this.#random.pick([0, 30, 70, 100]));
  }

  async open(path: string, options?: { create?: boolean; readOnly?: boolean }): Promise<File> {
    await this.#pause();
    const [folder, name] = this.#parent(path);
    let node = folder.entries.get(name);
    if (node === undefined) {
      if (!options?.create) throw systemError("ENOENT", path);
      node = new Inode();
      folder.change({ name, node });
    }
    if (!(node instanceof Inode)) throw systemError("EISDIR", path);
    return this.#file(path, node);
  }

  async exists(path: string): Promise<boolean> {
    await this.#pause();
    return this.#find(path) !== undefined;
  }

  async list(dir: string): Promise<string[]> {
    await this.#pause();
    return [...this.#folder(dir).entries.keys()].sort();
  }

  async mkdir(dir: string): Promise<void> {
    await this.#pause();
    let folder = this.#root;
    for (const name of partsOf(dir)) {
      const next = folder.entries.get(name) ?? new Folder();
      if (!(next instanceof Folder)) throw systemError("ENOTDIR", dir);
      if (!folder.entries.has(name)) folder.change({ name, node: next });
      folder = next;
    }
  }

  async rename(from: string, to: string): Promise<void> {
    await this.#pause();
    const [oldFolder, oldName] = this.#parent(from);
    const [newFolder, newName] = this.#parent(to);
    const node = oldFolder.entries.get(oldName);
    if (node === undefined) throw systemError("ENOENT", from);
    const added = { name: newName, node };
    const gone = { name: oldName, node: undefined };
    if (oldFolder === newFolder) {
      newFolder.change(gone, added);
      return;
    }
    newFolder.change(added);
    oldFolder.change(gone);
  }

  async remove(path: string): Promise<void> {
    await this.#pause();
    const [folder, name] = this.#parent(path);
    if (folder.entries.get(name) instanceof Folder) throw systemError("EISDIR", path);
    if (folder.entries.has(name)) folder.change({ name, node: undefined });
  }

  async removeAll(dir: string): Promise<void> {
    await this.#pause();
    if (this.#find(dir) === undefined) return;
    const [folder, name] = this.#parent(dir);
    folder.change({ name, node: undefined });
  }

  async syncDir(dir: string): Promise<void> {
    const folder = this.#folder(dir);
    const count = folder.pendingCount;
    await this.#sync(dir);
    folder.sync(count);
  }

  async sizeBytes(): Promise<number> {
    return Number.MAX_SAFE_INTEGER;
  }

  async freeBytes(): Promise<number> {
    await this.#pause();
    return this.faults.freeBytes;
  }

  /** Makes a folder and its files durable instantly. Models the syncs that RocksDB does itself. */
  settle(dir: string): void {
    const folder = this.#folder(dir);
    folder.sync();
    for (const node of folder.entries.values()) if (node instanceof Inode) node.sync();
  }

  /** The size of each file in a folder, sorted by name, without taking time. A folder has size 0. */
  sizes(dir: string): Map<string, number> {
    const { entries } = this.#folder(dir);
    const sizeOf = (node: Node | undefined): number =>
      node instanceof Inode ? node.bytes.length : 0;
    return new Map([...entries.keys()].sort().map((name) => [name, sizeOf(entries.get(name))]));
  }

  /** Copies a file or folder. The function returned puts the copy in its place, durably. */
  keep(path: string): () => void {
    const copy = this.#find(path)?.copy();
    return () => this.#place(path, copy?.copy());
  }

  /** Changes a file's durable bytes unnoticed. If `change` returns undefined, the file is lost. */
  tamper(path: string, change: (bytes: Uint8Array) => Uint8Array | undefined): void {
    const node = this.#find(path);
    if (!(node instanceof Inode)) throw systemError("ENOENT", path);
    const bytes = change(node.bytes.slice());
    const changed = bytes === undefined ? undefined : new Inode();
    if (bytes !== undefined) changed?.apply({ kind: "write", at: 0, bytes });
    this.#place(path, changed?.copy());
  }

  #place(path: string, node: Node | undefined): void {
    const [folder, name] = this.#parent(path);
    folder.change({ name, node });
    folder.sync();
  }

  /** Takes space for the file at `path`. Returns false if the disk is full. */
  take(bytes: number, path: string): boolean {
    const { faults } = this;
    const fits = bytes <= faults.roomBytes;
    faults.roomBytes = Math.max(0, faults.roomBytes - Math.max(0, bytes));
    if (fits) return true;
    faults.happened++;
    faults.onFull?.(path);
    this.#world.note(`no space for ${path}`, this.#actor);
    return false;
  }

  #file(path: string, inode: Inode): File {
    const ownedBytes = (): number => Math.max(inode.bytes.length, inode.allocatedBytes);
    const allocate = async (bytes: number): Promise<boolean> => {
      await this.#pause();
      const fitting = Math.min(bytes, ownedBytes() + this.faults.roomBytes);
      const fits = this.take(bytes - ownedBytes(), path);
      inode.allocatedBytes = Math.max(inode.allocatedBytes, fitting);
      if (fits) this.faults.onAllocated?.();
      return fits;
    };
    const write = (parts: readonly Uint8Array[], at: number): Change => {
      // The bytes are taken now: the caller may reuse its buffers once the call has returned.
      const change: Change = { kind: "write", at, bytes: new Uint8Array(Buffer.concat(parts)) };
      const isFull = at + change.bytes.length > this.faults.capacityBytes;
      if (isFull || this.#happens("ENOSPC", path)) throw systemError("ENOSPC", path);
      if (this.#actor.dead) return change;
      const fitting = ownedBytes() + this.faults.roomBytes - at;
      if (!this.take(at + change.bytes.length - ownedBytes(), path)) {
        if (fitting > 0) inode.apply({ ...change, bytes: change.bytes.subarray(0, fitting) });
        throw systemError("ENOSPC", path);
      }
      inode.apply(change);
      return change;
    };
    return {
      path,
      allocate: this.faults.onAllocated && allocate,
      write: async (parts, at) => {
        write(parts, at);
        await this.#pause();
      },
      writeDurably: async (parts, at) => {
        const change = write(parts, at);
        await this.#sync(path, inode);
        inode.syncOnly(change);
      },
      // A blocking write takes no virtual time, and no event runs during it.
      writeDurablyNow: (bytes, at) => {
        this.syncs++;
        const change = write([bytes], at);
        if (this.#syncFails(path)) {
          inode.lose(this.#random, 50);
          throw systemError("EIO", path);
        }
        if (!this.#actor.dead) inode.syncOnly(change);
      },
      sync: async () => {
        const count = inode.pendingCount;
        await this.#sync(path, inode);
        inode.sync(Math.min(count, inode.pendingCount));
      },
      read: async (at, length) => {
        await this.#pause();
        const bytes = inode.bytes.slice(at, at + length);
        if (this.faults.onRead !== undefined) await this.faults.onRead(path, bytes);
        return bytes;
      },
      size: async () => {
        await this.#pause();
        return inode.bytes.length;
      },
      truncate: async (size) => {
        if (!this.#actor.dead) inode.apply({ kind: "truncate", size });
        await this.#pause();
      },
      close: () => this.#pause(),
    };
  }

  #pause(): Promise<void> {
    const us = this.#random.below(2 * this.faults.callUs + 1);
    return new Promise((resolve) => {
      this.#world.after(us, this.#actor, "disk", resolve);
    });
  }

  #sync(path: string, inode?: Inode): Promise<void> {
    this.syncs++;
    const us = 1 + this.#random.geometric(this.faults.syncUs) + (this.faults.slowUs ?? 0);
    const fails = this.#syncFails(path);
    return new Promise((resolve, reject) => {
      const begin = (): void => {
        this.#world.after(us, this.#actor, "sync", () => {
          if (fails) {
            inode?.lose(this.#random, 50);
            reject(systemError("EIO", path));
          } else resolve();
        });
      };
      if (this.faults.hung === undefined) begin();
      else this.faults.hung.push(begin);
    });
  }

  #syncFails(path: string): boolean {
    const fails = this.faults.failNextSync;
    this.faults.failNextSync = false;
    return this.#happens("EIO", path) || fails;
  }

  #happens(code: "EIO" | "ENOSPC", path: string): boolean {
    const { next } = this.faults;
    if (next?.code !== code || !path.startsWith(next.folder)) return false;
    this.faults.next = undefined;
    this.faults.happened++;
    this.#world.note(`${code} at ${path}`, this.#actor);
    return true;
  }

  #find(path: string): Node | undefined {
    let node: Node | undefined = this.#root;
    for (const name of partsOf(path)) {
      if (!(node instanceof Folder)) return undefined;
      node = node.entries.get(name);
    }
    return node;
  }

  #folder(path: string): Folder {
    const node = this.#find(path);
    if (node === undefined) throw systemError("ENOENT", path);
    if (!(node instanceof Folder)) throw systemError("ENOTDIR", path);
    return node;
  }

  #parent(path: string): [Folder, string] {
    const parts = partsOf(path);
    const name = parts.pop();
    if (name === undefined) throw systemError("EINVAL", path);
    return [this.#folder(parts.join("/")), name];
  }
}

const partsOf = (path: string): string[] => path.split("/").filter((p) => p !== "" && p !== ".");

export function systemError(code: string, path: string): Error {
  return Object.assign(new Error(`${code}: ${path}`), { code });
}
