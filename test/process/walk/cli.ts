// `cli.ts --seconds N` walks fresh seeds, as a part of the search. `cli.ts SEED...` repeats walks.

import { randomInt } from "node:crypto";
import { mkdirSync, mkdtempDisposableSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { root } from "../../../rigs/checkout.ts";
import { packageQuoin } from "../../../rigs/members/package-quoin.ts";

const options = { seconds: { type: "string", default: "60" } } as const;
const { values, positionals } = parseArgs({ options, allowPositionals: true });

function* freshSeeds(): Generator<number> {
  let seed = randomInt(2 ** 30);
  do yield seed++;
  while (process.uptime() < Number(values.seconds));
}

// The members end with the event "exit", which a signal alone does not bring.
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => process.exit(1));
mkdirSync(join(root, ".out"), { recursive: true });
using built = mkdtempDisposableSync(join(root, ".out", "package-"));
if (process.env["TEST_PACKAGE"] === undefined) await packageQuoin(built.path);
process.env["TEST_PACKAGE"] ??= built.path;
process.env["NODE_COMPILE_CACHE"] ??= join(root, ".out", "compile-cache");
// The rigs read TEST_PACKAGE when they load.
const { walk, walkOf } = await import("./walk.ts");
for (const seed of positionals.length > 0 ? positionals.map(Number) : freshSeeds()) {
  const plan = walkOf(seed);
  console.log(`seed ${seed}, ${plan.source}, ${plan.setting} flags:`, await walk(plan));
}
