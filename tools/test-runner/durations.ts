// Records in .out/durations.tsv how long each test file took. sizes.ts is chosen by these times.

import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { root } from "../../rigs/checkout.ts";

const path = join(root, ".out", "durations.tsv");

/** Seconds by file. A file that does not run keeps the time of its last run. */
const seconds = new Map<string, number>();
for (const line of existsSync(path) ? readFileSync(path, "utf8").split("\n") : []) {
  const [time, file] = line.split("\t");
  if (file !== undefined) seconds.set(file, Number(time));
}

export function recordDuration(file: string, ms: number): void {
  seconds.set(relative(root, file), ms / 1000);
}

/** Writes one line for each file, the longest first. */
export function saveDurations(): void {
  const lines = [...seconds]
    .sort(([, a], [, b]) => b - a)
    .map(([file, time]) => `${time.toFixed(1)}\t${file}\n`);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, lines.join(""));
}
