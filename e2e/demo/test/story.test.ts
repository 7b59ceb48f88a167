import assert from "node:assert/strict";
import { test } from "node:test";
import { compare } from "../story.ts";

test("the demo fails if the restored cluster has other data or the old ID", () => {
  const before = { clusterId: "a1", kvs: [{ key: "aw==", value: "dg==", mod_revision: 2 }] };
  const older = [{ key: "aw==", value: "dg==", mod_revision: 1 }];
  assert.throws(() => compare(before, { clusterId: "b2", kvs: older }), /keys differ/);
  assert.throws(() => compare(before, before), /\bID a1/);
});
