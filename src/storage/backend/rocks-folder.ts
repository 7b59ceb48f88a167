// Judges RocksDB's files before RocksDB opens them (src/storage/backend/DESIGN.md#before-the-open).

import { existsSync } from "node:fs";
import { readdir, readFile, stat, truncate } from "node:fs/promises";
import { join } from "node:path";
import { type ManifestState, readManifest, readRecords, tableName } from "../tables/index.ts";
import { EngineDamage } from "./damage.ts";

/** A batch in a log begins with its first sequence number, u64, and its number of rows, u32 (db/write_batch.cc). */
const batchHeadBytes = 12;

/** RocksDB's own logs, if they must not be replayed. The WAL has all their entries. */
export interface BrokenLogs {
  readonly flaw: string;
  readonly paths: readonly string[];
}

/**
 * Rejects with EngineDamage if the tables are not the ones that the MANIFEST describes. Changes
 * nothing, and may run beside the process that has the engine open.
 */
export async function inspectFolder(dir: string): Promise<BrokenLogs | undefined> {
  if (!existsSync(dir)) return undefined;
  if (!existsSync(join(dir, "CURRENT"))) {
    const { tables, logs } = await filesIn(dir);
    if (tables.length + logs.length === 0) return undefined;
    // RocksDB would begin a new engine, and delete the tables.
    throw new EngineDamage(`${dir} has tables or logs, but no file CURRENT`);
  }
  const path = await manifestPath(dir);
  const { size } = await stat(path);
  const { tables, logs } = await filesIn(dir);
  const manifest = await readManifest(path);
  if (manifest.kind === "unknown") return undefined;
  if (manifest.kind === "flawed") throw new EngineDamage(`${path}: ${manifest.flaw}`);
  const problem = mismatchOf(manifest, tables, logs);
  if (problem !== undefined) {
    // Another process has the engine open, and the listing is out of date.
    if ((await stat(path)).size !== size) return undefined;
    throw new EngineDamage(`${path} ${problem}`);
  }
  const paths = logs.map((number) => join(dir, `${String(number).padStart(6, "0")}.log`));
  const flaw = await flawOfLogs(paths, manifest.lastSequence).catch((error: unknown) => {
    // Another process has the engine open, and has flushed a listed log.
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return undefined;
    throw error;
  });
  return flaw === undefined ? undefined : { flaw, paths };
}

/** The files stay, because a missing log is a sign of a shortened MANIFEST. */
export async function emptyLogs({ paths }: BrokenLogs): Promise<void> {
  for (const path of paths) await truncate(path);
}

/** The numbers of the tables and of the logs, ascending. */
async function filesIn(dir: string): Promise<{ tables: number[]; logs: number[] }> {
  const names = await readdir(dir);
  const numbers = (pattern: RegExp): number[] =>
    names
      .filter((name) => pattern.test(name))
      .map((name) => Number.parseInt(name, 10))
      .sort((a, b) => a - b);
  return { tables: numbers(/^\d+\.sst$/), logs: numbers(/^\d+\.log$/) };
}

async function manifestPath(dir: string): Promise<string> {
  const current = join(dir, "CURRENT");
  const text = await readFile(current, "latin1");
  const path = join(dir, text.trimEnd());
  if (/^MANIFEST-\d+\n$/.test(text) && existsSync(path)) return path;
  throw new EngineDamage(`${current} does not name a MANIFEST that exists`);
}

function mismatchOf(
  manifest: ManifestState,
  tables: readonly number[],
  logs: readonly number[],
): string | undefined {
  // RocksDB may not look for every table before it deletes those that the MANIFEST does not name.
  const listed = new Set(tables);
  const missing = [...manifest.tables].find((number) => !listed.has(number));
  if (missing !== undefined) return `names the table ${tableName(missing)}, which is missing`;
  // A crash leaves such tables too. But RocksDB deletes a log only when the MANIFEST has its table.
  const unnamed = tables.find((number) => !manifest.tables.has(number));
  const { from, below } = manifest.firstLog;
  if (unnamed === undefined || logs.some((log) => log >= from && log < below)) return undefined;
  return `does not name the table ${tableName(unnamed)}, and the log that it expects is gone`;
}

/** RocksDB would replay the logs across a gap, and the applied index would then cover lost rows. */
async function flawOfLogs(paths: readonly string[], flushed: number): Promise<string | undefined> {
  let next = flushed + 1;
  let gap: string | undefined;
  for (const path of paths) {
    const flaw = await readRecords(path, batchHeadBytes, (batch) => {
      if (batch.length < batchHeadBytes) return;
      const first = Number(batch.readBigUInt64LE(0));
      if (first > next) gap ??= `the writes ${next} to ${first - 1} are missing`;
      next = Math.max(next, first + batch.readUInt32LE(8));
    });
    if (gap ?? flaw) return `${path}: ${gap ?? flaw}`;
  }
  return undefined;
}
