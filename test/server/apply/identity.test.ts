// Members of old and new releases lag, join, restart and are forced, and their claims arrive in any order.

import assert from "node:assert/strict";
import { test } from "node:test";
import { fc } from "../../../rigs/fast-check.ts";
import { quoinpb } from "../../../src/proto/index.ts";
import {
  nextIdentity,
  proposedIdentity,
  withLabelKey,
} from "../../../src/server/apply/identity.ts";
import { childOf } from "../../../src/storage/backend/index.ts";

type Identity = quoinpb.Identity | undefined;

/** One start of a member. */
interface Run {
  readonly isOld: boolean;
  index: number;
  record: Identity;
  isReady: boolean;
}

class Model {
  readonly runs: Run[];
  readonly #log: { readonly by?: Run; readonly claim: Identity }[] = [];
  readonly #inFlight: { readonly by: Run; readonly claim: Identity }[] = [];
  /** The ID that ready members have shown at each index. */
  readonly shown = new Map<number, string>();
  /** The same for the label key. */
  readonly shownKeys = new Map<number, string>();
  /** An old member takes part in the agreement on the ID, but drops the label key. */
  readonly #oldKnowsId: boolean;
  /** IDs are numbered. From this entry on, all lower ones are retired. */
  #forced = { index: 0, id: 0 };
  #ids = 0;

  constructor(areOld: readonly boolean[], oldKnowsId: boolean) {
    this.#oldKnowsId = oldKnowsId;
    this.runs = areOld.map((isOld) => ({ isOld, index: 0, record: undefined, isReady: false }));
  }

  publish(by: Run): void {
    const claim = proposedIdentity(by.record, String(++this.#ids), {
      ...by,
      hasServed: by.index > 0,
    });
    const ofOld = this.#oldKnowsId ? { ...claim, labelKey: "" } : undefined;
    const ofNew = withLabelKey(claim, `key ${this.#ids}`);
    if (!by.isReady) this.#inFlight.push({ by, claim: by.isOld ? ofOld : ofNew });
  }

  commit(choice: number): void {
    this.#log.push(...this.#inFlight.splice(choice % this.#inFlight.length, 1));
  }

  apply(run: Run, most = Number.POSITIVE_INFINITY): void {
    for (const { by, claim } of this.#log.slice(run.index, run.index + most)) {
      const before = { index: run.index, revision: 1, hasServed: run.index++ > 0 };
      if (claim && !run.isOld) run.record = nextIdentity(run.record, claim, before);
      if (claim && run.isOld && this.#oldKnowsId) {
        const record = nextIdentity(run.record, claim, before);
        run.record = record && { ...record, labelKey: "" };
      }
      const { id, labelKey } = run.record ?? {};
      if (run.isOld || !id || !labelKey) continue;
      run.isReady ||= by === run;
      if (!run.isReady) continue;
      assert.equal(id, this.shown.get(run.index) ?? id, `members disagree at ${run.index}`);
      assert.ok(run.index < this.#forced.index || Number(id) >= this.#forced.id, "an ID is back");
      this.shown.set(run.index, id);
      assert.equal(labelKey, this.shownKeys.get(run.index) ?? labelKey, "the label keys differ");
      this.shownKeys.set(run.index, labelKey);
    }
  }

  /** The other members join again with no data. */
  force(): void {
    const index = this.#log.length;
    this.#forced = { index: index + 1, id: ++this.#ids };
    this.#log.push({
      claim: quoinpb.newIdentity({ id: String(this.#ids), index, isForced: true }),
    });
    this.#inFlight.length = 0;
    this.runs.forEach((run, i) => {
      this.runs[i] = { ...run, isReady: false, ...(i > 0 && { index: 0, record: undefined }) };
    });
  }
}

function check(
  rare: readonly string[],
  old: "none" | "withoutId" | "withoutKey",
  atEnd?: (model: Model) => void,
): Promise<void> {
  const usual = ["publish", "commit", "apply"];
  const kinds = fc.constantFrom(...usual, ...usual, ...usual, "restart", "join", ...rare);
  const isOld = old === "none" ? fc.constant(false) : fc.boolean();
  const steps = fc.array(fc.tuple(kinds, fc.nat(2), fc.nat(5), isOld), { minLength: 100 });
  const property = fc.property(fc.tuple(isOld, isOld, isOld), steps, (areOld, steps) => {
    const model = new Model(areOld, old === "withoutKey");
    for (const [kind, i, n, isOld] of steps) {
      const run = model.runs[i]!;
      if (kind === "publish") model.publish(run);
      if (kind === "commit") model.commit(n);
      if (kind === "apply") model.apply(run, n);
      if (kind === "restart") model.runs[i] = { ...run, isOld, isReady: false };
      if (kind === "join") model.runs[i] = { isOld, index: 0, record: undefined, isReady: false };
      if (kind === "force") model.force();
    }
    for (const run of model.runs.filter((it) => !it.isOld)) {
      for (let attempt = 0; attempt < 2; attempt++) {
        model.publish(run);
        model.commit(-1);
        model.apply(run);
      }
      assert.ok(run.isReady, "two publications are enough");
    }
    atEnd?.(model);
  });
  return fc.assert(property, { numRuns: 300 });
}

test("new members never change the ID or the label key", () =>
  check([], "none", ({ shown, shownKeys, runs }) => {
    assert.equal(new Set(shownKeys.values()).size, 1);
    assert.equal(new Set(shown.values()).size, 1);
    assert.ok(runs.every(({ record }) => !record?.isLate));
  }));

test("ready members agree through upgrades and downgrades", () => check([], "withoutId"));

test("ready members agree beside a release that drops the label key", () =>
  check([], "withoutKey"));

test("no member brings back the ID from before a forced start", () => check(["force"], "none"));

test("a late ID keeps the parents, of which there are at most 16", () => {
  let own = quoinpb.newIdentity({ id: "0" });
  for (let i = 1; i <= 20; i++) own = { ...childOf(own, 7), id: String(i) };
  assert.deepEqual([own.parents[0], own.parents.length], ["19", 16]);
  const place = { index: 9, revision: 8, hasServed: true };
  const next = nextIdentity(own, proposedIdentity(undefined, "late", place), place);
  assert.deepEqual(next, { ...own, id: "late", isLate: true, index: 9 });
});

test("an ID that an older release's recovery has kept becomes a parent", () => {
  const own = quoinpb.newIdentity({ id: "old", index: 50 });
  const place = { index: 9, revision: 8, hasServed: false };
  const next = nextIdentity(own, proposedIdentity(own, "new", place), place);
  assert.deepEqual(next, { ...childOf(own, 8), id: "new", index: 9 });
});
