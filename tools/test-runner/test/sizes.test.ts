// Checks the rules that give each test file its size.

import assert from "node:assert/strict";
import { globSync } from "node:fs";
import { test } from "node:test";
import { root } from "../../../rigs/checkout.ts";
import { sizeOf, sizeRules } from "../sizes.ts";

test("every file that a rule names exists, so that a renamed file keeps its size", () => {
  const patterns = sizeRules.flatMap(([pattern]) => {
    const [, before, names, after] = /^(.*)\{(.*)\}(.*)$/.exec(pattern) ?? [];
    return names?.split(",").map((name) => `${before}${name}${after}`) ?? [pattern];
  });
  assert.deepEqual(
    patterns.filter(
      (pattern) => globSync(pattern, { cwd: root, exclude: ["**/node_modules"] }).length === 0,
    ),
    [],
  );
});

test("a new unit test runs in every size, and a new test of real processes only in the largest", () => {
  assert.equal(sizeOf("test/core/new.test.ts"), "quick");
  assert.equal(sizeOf("test/charts/new.test.ts"), "ci");
  assert.equal(sizeOf("test/process/new.test.ts"), "all");
  assert.equal(sizeOf("tools/storm/test/new.test.ts"), "quick");
  assert.equal(sizeOf("tools/storm/test/process/new.test.ts"), "all");
  assert.equal(sizeOf("e2e/new.e2e.ts"), "all");
});
