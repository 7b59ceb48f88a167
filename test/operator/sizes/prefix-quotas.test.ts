// Tests spec.quotas.

import assert from "node:assert/strict";
import { test } from "node:test";
import { lossOf } from "../../../src/operator/cluster/plan/facts/loss.ts";
import { harm, votersOf } from "../recovery/losses.ts";
import { requestNamed } from "../recovery/restores.ts";
import { changes, formed } from "../retire/rig.ts";
import { run } from "../story.ts";
import type { World } from "../world.ts";

const rules = (world: World): string =>
  (world.present.quotas ?? [])
    .map((it) => `${it.prefix}${it.eachChild ? "*" : ""} ${it.bytes}`)
    .sort()
    .join();

function setByHand(world: World, prefix: string, bytes: number): void {
  world.act(
    { kind: "setQuota", rule: { prefix, bytes, eachChild: false, keys: 0, reportOnly: false } },
    undefined,
  );
}

const a = { prefix: "/a/", bytes: "1Ki" };
const children = { prefix: "/t/", eachChild: true, bytes: "2k" };

test("the spec's rules are set, kept and removed, and others stay", () => {
  const world = formed({ quotas: [a, children] });
  setByHand(world, "/t/", 5);
  setByHand(world, "/a/", 6);
  assert.deepEqual(run(world), ["  setQuota /a/"]);
  assert.equal(rules(world), "/a/ 1024,/t/ 5,/t/* 2000");
  world.edit({ quotas: [] });
  assert.deepEqual(changes(run(world)), []);
  assert.equal(rules(world), "/t/ 5");
  setByHand(world, "/a/", 7);
  run(world);
  assert.equal(rules(world), "/a/ 7,/t/ 5");
});

test("a restore brings back no rule or limit that has left the spec", () => {
  const world = formed({ quotas: [a, children] });
  setByHand(world, "/h/", 5);
  const backup = world.present.quotas ?? [];
  world.edit({ quotas: [{ ...children, bytes: "3k" }] });
  run(world);
  world.restoreResult = 1100;
  world.request = requestNamed("r1");
  run(world, [], 3);
  world.incarnation(world.cluster.status?.transition?.token ?? "").quotas = backup;
  run(world, [], 600);
  assert.equal(world.cluster.status?.transition?.phase, "Completed");
  assert.equal(rules(world), "/h/ 5,/t/* 3000");
});

test("only the first rule waits for a member that is down", () => {
  for (const [quotas, wanted] of [
    [[], ""],
    [[a], "/t/* 2000"],
  ] as const) {
    const world = formed({ quotas });
    harm(world, votersOf(world)[2] ?? "", "node-off", "1");
    world.edit({ quotas: [children], etcdOptions: { snapshotCount: 7 } });
    run(world);
    assert.equal(rules(world), wanted);
  }
});

test("a member whose image is too old for its data is not lost", () => {
  const {
    cluster,
    members: [member],
  } = formed().observe();
  const { probe: _, pod, ...rest } = member!;
  const cause = (code: number): string | undefined =>
    lossOf(cluster, {
      ...rest,
      pod: { ...pod!, ready: false, exit: { code, message: "", running: false } },
    })?.cause;
  assert.equal(cause(78), "DataForeign");
  assert.equal(cause(1), undefined);
});
