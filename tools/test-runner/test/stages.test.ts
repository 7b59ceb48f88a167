import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { root } from "../../../rigs/checkout.ts";
import { select } from "../selection.ts";
import { stages } from "../stages.ts";

const matchesIn = (file: string, pattern: RegExp): string[] =>
  readFileSync(join(root, file), "utf8").match(pattern) ?? [];

test("docs/testing.md lists the test stages in order", () => {
  const names = stages.map(({ name }) => name);
  assert.deepEqual(matchesIn("docs/testing.md", /(?<=^\| `)\w+(?=` \|)/gm), names);
});

test("every test file is started by one stage, or imported by a file that is", () => {
  const started = stages.flatMap(({ files }) => files);
  assert.deepEqual(started, [...new Set(started)]);
  const imported = started.flatMap((file) =>
    matchesIn(file, /(?<=^import ").+\.test\.ts/gm).map((path) => join(dirname(file), path)),
  );
  const reached = new Set([...started, ...imported]);
  const all = globSync("{test,tools,bench,e2e,rigs}/**/*.{test,e2e}.ts", {
    cwd: root,
    exclude: ["**/node_modules"],
  });
  assert.deepEqual(
    all.filter((file) => !reached.has(file)),
    [],
  );
});

test("GitHub's workflows have a job for each stage of their size", () => {
  for (const [workflow, flag] of [
    ["ci.yml", "--rest"],
    ["test-all.yml", "--all"],
  ] as const) {
    const [matrix] = matchesIn(`.github/workflows/${workflow}`, /(?<=stage: \[).+(?=\])/);
    const names = select([flag], root).selected.map(({ stage }) => stage.name);
    assert.deepEqual(matrix?.split(", "), names, workflow);
  }
});
