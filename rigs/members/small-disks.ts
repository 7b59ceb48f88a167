// Members that each have a small file system of their own.

import { spawnSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Client } from "../../src/client/index.ts";
import { isDiskFull } from "../../src/lib/caught.ts";
import { type FileSystem, LoopDisk } from "../machine/loop-disk.ts";
import { until } from "../until.ts";
import { createMembers, type Member, type Program, quoin } from "./member.ts";

const nobody = 65534;
/** These let a user reach the checkout, and a disk in another mount namespace. They give no space. */
const capabilities = "+dac_read_search,+sys_ptrace";

/** Root could use the share that an ext4 keeps for it, and a member is seldom root. */
const unprivileged: Program = {
  name: quoin.name,
  command: [
    "setpriv",
    `--reuid=${nobody}`,
    `--regid=${nobody}`,
    "--clear-groups",
    `--inh-caps=${capabilities}`,
    `--ambient-caps=${capabilities}`,
    ...quoin.command,
  ],
};

/** Creates members of an ordinary user, and does not start them. `stack` stops them and removes their disks. */
export async function membersOnDisks(
  stack: AsyncDisposableStack,
  count: number,
  diskBytes: number,
  flags: readonly string[],
  type?: FileSystem,
): Promise<Member[]> {
  const folder = fs.mkdtempSync(join(tmpdir(), "quoin-process-"));
  stack.defer(() => fs.rmSync(folder, { recursive: true, force: true }));
  fs.chownSync(folder, nobody, nobody);
  const members = await createMembers(unprivileged, folder, count, flags);
  for (const member of members) {
    const disk = new LoopDisk(fs.mkdtempSync(join(folder, "disk-")), diskBytes, type);
    fs.symlinkSync(await disk.up(), member.dataDir);
    stack.defer(() => disk.down());
    fs.chownSync(member.dataDir, nobody, nobody);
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

/**
 * Writes a file until only `leftBytes` are free for the user `uid`, by default the data directory's owner.
 * The returned function removes it.
 */
export function fillDisk(
  member: Member,
  leftBytes: number,
  uid = fs.statSync(member.dataDir).uid,
): () => void {
  const path = join(member.dataDir, "ballast");
  const fd = fs.openSync(path, "a");
  // Writing all of a large disk would take long.
  const bulkBytes = freeBytes(member) - 2 ** 26;
  if (bulkBytes > 2 ** 30) spawnSync("fallocate", ["-l", String(bulkBytes), path]);
  for (const size of ["1M", "1K"]) {
    const { stderr } = spawnSync("dd", ["if=/dev/zero", `bs=${size}`], {
      uid,
      env: { PATH: process.env["PATH"] },
      stdio: ["ignore", fd, "pipe"],
    });
    if (!isDiskFull(String(stderr))) throw new Error(`cannot fill the disk: ${stderr}`);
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

async function gauge(member: Member, name: string): Promise<number> {
  const page = await (await fetch(`${member.endpoint}/metrics`)).text();
  return Number(new RegExp(`^${name} (.*)$`, "m").exec(page)?.[1]);
}

export const reservedBytes = (member: Member): Promise<number> =>
  gauge(member, "quoin_disk_reserve_bytes");
export const missingBytes = (member: Member): Promise<number> =>
  gauge(member, "quoin_disk_reserve_missing_bytes");
