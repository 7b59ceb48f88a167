// Runs .ci/run with a stand-in for npm.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { test } from "node:test";
import { root } from "../../../rigs/checkout.ts";

interface Outcome {
  readonly code: number;
  readonly lines: string[];
}

/** `quick` and `rest` are the shell commands that stand in for the two runs. */
async function runCi(quick: string, rest: string, seconds = 0): Promise<Outcome> {
  using folder = mkdtempDisposableSync(join(tmpdir(), "quoin-ci-"));
  const npm = `#!/bin/sh
    case "$CI $*" in
      "true test") ${quick} ;;
      "true test -- --rest") ${rest} ;;
      *) exit 2 ;;
    esac`;
  writeFileSync(join(folder.path, "npm"), npm, { mode: 0o755 });
  // Bash counts on from the SECONDS of its environment.
  const env = { PATH: folder.path + delimiter + process.env["PATH"], SECONDS: `${seconds}` };
  const child = spawn("bash", [join(root, ".ci/run")], { env });
  let output = "";
  child.stdout.setEncoding("utf8").on("data", (text: string) => {
    output += text;
    if (text.includes("stop me")) child.kill("SIGTERM");
  });
  const [code] = await once(child, "close");
  return { code, lines: output.trimEnd().split("\n") };
}

const passes = "echo progress; echo '3 passed, 0 failed, 0 skipped'";
const fails = "echo 'failed:  a test'; echo '10 passed, 1 failed, 2 skipped'; exit 1";

test("one closing line totals both runs", async () => {
  assert.deepEqual(await runCi(passes, passes), {
    code: 0,
    lines: ["progress", "progress", "6 passed, 0 failed, 0 skipped"],
  });
});

test("a failure of either run fails the whole, and is named at the end", async () => {
  const lines = ["progress", "failed:  a test", "13 passed, 1 failed, 2 skipped"];
  assert.deepEqual(await runCi(fails, passes), { code: 1, lines });
  assert.deepEqual(await runCi(passes, fails), { code: 1, lines });
});

test("a run that ends without a report counts as a failure", async () => {
  assert.deepEqual(await runCi("exit 7", passes), {
    code: 1,
    lines: ["progress", "failed:  npm test: exit code 7", "3 passed, 1 failed, 0 skipped"],
  });
});

test("a signal stops the first run, which still reports, and the second does not start", async () => {
  const waits = `trap "${fails}" TERM; echo stop me; while sleep 0.1; do :; done`;
  assert.deepEqual(await runCi(waits, passes), {
    code: 1,
    lines: ["stop me", "failed:  a test", "10 passed, 1 failed, 2 skipped"],
  });
});

test("a run is stopped when the budget is used up, and the second does not start", async () => {
  assert.deepEqual(await runCi("exec sleep 600", passes, 85 * 60), {
    code: 1,
    lines: ["failed:  npm test: the 85 minutes are over", "0 passed, 1 failed, 0 skipped"],
  });
});

test("a line that arrives in parts stays whole", async () => {
  const { lines } = await runCi(
    "printf '3 passed, '; sleep 1.5; printf '0 failed, 0 skipped'",
    passes,
  );
  assert.deepEqual(lines, ["progress", "6 passed, 0 failed, 0 skipped"]);
});
