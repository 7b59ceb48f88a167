// `cli.ts --seconds N` damages data directories with fresh seeds. `cli.ts --seed N --cases M` runs those from N on.

import { randomInt } from "node:crypto";
import { mkdtempDisposableSync, writeSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { kindOf } from "./cases.ts";
import { Sweep } from "./sweep.ts";

const { values } = parseArgs({
  options: {
    seed: { type: "string", default: `${100 * randomInt(2 ** 23)}` },
    cases: { type: "string" },
    seconds: { type: "string", default: "Infinity" },
  },
});
const first = Number(values.seed);
const count = Number(
  values.cases ?? (values.seconds === "Infinity" ? 1 : Number.POSITIVE_INFINITY),
);
/** A case takes a hundredth of this. Processor time is counted, so that a busy machine does not matter. */
const spinningUs = 20_000_000;
/** Ends the wait for a member that idles, and never serves. */
const idleSeconds = 300;

using folder = mkdtempDisposableSync(join(tmpdir(), "quoin-damage-"));
const sweep = new Sweep(folder.path);
const counts: Record<string, Record<string, number>> = {};
let running = { name: "", usage: process.cpuUsage(), seconds: 0 };
setInterval(() => {
  const { user, system } = process.cpuUsage(running.usage);
  if (user + system < spinningUs && ++running.seconds < idleSeconds) return;
  writeSync(1, `FAILED ${running.name}: the start hangs\n`);
  folder.remove();
  // An exit would wait for the thread that spins.
  process.kill(process.pid, "SIGKILL");
}, 1000).unref();

for (let seed = first; seed < first + count && process.uptime() < Number(values.seconds); seed++) {
  running = { name: `seed ${seed}`, usage: process.cpuUsage(), seconds: 0 };
  const { story, drawn } = await sweep.draw(seed);
  const { ending, harm, path } = drawn;
  running.name = `seed ${seed} (${ending}, ${harm} ${path})`;
  const outcome = await sweep.judge(story, drawn).catch((error: Error) => {
    console.log(`FAILED ${running.name}: ${error.message}`);
    process.exitCode = 1;
    return "FAILED";
  });
  for (const row of [
    "all",
    `after a ${ending}`,
    `harm: ${harm}`,
    ...(path ? [kindOf(path)] : []),
  ]) {
    counts[row] ??= {};
    counts[row][outcome] = (counts[row][outcome] ?? 0) + 1;
  }
}
console.log(`seeds from ${first} on:`);
console.table(Object.fromEntries(Object.entries(counts).sort(([a], [b]) => a.localeCompare(b))));
