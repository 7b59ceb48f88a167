import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { root } from "../../rigs/checkout.ts";
import { commitOf, latestRelease } from "../../rigs/releases.ts";
import { previousRelease, quoinVersion } from "../../src/lib/version.ts";

test("quoin --version prints Quoin's version", () => {
  const quoin = join(root, "bin/quoin");
  assert.equal(execFileSync(quoin, ["--version"], { encoding: "utf8" }), `quoin ${quoinVersion}\n`);
});

test("the oldest supported image is the release to which the tests roll back", () => {
  assert.equal(commitOf[previousRelease], latestRelease);
});
