import assert from "node:assert/strict";
import { test } from "node:test";
import { CompareTarget, type KvStore, type TxnRequest } from "../../../../src/core/mvcc/index.ts";
import { quotapb } from "../../../../src/proto/index.ts";
import { loadRules, rowAfter, rowAfterWrite } from "../../../../src/server/apply/stored-quotas.ts";
import { SimRandom } from "../../../sim/random.ts";
import { bytes, compactAll, compare, del, newFixture, op, put, restored, txn } from "../fixture.ts";
import {
  describeTenants,
  drawOps,
  drawRule,
  type Lengths,
  lengthsAfter,
  QuotaModel,
} from "./model.ts";

function finish<T>(turns: Generator<unknown, T, void>): T {
  for (;;) {
    const { done, value } = turns.next();
    if (done) return value;
  }
}

function setRule(store: KvStore, rule: Partial<quotapb.Rule>): Uint8Array {
  const row = finish(rowAfter(store, quotapb.newRule(rule), 1)) as Uint8Array;
  loadRules(store, row);
  return row;
}

/** As kube-apiserver updates a key. Returns whether it fitted. */
function grow(store: KvStore, key: string, by: number): boolean {
  const value = Buffer.alloc(Math.max(0, store.liveBytes(bytes(key)) - key.length) + by);
  const always = compare(key, { target: CompareTarget.Mod, result: 3, modRevision: -1 });
  return store.txn(txn([always], [op({ requestPut: put(key, "", { value }) })])).kind === "txn";
}

test("decisions and usage agree with the model, through compactions and restarts", () => {
  let refusals = 0;
  for (let seed = 0; seed < 40; seed++) {
    const random = new SimRandom(`quotas/${seed}`);
    const model = new QuotaModel();
    let fixture = newFixture();
    let row: Uint8Array = new Uint8Array();
    let keys: Lengths = new Map();
    for (let step = 0; step < 300; step++) {
      const { store } = fixture;
      if (random.chance(4)) {
        const rule = drawRule(random);
        model.set(rule);
        row = setRule(store, rule);
      }
      const ops = drawOps(random);
      const request: TxnRequest = txn(
        [],
        random.chance(20) ? [op({ requestTxn: txn([], ops) })] : ops,
      );
      const outcome = random.chance(50)
        ? store.txn(request)
        : finish(store.writeInTurns({ txn: request }, 1));
      const isRefused = model.refuses(keys, ops, false);
      assert.equal(outcome.kind, isRefused ? "error" : "txn", `seed ${seed}, step ${step}`);
      if (isRefused) refusals++;
      else keys = lengthsAfter(keys, ops);
      if (random.chance(5)) store.compact(store.revision);
      if (random.chance(5)) compactAll(fixture);
      if (random.chance(2)) {
        fixture = restored(fixture);
        loadRules(fixture.store, row);
      }
      assert.equal(
        describeTenants(fixture.store),
        model.describe(keys),
        `seed ${seed}, step ${step}`,
      );
    }
  }
  assert.ok(refusals > 1000 && refusals < 10_000, `${refusals} refusals`);
});

test("only a small guarded update of an existing key may use the reserve", () => {
  const { store } = newFixture();
  setRule(store, { prefix: bytes("/a/"), bytes: 10 });
  assert.equal(store.put(put("/a/pod", "1234")).kind, "put");
  assert.deepEqual(store.put(put("/a/pod", "12345")), { kind: "error", code: "ErrNoSpace" });
  assert.deepEqual(
    [grow(store, "/a/new", 1), grow(store, "/a/pod", 4097), grow(store, "/a/pod", 4096)],
    [false, false, true],
  );
  assert.equal(store.put(put("/a/pod", "", { ignoreValue: true })).kind, "put");
  assert.equal(store.put(put("/a/pod", "x".repeat(100))).kind, "put", "it shrinks");
  store.deleteRange(del("/a/pod"));
  assert.equal(store.put(put("/a/new")).kind, "put");
});

test("a flood of updates ends within the reserve, and leaves room for smaller ones", () => {
  const { store } = newFixture();
  const keys = Array.from({ length: 500 }, (_, i) => `/a/${i}`);
  for (const key of keys) store.put(put(key, "x".repeat(10_000)));
  const rule = { prefix: bytes("/"), eachChild: true, bytes: 1000 };
  setRule(store, rule);
  assert.equal(
    keys.filter((key) => grow(store, key, 4096)).length,
    256 - 63,
    "it begins at the usage",
  );
  assert.ok(keys.every((key) => grow(store, key, 100)));
  setRule(store, { prefix: bytes("/b/"), bytes: 1000 });
  assert.ok(!grow(store, "/a/0", 4096), "another rule does not renew it");
  setRule(store, rule);
  assert.ok(!grow(store, "/a/0", 4096), "nor does the same rule again");
  setRule(store, { ...rule, bytes: 1001 });
  assert.ok(grow(store, "/a/0", 4096));

  store.deleteRange(del("/a/", "/a0"));
  const few = keys.slice(0, 100);
  for (const key of few) store.put(put(key));
  assert.ok(grow(store, "/a/0", 4096));
  loadRules(store, rowAfterWrite(store) as Uint8Array);
  const grown = [...few, ...few, ...few].filter((key) => grow(store, key, 4096)).length;
  assert.equal(grown, 256 - 64, "once the tenant was under its limit, it begins there");
});

test("a child with a very long name has a quota too", () => {
  const { store } = newFixture();
  setRule(store, { prefix: bytes("/"), eachChild: true, keys: 1 });
  const long = `/${"\xff".repeat(600)}`;
  const kinds = [`${long}/a`, `${long}b`, "/no-child", "/no-child2"].map(
    (key) => store.put(put(key)).kind,
  );
  assert.deepEqual(kinds, ["put", "error", "put", "put"]);
  assert.equal(describeTenants(store), `${long.slice(0, 512)} 1/1 603/0`);
});
