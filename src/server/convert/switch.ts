/** Moves etcd's files aside and the converted ones in, so that etcd starts on no state between (DESIGN.md#steps). */
import { dirname, join, resolve } from "node:path";
import type { Disk, Faults } from "../../ports/index.ts";
import { restoredPath } from "../../storage/snapshot/index.ts";
import { memberDir, walDirOf } from "../paths.ts";
import type { FolderPaths } from "./etcd-folder.ts";

interface SwitchPorts {
  readonly disk: Disk;
  readonly faults: Faults;
}

const guardText =
  "Quoin is converting this folder, and its next start finishes that. This file keeps etcd from starting. The log is in:\n";
const guardBytesMax = 8192;
const isLogFile = (name: string): boolean => /\.(wal|tmp|broken)$/.test(name);

/** A separate log stays on its own volume. */
export function placesOf(o: FolderPaths) {
  const [building, aside] = [join(o.dataDir, "member.converting"), join(o.dataDir, "member.etcd")];
  const log = walDirOf(o);
  const isInside = resolve(log) === resolve(walDirOf({ ...o, walDir: undefined }));
  return {
    building,
    aside,
    log,
    logBuilding: isInside ? join(building, "wal") : join(log, "converting"),
    logAside: isInside ? join(aside, "wal") : join(log, "etcd"),
    guard: join(o.dataDir, "proxy"),
  };
}

/** Call it when the new files are durable. From here on, the conversion can only be finished. */
export async function beginSwitch(o: FolderPaths, disk: Disk): Promise<void> {
  const { building, log, logBuilding, guard } = placesOf(o);
  const path = join(building, "proxy");
  const file = await disk.open(path, { create: true });
  await file.writeDurably([Buffer.from(guardText + resolve(log))], 0).finally(() => file.close());
  for (const dir of [dirname(logBuilding), building, o.dataDir]) await disk.syncDir(dir);
  await disk.rename(path, guard);
}

/** The log's folder, if a switch has begun and is not finished. */
export async function unfinishedSwitch(dataDir: string, disk: Disk): Promise<string | undefined> {
  const { guard } = placesOf({ dataDir, walDir: undefined });
  if (!(await disk.exists(guard))) return undefined;
  const file = await disk.open(guard, { readOnly: true });
  // etcd's own `proxy` is a folder.
  const bytes = await file
    .read(0, guardBytesMax)
    .catch((error: NodeJS.ErrnoException) => {
      if (error.code === "EISDIR") return new Uint8Array(0);
      throw error;
    })
    .finally(() => file.close());
  const text = Buffer.from(bytes).toString();
  return text.startsWith(guardText) ? text.slice(guardText.length) : undefined;
}

/** It can be repeated after a crash at any point. */
export async function finishSwitch(o: FolderPaths, p: SwitchPorts): Promise<void> {
  const { disk } = p;
  const { building, aside, log, logBuilding, logAside, guard } = placesOf(o);
  const member = memberDir(o.dataDir);
  await disk.mkdir(aside);
  await disk.syncDir(o.dataDir);
  // Old and new segments have the same names. So `logAside` gets its name when all old ones are in it.
  if (!(await disk.exists(logAside))) {
    const filling = `${logAside}.moving`;
    await disk.mkdir(filling);
    await disk.syncDir(dirname(filling));
    await moveLog(p, log, filling);
    await move(p, filling, logAside);
  }
  if (await disk.exists(logBuilding)) await moveLog(p, logBuilding, log);
  const snap = (dir: string): string => join(dir, "snap");
  if (!(await disk.exists(snap(aside)))) await move(p, snap(member), snap(aside));
  for (const pathIn of [snap, restoredPath]) {
    if (await disk.exists(pathIn(building))) await move(p, pathIn(building), pathIn(member));
  }
  await disk.removeAll(logBuilding);
  await disk.removeAll(building);
  await p.faults.hit("convertStep");
  await disk.remove(guard);
  await disk.syncDir(o.dataDir);
}

async function moveLog(p: SwitchPorts, from: string, to: string): Promise<void> {
  for (const name of await p.disk.list(from)) {
    if (isLogFile(name)) await move(p, join(from, name), join(to, name));
  }
}

async function move({ disk, faults }: SwitchPorts, from: string, to: string): Promise<void> {
  await faults.hit("convertStep");
  await disk.rename(from, to);
  for (const dir of new Set([dirname(to), dirname(from)])) await disk.syncDir(dir);
}
