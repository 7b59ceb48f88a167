// The reserve on a disk that has less room than statfs says, as under a user's quota.

import assert from "node:assert/strict";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { LoopDisk, obstacle } from "../../../rigs/machine/loop-disk.ts";
import { ReserveFile } from "../../../src/assembly/disk/space-reserve.ts";
import type { Logger } from "../../../src/ports/index.ts";

const mib = 2 ** 20;

for (const diskMib of [100, 170]) {
  test(`no reserve is kept if only ${diskMib} MiB can be written`, {
    skip: obstacle(),
  }, async (t) => {
    await using stack = new AsyncDisposableStack();
    const folder = fs.mkdtempSync(join(tmpdir(), "quoin-reserve-"));
    stack.defer(() => fs.rmSync(folder, { recursive: true, force: true }));
    const disk = new LoopDisk(folder, diskMib * mib);
    const dir = await disk.up();
    stack.defer(() => disk.down());
    const before = fs.statfsSync(dir);
    t.mock.method(fs.promises, "statfs", async () => ({ ...before, blocks: 1e9, bavail: 1e9 }));
    syncBuiltinESMExports();
    stack.defer(() => {
      t.mock.restoreAll();
      syncBuiltinESMExports();
    });

    const lines: string[] = [];
    const note = (line: string): void => void lines.push(line);
    const reserve = new ReserveFile({ info: note, warn: note } as unknown as Logger);
    reserve.keepIn(dir);
    // A release waits for the allocation.
    assert.equal(await reserve.release(1), false);
    assert.deepEqual(lines, ["cannot reserve disk space"]);
    assert.ok(fs.statfsSync(dir).bfree > 0.99 * before.bfree);
  });
}
