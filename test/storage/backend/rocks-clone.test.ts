import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { cloneRocksEngine } from "../../../src/storage/backend/index.ts";

test("a clone links the tables, and copies the other files with their bytes and modes", async () => {
  using folder = fs.mkdtempDisposableSync(join(tmpdir(), "quoin-clone-"));
  const from = join(folder.path, "from");
  const to = join(folder.path, "to");
  const files = {
    "1.sst": randomBytes(9),
    "2.log": randomBytes(0),
    MANIFEST: randomBytes(16.5 * 2 ** 20),
  };
  fs.mkdirSync(from);
  for (const [name, bytes] of Object.entries(files))
    fs.writeFileSync(join(from, name), bytes, { mode: 0o600 });
  await cloneRocksEngine(from, to);
  for (const [name, bytes] of Object.entries(files)) {
    const { nlink, mode } = fs.statSync(join(to, name));
    assert.deepEqual([nlink, mode & 0o777], [name === "1.sst" ? 2 : 1, 0o600], name);
    assert.ok(bytes.equals(fs.readFileSync(join(to, name))), name);
  }
});
