// Allocates disk space without writing it. Node has no fallocate.

import { statfs } from "node:fs/promises";
import { promisify } from "node:util";
import { loadKoffi } from "../koffi.ts";

/** From linux/magic.h. Space on a tmpfs is memory. */
export const tmpfsType = 0x01021994;
/** btrfs writes a block to a new place each time, so only the log's zeros would get the space. */
const btrfsType = 0x9123683e;
/** FALLOC_FL_KEEP_SIZE */
const keepSize = 1;

let call: ((...values: number[]) => Promise<unknown>) | undefined;

/** Allocates the file's first `bytes`. False if that has failed, which it may do halfway. */
export async function fallocate(fd: number, mode: number, bytes: number): Promise<boolean> {
  call ??= promisify(loadKoffi().load(null).func("int fallocate(int, int, long, long)").async);
  return (await call(fd, mode, 0, bytes)) === 0;
}

/** Implements `File.allocate`. */
export async function allocateBeyondEnd(fd: number, bytes: number): Promise<boolean> {
  const { type } = await statfs(`/proc/self/fd/${fd}`);
  return type !== tmpfsType && type !== btrfsType && (await fallocate(fd, keepSize, bytes));
}
