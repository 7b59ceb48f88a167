// Records in .out/durations.tsv how long each test file took. sizes.ts is chosen by these times.
// A new clone goes by long-files.tsv, which is the head of such a record.

import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { root } from "../../rigs/checkout.ts";

const path = join(root, ".out", "durations.tsv");

function read(record: string): [file: string, seconds: number][] {
  const lines = existsSync(record) ? readFileSync(record, "utf8").split("\n").slice(0, -1) : [];
  return lines.map((line) => line.split("\t")).map(([time, file]) => [file!, Number(time)]);
}

export const longFiles = new Map(read(join(import.meta.dirname, "long-files.tsv")));
/** A file that does not run keeps the time of its last run. */
const seconds = new Map([...longFiles, ...read(path)]);

/** An unknown file counts as one second. */
export const secondsOf = (files: readonly string[]): number =>
  files.reduce((sum, file) => sum + (seconds.get(file) ?? 1), 0);

/** Files of one process get equal shares. The record has one line for each file, the longest first. */
export function recordDuration(files: readonly string[], ms: number): void {
  for (const file of files) seconds.set(file, ms / 1000 / files.length);
  const lines = [...seconds]
    .sort(([, a], [, b]) => b - a)
    .map(([file, time]) => `${time.toFixed(1)}\t${file}\n`);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, lines.join(""));
}
