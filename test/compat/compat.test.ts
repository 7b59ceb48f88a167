// Ours against real etcd, answer by answer. QUOIN_COMPAT_SUBJECT=etcd compares etcd with itself,
// which checks the comparison; FUZZ_SEED and QUOIN_COMPAT_OPS replay and deepen.

import assert from "node:assert/strict";
import { test } from "node:test";
import { etcd, programNamed } from "../../rigs/members/member.ts";
import { compare, explain, replay, shrink } from "./compare.ts";
import { showOperation } from "./operations.ts";
import { stories } from "./stories.ts";

const oracle = etcd();
const subject = programNamed(process.env["QUOIN_COMPAT_SUBJECT"]);
const count = Number(process.env["QUOIN_COMPAT_OPS"] ?? 1500);
const given = process.env["FUZZ_SEED"];
const seeds = given === undefined ? [1, 2, 20818] : [Number(given)];
const skip = oracle === undefined || subject === undefined ? "real etcd needs Go to build" : false;

for (const [name, operations] of Object.entries(stories)) {
  test(`compat: ${name}`, { skip }, async () => {
    const { failure } = await replay(oracle!, subject!, operations);
    const list = failure?.history.map(showOperation).join("\n  ");
    assert.equal(failure, undefined, `${failure?.message}\noperations:\n  ${list}`);
  });
}

for (const seed of seeds) {
  test(`compat: ${count} generated operations, seed ${seed}`, {
    skip,
  }, async () => {
    const { failure } = await compare(oracle!, subject!, seed, count);
    if (failure === undefined) return;
    const small = await shrink(oracle!, subject!, failure, 45_000);
    assert.fail(explain(seed, count, small));
  });
}
