// Tests what top puts on a small screen, and what it says about a timeout.

import assert from "node:assert/strict";
import { test } from "node:test";
import { deadlineExceeded } from "../../../src/client/errors.ts";
import { reasonOf } from "../../../src/commands/limits/command.ts";
import { fitted } from "../../../src/commands/top/print.ts";

test("rows are left out until the text and the cursor fit the screen", () => {
  const textOf = (rows: number): string => "0123456789\n".repeat(rows);
  assert.equal(fitted(textOf, 20, { rows: 7, columns: 10 }), textOf(6));
  assert.equal(fitted(textOf, 20, { rows: 7, columns: 9 }), textOf(3));
  assert.equal(fitted(textOf, 20, { rows: 1, columns: 10 }), textOf(1));
  assert.equal(fitted(textOf, 20, { rows: 0, columns: 0 }), textOf(20));
});

test("a timeout names what needs a quorum", () => {
  assert.match(reasonOf(deadlineExceeded("m1:2379")), /^context deadline exceeded: .*no quorum/);
});
