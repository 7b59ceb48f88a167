// `fuzz.ts SECONDS`, a part of the search: runs test files that read FUZZ_SEED, with fresh seeds.

import { spawnSync } from "node:child_process";
import { randomInt } from "node:crypto";
import { globSync, readFileSync } from "node:fs";
import { watchLeftovers } from "./leftovers.ts";

const files = globSync("test/**/*.test.ts", { exclude: ["**/node_modules"] }).filter((file) =>
  /FUZZ_SEED|rigs\/fast-check/.test(readFileSync(file, "utf8")),
);
const mark = watchLeftovers();
do {
  const [file, seed] = [files[randomInt(files.length)]!, String(randomInt(2 ** 30))];
  console.log(`FUZZ_SEED=${seed} node_modules/.bin/node --test ${file}`);
  const flags = ["--test", "--test-reporter=dot", "--test-force-exit", "--test-timeout=600000"];
  const { status } = spawnSync(process.execPath, [...flags, file], {
    env: { ...process.env, FUZZ_SEED: seed, TEST_MARK: mark, AWS_EC2_METADATA_DISABLED: "true" },
    stdio: "inherit",
  });
  if (status !== 0) process.exit(1);
} while (process.uptime() < Number(process.argv[2]));
