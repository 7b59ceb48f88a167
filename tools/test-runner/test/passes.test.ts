import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { Passes } from "../passes.ts";

test("a run resumes only what has passed on the same files", () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), "quoin-passes-"));
  const write = (name: string, text: string) => writeFileSync(join(folder.path, name), text);
  const resumed = () => Object.fromEntries(new Passes(folder.path, true).earlier);
  execFileSync("git", ["init", "-q", folder.path]);
  write(".gitignore", ".out\n");
  write("source", "one");
  assert.throws(resumed, /no run is recorded/);

  const first = new Passes(folder.path, false);
  first.add("a", 3);
  write("source", "two");
  first.add("while edited", 1);
  assert.throws(resumed, /files have changed/);
  write("source", "one");
  new Passes(folder.path, true).add("b", 2);
  assert.deepEqual(resumed(), { a: 3, b: 2 });

  assert.equal(new Passes(folder.path, false).earlier.size, 0);
  assert.deepEqual(resumed(), {});
});
