/**
 * The port for files. All WAL and snapshot I/O goes through it, so that the simulator can lose
 * unsynced data. Paths are absolute. Calls reject with the system's error (`code` ENOENT, ENOSPC,
 * EIO, ...). The caller must treat a failed `sync` as fatal and never retry it.
 */
export interface Disk {
  /** Opens for reading and writing; `create` makes the file if missing (mode 0600). */
  open(path: string, options?: { create?: boolean; readOnly?: boolean }): Promise<File>;
  exists(path: string): Promise<boolean>;
  /** Names in a folder, sorted; rejects with ENOENT when there is none. */
  list(dir: string): Promise<string[]>;
  /** Makes a folder and its missing parents (mode 0700). */
  mkdir(dir: string): Promise<void>;
  rename(from: string, to: string): Promise<void>;
  /** Removes a file; missing is not an error. */
  remove(path: string): Promise<void>;
  /** Removes a folder with all it holds; missing is not an error. */
  removeAll(dir: string): Promise<void>;
  /** Makes entries of this folder (creations, renames, removals) durable. */
  syncDir(dir: string): Promise<void>;
  /** Approximate free space on the folder's file system. */
  freeBytes(dir: string): Promise<number>;
  /** Size of the folder's file system. */
  sizeBytes(dir: string): Promise<number>;
}

/** Disk space that the process holds, and gives up when one of its writes finds the disk full. */
export interface SpaceReserve {
  /** What a release would make available on the folder's file system. That counts as free. */
  heldBytesAt(dir: string): Promise<number>;
  /** Frees at least `bytes`, or all that is left. False if nothing was left. */
  release(bytes: number): Promise<boolean>;
}

export interface File {
  readonly path: string;
  /** Writes the parts consecutively at offset `at`. Resolves when the kernel has them. */
  write(parts: readonly Uint8Array[], at: number): Promise<void>;
  /**
   * Like `write`, but these bytes and the file size they need are durable when it resolves. Bytes
   * from earlier `write` calls still need `sync`.
   */
  writeDurably(parts: readonly Uint8Array[], at: number): Promise<void>;
  /** A blocking `writeDurably`. Throws the system's error. Not every Disk provides it. */
  writeDurablyNow?(bytes: Uint8Array, at: number): void;
  /**
   * Takes the space for the file's first `bytes`, so that writes there succeed on a full disk. The size
   * and the content stay as they are. False if that has failed, which may leave a part taken. `truncate`
   * frees what lies beyond the end. It must settle before `close`. Not every Disk provides it.
   */
  readonly allocate?: ((bytes: number) => Promise<boolean>) | undefined;
  /** fdatasync: what was written before this call is durable once it resolves. */
  sync(): Promise<void>;
  /** Reads up to `length` bytes at `at`; shorter at the end of the file. It may use the memory of `spare`. */
  read(at: number, length: number, spare?: Uint8Array): Promise<Uint8Array>;
  size(): Promise<number>;
  truncate(size: number): Promise<void>;
  close(): Promise<void>;
}
