// A short trial of the benchmark of bad days, on each store. Its figures depend on the machine, and are not judged.
// The trial itself checks that each kind of client works, and that no put escapes the slow syncs.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { obstacle } from "../../../rigs/machine/loop-disk.ts";
import { obstacle as lacksCompiler } from "../../../rigs/machine/slow-disk.ts";
import { etcd, programNamed, toolFolder } from "../../../rigs/members/member.ts";
import { rows } from "../../bad-days/rows.ts";
import type { Trial } from "../../bad-days/stage.ts";
import { runTrial } from "../../bad-days/trial-process.ts";
import { temporaryFolder } from "../../processes.ts";

const skip = obstacle() || lacksCompiler() || (etcd() === undefined && "needs Go");
const row = rows.find(({ name }) => name.startsWith("syncs of 0.3 s"))!;

for (const store of ["quoin", "etcd"]) {
  test(`slow syncs reach ${store}, and each kind of client gets its counts`, { skip }, async () => {
    await using stack = new AsyncDisposableStack();
    const traffic = { ...row.traffic, members: 1, putsPerSecond: 1, getsPerSecond: 1 } as const;
    const trial: Trial = {
      row: { ...row, seconds: 4, traffic },
      program: programNamed(store)!,
      tool: join(toolFolder("bench")!, "bench"),
      folder: temporaryFolder(stack),
    };
    const outcome = await runTrial(trial);
    assert.deepEqual(Object.keys(outcome.counts), traffic.kinds);
    assert.match(outcome.evidence, /delayed syncs: [1-9]/);
  });
}
