// How the runner finds a test that does not end, and what it kills.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { run, test } from "node:test";
import { killChildrenWith } from "../commands.ts";
import { UnderWay } from "../under-way.ts";

test("a file that imports its tests is timed by each test, and not as a whole", async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), "quoin-overdue-"));
  const entry = join(folder.path, "entry.mjs");
  writeFileSync(entry, 'import "./part.mjs";');
  writeFileSync(join(folder.path, "part.mjs"), 'import test from "node:test"; test("one");');
  // Node runs no files from within a test's process, which it knows by this variable.
  delete process.env["NODE_TEST_CONTEXT"];
  const [during, after] = [new UnderWay(), new UnderWay()];
  const overdue: string[][] = [];
  for await (const { type, data } of run({ files: [entry] })) {
    if (type === "test:dequeue") for (const it of [during, after]) it.began(data);
    if (type !== "test:complete" || data.name !== "one") continue;
    after.ended(data);
    overdue.push(during.takeOverdue(-1), after.takeOverdue(-1));
  }
  assert.deepEqual(overdue, [[entry], []]);
});

test("the servers of a killed test end with it", { timeout: 30_000 }, async () => {
  const child = spawn("sh", ["-c", "sleep 60 & echo started; wait", "the-test"]);
  await once(child.stdout, "data");
  killChildrenWith("the-test");
  // The pipes close only when `sleep` has ended too.
  assert.deepEqual(await once(child, "close"), [null, "SIGKILL"]);
});
