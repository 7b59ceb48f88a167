// Porcupine judges the storm's histories. This test is in the stage `process` because it needs Go.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { toolFolder } from "../../../../rigs/members/member.ts";
import { checkOperations } from "../../check-operations.ts";
import { checkOrder } from "../../check-order.ts";
import type { Operation } from "../../history.ts";
import { timelineOf } from "../../timeline.ts";
import { a1, a2, answered, finding, getAll, goodHistory } from "../histories.ts";

const porcupine = toolFolder("porcupine");
const skip = porcupine === undefined ? "porcupine needs Go to build" : false;

test("porcupine accepts a correct order, and refuses a stale read and an early expiry", {
  skip,
}, async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "quoin-order-"));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const check = (read: Operation): Promise<boolean> => {
    const history = goodHistory();
    history.operations.push(read);
    return checkOrder(checkOperations(history, timelineOf(history.recorded)), porcupine!, folder);
  };
  const refusal = finding(/linearizable.*porcupine: Illegal/);
  assert.equal(await check(answered(20.5, { steps: [getAll] }, 2, [[a1]])), true);
  await assert.rejects(check(answered(25, { steps: [getAll] }, 2, [[a1]])), refusal);
  await assert.rejects(check(answered(2000, { steps: [getAll] }, 6, [[a2]])), refusal);
});
