// The stage that runs etcd's own common suite against us: one row of docs/compatibility.md.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { root } from "../../rigs/checkout.ts";
import { buildTools } from "../../rigs/commands.ts";
import { skippedTests } from "../etcd-suite/expected.ts";
import { linkPrograms, type RowName } from "../etcd-suite/rows.ts";
import { runRow } from "../etcd-suite/run-row.ts";
import { listTests } from "../etcd-suite/run-test.ts";
import { goObstacle } from "./commands.ts";
import type { Run } from "./run.ts";
import { say } from "./tally.ts";
import { takeOver } from "./test-files.ts";

const row: RowName = "server";
const progressEvery = 10;

/** Runs the suite, except the tests that are also skipped for a real etcd. */
export async function runEtcdSuite(run: Run): Promise<void> {
  const { tally, signal, passes } = run;
  const obstacle = await goObstacle();
  if (obstacle !== undefined) {
    tally.skip("suite", obstacle);
    return;
  }
  const [programs, etcd] = (await buildTools(["etcd-suite", "etcd"])) as [string, string];
  const tests = (await listTests(programs)).filter(
    (test) => !Object.hasOwn(skippedTests, test) && !takeOver(test, run),
  );
  const folder = mkdtempSync(join(tmpdir(), "etcd-suite-rows-"));
  try {
    const quoin = join(process.env["TEST_PACKAGE"] ?? root, "bin");
    const bin = linkPrograms(folder, row, { quoin, etcd });
    const logs = join(root, ".out", "etcd-suite", "stage");
    let done = 0;
    await runRow(
      { programs, bin, logs },
      {
        tests,
        signal,
        onResult: ({ test, outcome, detail }) => {
          done++;
          if (outcome === "passed") {
            tally.pass();
            passes?.add(test, 1);
          } else tally.fail(`etcd's ${test}`, `${detail}\nwhole output: ${logs}/${test}.log`);
          if (done % progressEvery === 0) say(`suite: ${done} of ${tests.length} tests so far`);
        },
      },
    );
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
