import assert from "node:assert/strict";
import { test } from "node:test";
import { readResult } from "../../etcd-suite/go-test.ts";
import {
  type Attempt,
  findings,
  type Package,
  putsIn,
  repeats,
  table,
  withoutPuts,
} from "../report.ts";

function result(...verdicts: string[]): Attempt {
  const output = verdicts.map((verdict) => `--- ${verdict} (1.00s)`).join("\n");
  return { ...readResult("TestA", output, 0), puts: 7 };
}

function suite(Quoin: Attempt[], etcd: Attempt[]): Package {
  return { name: "p", tests: [{ Quoin, etcd }] };
}

const passed = result("PASS: TestA");
const failed = result("FAIL: TestA");

test("a skipped or missing subtest of a passed test is a difference", () => {
  const both = suite(
    [result("PASS: TestA", "SKIP: TestA/x")],
    [result("PASS: TestA", "PASS: TestA/x", "PASS: TestA/y")],
  );
  assert.deepEqual(findings(both), [
    "p TestA/x: skipped on Quoin, passed on etcd",
    "p TestA/y: not run on Quoin, passed on etcd",
  ]);
  assert.equal(table([both]).split("\n")[2], "| `p` | 1 of 1 | 1 | 1 passed | 1 passed | 2 | 7 |");
});

test("a test that fails on both stores is a finding", () => {
  assert.deepEqual(findings(suite([failed], [failed])), ["p TestA: failed on both"]);
});

test("the table leaves out a test that ran on one store", () => {
  assert.equal(table([suite([passed], [])]).split("\n")[2], "| `p` | 0 of 1 | 0 |  |  | 0 | 0 |");
});

test("a pass at the second attempt counts, and is named", () => {
  const repeated = suite([failed, passed], [passed]);
  assert.deepEqual(findings(repeated), []);
  assert.deepEqual(repeats(repeated), ["p TestA on Quoin: failed, then passed"]);
});

test("only the intended store's puts count, and a test without any is named", () => {
  const ofEtcd = "# TYPE etcd_mvcc_put_total counter\netcd_mvcc_put_total 20\n";
  const ofQuoin = `${ofEtcd}quoin_version{version="1"} 1\n`;
  assert.equal(putsIn(ofQuoin + ofQuoin, "Quoin"), 40);
  assert.equal(putsIn(ofEtcd, "etcd"), 20);
  const misled = { ...passed, puts: putsIn(ofEtcd, "Quoin") };
  assert.deepEqual(withoutPuts(suite([misled], [passed])), ["p TestA: no put counted by Quoin"]);
});
