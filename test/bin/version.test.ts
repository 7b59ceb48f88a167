import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { root } from "../../rigs/checkout.ts";
import { quoinVersion } from "../../src/lib/version.ts";

test("quoin --version prints Quoin's version", () => {
  const quoin = join(root, "bin/quoin");
  assert.equal(execFileSync(quoin, ["--version"], { encoding: "utf8" }), `quoin ${quoinVersion}\n`);
});
