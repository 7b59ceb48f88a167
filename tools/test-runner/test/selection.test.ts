// Which tests the runner's arguments select.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { root } from "../../../rigs/checkout.ts";
import { flagsTakenByNpm, select } from "../selection.ts";

/** The selected files, and the names of the selected stages that have none. */
function testsOf(args: readonly string[], cwd = root): string[] {
  const { selected } = select(args, cwd);
  return selected.flatMap(({ stage, files }) => (files.length > 0 ? files : stage.name));
}

const mutants = "test/sim/mutants.test.ts";
const raft = "test/sim/raft.test.ts";

test("a path selects its file, whatever the file's size", () => {
  assert.deepEqual(testsOf([mutants]), [mutants]);
  assert.deepEqual(testsOf([join(root, mutants)]), [mutants]);
  assert.deepEqual(testsOf(["./mutants.test.ts"], join(root, "test/sim")), [mutants]);
});

test("a folder selects the files below it, each in its stage", () => {
  assert.deepEqual(testsOf(["test/sim/"]), testsOf(["sim"]));
  const { selected } = select(["tools/storm"], root);
  assert.deepEqual(
    selected.map(({ stage }) => stage.name),
    ["unit", "process"],
  );
  assert.throws(() => testsOf(["test/si"]), /test\/si/);
});

test("a file that is named twice runs once", () => {
  assert.deepEqual(testsOf([raft, "test/sim", "sim"]).sort(), testsOf(["sim"]));
});

test("a file of the kube stage runs alone, or through the file that imports it", () => {
  const imported = "test/kube/operator/loss.test.ts";
  assert.deepEqual(testsOf([imported]), [imported]);
  assert.ok(testsOf(["test/kube/operator"]).includes(imported));
  assert.ok(!testsOf(["test/kube"]).includes(imported));
});

test("a stage's name means the stage, also if a folder has that name", () => {
  assert.ok(testsOf(["e2e"]).every((file) => file.endsWith(".e2e.ts")));
  assert.ok(testsOf(["e2e/"]).some((file) => file.startsWith("e2e/demo/test/")));
  assert.deepEqual(testsOf(["suite", "static"]), ["static", "suite"]);
  assert.equal(select(["e2e"], root).hasPaths, false);
  assert.equal(select(["e2e/"], root).hasPaths, true);
});

test("a flag limits a stage or a folder to its size", () => {
  for (const name of ["sim", "test/sim"]) {
    const files = testsOf(["--quick", name]);
    assert.ok(files.includes(raft));
    assert.ok(!files.includes(mutants));
  }
});

test("an argument that selects no test is refused", () => {
  for (const wrong of ["", "--fast", "units", "test/gone.test.ts", "src", "test/run.sh"]) {
    assert.throws(() => testsOf([raft, wrong]), { message: new RegExp(`^"${wrong}"`) });
  }
  assert.throws(() => testsOf(["--quick", mutants]), /mutants.* in --quick/);
  assert.throws(() => testsOf(["--ci", "suite"]), /suite.* in --ci/);
  assert.throws(() => testsOf(["test/gone.test.ts"]), /no file or folder/);
  assert.throws(() => testsOf(["src"]), /has no test; name a/);
});

test("a flag counts even if npm took it", () => {
  assert.deepEqual(flagsTakenByNpm({ npm_config_rest: "true" }), ["--rest"]);
});

test("`npm test` and `--rest` together run each of CI's tests once", () => {
  assert.deepEqual([...testsOf([]), ...testsOf(["--rest"])].sort(), testsOf(["--ci"]).sort());
});
