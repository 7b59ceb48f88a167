// Members that each have a small file system of their own.

import { randomBytes } from "node:crypto";
import fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Client } from "../../src/client/index.ts";
import { type FileSystem, LoopDisk } from "../loop-disk.ts";
import { until } from "../until.ts";
import { createMembers, type Member, quoin } from "./member.ts";

/** Creates members without starting them. `stack` stops them and removes their disks. */
export async function membersOnDisks(
  stack: AsyncDisposableStack,
  count: number,
  diskBytes: number,
  flags: readonly string[],
  type?: FileSystem,
): Promise<Member[]> {
  const folder = fs.mkdtempSync(join(tmpdir(), "quoin-process-"));
  stack.defer(() => fs.rmSync(folder, { recursive: true, force: true }));
  const members = await createMembers(quoin, folder, count, flags);
  for (const member of members) {
    const disk = new LoopDisk(fs.mkdtempSync(join(folder, "disk-")), diskBytes, type);
    fs.symlinkSync(await disk.up(), member.dataDir);
    stack.defer(() => disk.down());
    stack.use(member);
  }
  return members;
}

/** The space available to users other than root. */
export function freeBytes(member: Member): number {
  const { bavail, frsize } = fs.statfsSync(member.dataDir);
  return bavail * frsize;
}

/** Samples the disks. The returned function gives the lowest free space since its last call. */
export function watchSpace(stack: AsyncDisposableStack, members: readonly Member[]): () => number {
  let least = Number.POSITIVE_INFINITY;
  const sample = (): void => {
    least = Math.min(least, ...members.map(freeBytes));
  };
  stack.use(setInterval(sample, 5));
  return () => {
    sample();
    const found = least;
    least = Number.POSITIVE_INFINITY;
    return found;
  };
}

/** Writes a file until only `leftBytes` are free. The returned function removes it. */
export function fillDisk(member: Member, leftBytes: number): () => void {
  const path = join(member.dataDir, "ballast");
  const fd = fs.openSync(path, "a");
  for (const chunk of [Buffer.alloc(1 << 20), Buffer.alloc(1024)]) {
    try {
      for (;;) fs.writeSync(fd, chunk);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ENOSPC") throw error;
    }
    fs.fsyncSync(fd);
  }
  fs.ftruncateSync(fd, fs.fstatSync(fd).size - leftBytes);
  fs.fsyncSync(fd);
  fs.closeSync(fd);
  return () => fs.rmSync(path);
}

/** Puts random bytes, with retries. Returns the revision, or "full" at the quota. */
export function putRandom(client: Client, key: string, bytes: number): Promise<number | "full"> {
  return until(`a put of ${key}`, async () => {
    try {
      return (await client.kv.put(key, randomBytes(bytes))).header?.revision;
    } catch (error) {
      if (/database space exceeded/.test(String(error))) return "full";
      throw error;
    }
  });
}
