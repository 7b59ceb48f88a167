// Runs the script of the single-file quoin in plain Node. e2e/release/release.e2e.ts runs the real file.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { cpSync, mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { root } from "../../../rigs/checkout.ts";
import { quoinVersion } from "../../../src/lib/version.ts";
import { bundle } from "../single-file/bundle.ts";

const folder = mkdtempDisposableSync(join(tmpdir(), "quoin-script-"));
const script = join(folder.path, "quoin.cjs");
const quoin = (...args: string[]) =>
  execFileSync(process.execPath, [script, ...args], { encoding: "utf8", stdio: "pipe" });

before(async () => {
  // A release is built from a copy of the sources, which has no node_modules.
  using copy = mkdtempDisposableSync(join(tmpdir(), "quoin-sources-"));
  cpSync(join(root, "src"), join(copy.path, "src"), { recursive: true });
  cpSync(join(root, "package.json"), join(copy.path, "package.json"));
  await bundle(join(copy.path, "src/bin/quoin.ts"), process.arch, script);
});
after(() => folder.remove());

test("quoin runs as one script, without node_modules", () => {
  assert.equal(quoin("--version"), `quoin ${quoinVersion}\n`);
});

test("quoin takes Node's flags only before its own path", () => {
  const flag = "--import=data:text/javascript,console.log('first')";
  assert.equal(quoin(flag, process.execPath, "version"), `first\nquoin ${quoinVersion}\n`);
  assert.throws(() => quoin(flag, "version"), { status: 2, stdout: "" });
});
