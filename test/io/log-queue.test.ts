// Lines that go through the thread pool, in a process whose log is a pipe that nobody reads.

import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { open } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";

const io = new URL("../../src/io/index.ts", import.meta.url).href;

/** Starts a program that has `write` for its log. */
async function logging(t: TestContext, program: string) {
  const dir = mkdtempSync(join(tmpdir(), "quoin-log-"));
  t.after(() => rmSync(dir, { recursive: true, force: true }));
  const pipe = join(dir, "pipe");
  execFileSync("mkfifo", [pipe]);
  const source = `import { logInBackground, openLogOutputs } from "${io}";
    const write = openLogOutputs([process.argv[1]], undefined);
    logInBackground();
    ${program}`;
  const child = spawn(process.execPath, ["--input-type=module", "-e", source, pipe]);
  t.after(() => child.kill("SIGKILL"));
  const reader = await open(pipe, "r");
  t.after(() => reader.close());
  const lines = async (): Promise<string[]> =>
    (await reader.readFile("utf8")).trimEnd().split("\n");
  return { child, lines };
}

test("a full pipe does not stop the program, and the lines beyond the limit are counted", async (t) => {
  const program = `for (let i = 0; i < 10_000; i++) write(String(i).padEnd(999) + "\\n");
    console.log("goes on");`;
  const { child, lines } = await logging(t, program);
  await once(child.stdout, "data");
  const kept = await lines();
  const last = JSON.parse(kept.pop() as string);
  assert.ok(kept.length > 4000 && kept.length < 5000, `${kept.length} lines`);
  assert.deepEqual(kept.map(Number), [...kept.keys()]);
  assert.equal(last.lines, 10_000 - kept.length);
});

test("the lines that wait are written when the program exits", async (t) => {
  const program = `for (const line of ["a", "b", "c"]) write(line + "\\n"); process.exit(1);`;
  const { lines } = await logging(t, program);
  assert.deepEqual((await lines()).sort(), ["a", "b", "c"]);
});
