// A data directory as a value.

import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";

/** Contents by relative path. The buffers are shared, and never changed. */
export type Files = ReadonlyMap<string, Buffer>;

export const isSegment = (path: string): boolean => path.endsWith(".wal");
export const isTable = (path: string): boolean => path.endsWith(".sst");
export const isEngineLog = (path: string): boolean => path.endsWith(".log");
export const isManifest = (path: string): boolean => /MANIFEST-\d+$/.test(path);

/** Ascending. */
export const pathsOf = (files: Files, matches: (path: string) => boolean): string[] =>
  [...files.keys()].filter(matches).sort();

/** The size without the zeros at the end. */
export const usedBytes = (bytes: Buffer): number => bytes.findLastIndex((byte) => byte !== 0) + 1;

function readOnce(dir: string): Files | undefined {
  try {
    const paths = readdirSync(dir, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map((entry) => join(entry.parentPath, entry.name));
    return new Map(paths.map((path) => [relative(dir, path), readFileSync(path)]));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return undefined;
    throw error;
  }
}

/** What a kill at this moment would leave. RocksDB's threads go on, so it reads until two passes agree. */
export function readFiles(dir: string): Files {
  for (let before = readOnce(dir); ;) {
    const now = readOnce(dir);
    const isSame = ([path, bytes]: [string, Buffer]) => before?.get(path)?.equals(bytes);
    if (now !== undefined && now.size === before?.size && [...now].every(isSame)) return now;
    before = now;
  }
}

export function writeFiles(dir: string, files: Files): void {
  rmSync(dir, { recursive: true, force: true });
  // Damage to a file leaves its folder.
  const folders = new Set(["member/wal", ...Array.from(files.keys(), (path) => dirname(path))]);
  for (const folder of folders) mkdirSync(join(dir, folder), { recursive: true });
  for (const [path, bytes] of files) writeFileSync(join(dir, path), bytes);
}
