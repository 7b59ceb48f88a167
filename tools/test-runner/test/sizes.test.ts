// Checks the rules that give each test file its size.

import assert from "node:assert/strict";
import { globSync } from "node:fs";
import { test } from "node:test";
import { root } from "../../../rigs/checkout.ts";
import { includes, sizeRules } from "../sizes.ts";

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
  const sizesOf = (file: string): string[] =>
    (["quick", "ci", "all"] as const).filter((size) => includes(size, file));
  assert.deepEqual(sizesOf("test/core/new.test.ts"), ["quick", "ci", "all"]);
  assert.deepEqual(sizesOf("test/charts/new.test.ts"), ["ci", "all"]);
  assert.deepEqual(sizesOf("test/process/new.test.ts"), ["all"]);
  assert.deepEqual(sizesOf("tools/storm/test/new.test.ts"), ["quick", "ci", "all"]);
  assert.deepEqual(sizesOf("tools/storm/test/process/new.test.ts"), ["all"]);
  assert.deepEqual(sizesOf("e2e/new.e2e.ts"), ["all"]);
});
