// How the runner counts a process of tests, and what it kills.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { after, test } from "node:test";
import { commandLinesWith } from "../../../rigs/machine/proc.ts";
import { until } from "../../../rigs/until.ts";

const folder = mkdtempDisposableSync(join(tmpdir(), "quoin-runner-"));
after(() => folder.remove());

function fileWith(source: string): string {
  const path = join(folder.path, `${randomUUID()}.mjs`);
  writeFileSync(path, source);
  return path;
}

/** A runner of its own, with one process for these test files. */
function startRunner(bodies: readonly string[], timeoutMs = 60_000) {
  const files = bodies.map((body) => fileWith(`import test from "node:test"; ${body}`));
  const main = fileWith(`
    import { watchLeftovers } from "${import.meta.resolve("../leftovers.ts")}";
    import { Tally } from "${import.meta.resolve("../tally.ts")}";
    import { runProcess } from "${import.meta.resolve("../test-process.ts")}";
    const run = { tally: new Tally(), signal: new AbortController().signal, mark: watchLeftovers() };
    const passed = await runProcess(${JSON.stringify(files)}, ${timeoutMs}, run);
    run.tally.report();
    console.log("clean:", passed);`);
  const child = spawn(process.execPath, [main], { env: { PATH: process.env["PATH"] } });
  return { child, output: text(child.stdout) };
}

const slowToLoad = 'await (await import("node:fs/promises")).readdir("/");';

for (const [what, second, wanted] of [
  ["loads late", `${slowToLoad} test("b");`, /^2 passed, 0 failed, 0 skipped\nclean: 2$/m],
  ["fails", 'test("b", () => Promise.reject());', /^1 passed, 1 failed.*\nclean: undefined$/m],
  ["skips", 'test.suite("b", { skip: true });', /^1 passed, 0 failed, 1 s.*\nclean: undefined$/m],
  ["exits early", 'test("b", () => process.exit(0));', / 1 failed.*\nclean: undefined$/m],
  [
    "leaves a rejection",
    'test("b", () => void Promise.reject());',
    / 1 failed.*\nclean: undefined$/m,
  ],
  ["cannot load", 'throw new Error("broken");', /broken.* [1-9] failed.*clean: undefined/s],
] as const) {
  test(`a shared process counts a file that ${what}`, async () => {
    assert.match(await startRunner(['test("a");', second]).output, wanted);
  });
}

test("a lone file runs the tests after an await, and fails without any test", async () => {
  const late = startRunner([`test("a"); ${slowToLoad} test("b");`]);
  assert.match(await late.output, /^clean: 2$/m);
  assert.match(await startRunner([""]).output, /^0 passed, 1 failed/m);
});

test("a test that blocks its event loop is killed", async () => {
  const { output } = startRunner(['test("spins", () => { for (;;); });'], 500);
  assert.match(await output, /killing its process.*0 passed, 1 failed/s);
});

test("an orphan of a test ends with a runner that is killed", async () => {
  const server = fileWith("setTimeout(() => {}, 300_000);");
  const { child } = startRunner([
    `import { execSync } from "node:child_process";
    execSync('setsid "${process.execPath}" "${server}" &', { stdio: "ignore" });
    test("waits", () => new Promise((resolve) => setTimeout(resolve, 300_000)));`,
  ]);
  await until("the orphan", () => commandLinesWith(`\0${server}\0`).length > 0);
  child.kill("SIGKILL");
  await until("the end of all", () => commandLinesWith(folder.path).length === 0);
});
