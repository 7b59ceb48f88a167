// Tests clusters whose image is from before the previous release.

import assert from "node:assert/strict";
import { test } from "node:test";
import { isTooOld, previousRelease, quoinVersion } from "../../../src/lib/version.ts";
import { failureOf } from "../../../src/operator/types/index.ts";
import { failure, oldRefusal } from "../backup/records.ts";
import { harm, votersOf } from "../recovery/losses.ts";
import { playRestore } from "../recovery/restores.ts";
import { told } from "../retire/rig.ts";
import { digestOf, run } from "../story.ts";
import { World } from "../world.ts";

const base = { replicas: 3, storage: { size: "1Gi" } };

const images = (world: World): unknown[] =>
  [...world.pods.values()].map((pod) => pod.template?.containers[0]?.image).sort();
const all = (tag: string): string[] => Array(3).fill(`quoin:${tag}`);
const problems = ({ cluster }: World): string =>
  (cluster.status?.problems ?? []).map((it) => `${it.severity} ${it.reason}`).join();

function settled(world = new World("a", base)): World {
  run(world, [], 400);
  return world;
}

const oldCluster = (): World => settled(new World("a", base).startedWith("0.12.0"));

test("only a release before the previous one is too old", () => {
  for (const it of ["0.1.0", "0.9.0", "v0.15.3", "0.15.0-arm64"]) assert.ok(isTooOld(it), it);
  const others = [`${previousRelease}.0`, quoinVersion, "0.100.0", "3.5.21", "latest", "0.9x", ""];
  for (const it of [...others, undefined]) assert.ok(!isTooOld(it), it);
});

test("a Job's refusal is ImageTooOld if its report has an old version, or none", () => {
  const refusal = oldRefusal("Unknown option '--x'");
  const reports = [
    refusal,
    { ...refusal, version: "0.15.0" },
    { ...refusal, version: `${previousRelease}.0` },
    { ...failure("DestinationUnreachable"), version: "0.9.0" },
  ];
  assert.deepEqual(
    reports.map((report) => failureOf({ report })?.reason),
    ["ImageTooOld", "ImageTooOld", "InvalidConfig", "DestinationUnreachable"],
  );
});

test("an old cluster stays Ready with a warning, can be changed, and is upgraded", () => {
  const world = oldCluster();
  assert.match(told(world, "Ready"), /^True Serving/);
  assert.equal(problems(world), "Warning ImageTooOld");
  assert.deepEqual(run(world), []);
  world.edit({ etcdOptions: { snapshotCount: 7 } });
  assert.match(told(settled(world), "Ready"), /^True Serving/);
  world.edit({ version: "1.0.0" });
  assert.deepEqual([images(settled(world)), problems(world)], [all("1.0.0"), ""]);
});

test("an old cluster is scaled, hibernated, restored and recovered with its own image", () => {
  const world = oldCluster();
  const assertServes = (what: string): void => {
    assert.deepEqual(images(settled(world)), all("0.12.0"), what);
    assert.match(told(world, "Ready"), /^True Serving/, what);
  };
  world.edit({ replicas: 1 });
  assert.deepEqual(images(settled(world)), ["quoin:0.12.0"]);
  world.edit({ replicas: 3 });
  assertServes("scaled");

  world.edit({ hibernation: { enabled: true } });
  assert.deepEqual(images(settled(world)), []);
  world.edit({ hibernation: { enabled: false } });
  assertServes("woken");

  playRestore(world, "restores", ["1100"]);
  playRestore(world, "restore", ["monday"]);
  assertServes("restored");
  const ended = () => world.cluster.status?.transition;
  assert.partialDeepStrictEqual(ended(), { kind: "Restore", phase: "Completed" });
  playRestore(world, "restore", []);

  for (const member of votersOf(world).slice(1)) harm(world, member, "volume-gone");
  settled(world).nowMs += 600_000;
  world.edit({ quorumRecovery: { incident: settled(world).cluster.status?.incident?.id ?? "" } });
  assertServes("recovered");
  assert.partialDeepStrictEqual(ended(), { kind: "Recovery", phase: "Completed" });
});

test("a new version ends the warning of a hibernated cluster", () => {
  const world = oldCluster();
  world.edit({ hibernation: { enabled: true } });
  assert.equal(problems(settled(world)), "Warning ImageTooOld");
  world.edit({ version: "1.0.0" });
  assert.equal(problems(settled(world)), "");
  world.edit({ hibernation: { enabled: false } });
  assert.deepEqual([images(settled(world)), problems(world)], [all("1.0.0"), ""]);
});

test("no member rolls to an old version, and no new cluster starts with one", () => {
  for (const world of [settled(), oldCluster(), new World("a", base)]) {
    const before = images(world);
    world.edit({ version: "0.15.0" });
    assert.deepEqual([run(world), images(world)], [[], before]);
    assert.equal(problems(world), "Error ImageTooOld");
    world.edit({ version: `${previousRelease}.0` });
    assert.deepEqual([images(settled(world)), problems(world)], [all(`${previousRelease}.0`), ""]);
  }
});

test("a rollback under another tag stops at the first member that reports an old version", () => {
  const world = settled();
  world.versionsByTag.set("stable", "0.15.0");
  world.edit({ image: { tag: "stable" } });
  assert.deepEqual(images(settled(world)), ["quoin:1.0.0", "quoin:1.0.0", "quoin:stable"]);
  assert.equal(problems(world), "Error ImageTooOld");
  world.edit({ image: { tag: "1.0.0" } });
  assert.deepEqual([images(settled(world)), problems(world)], [all("1.0.0"), ""]);
});

test("the members' version counts, and not a tag that looks old", () => {
  const world = new World("a", base).startedWith("0.2.0");
  world.versionsByTag.set("0.2.0", quoinVersion);
  assert.equal(problems(settled(world)), "");
});

test("an upgrade from an old version is taken back if its image does not start", () => {
  const world = oldCluster();
  world.badDigests.add(digestOf(world, "{version: 1.0.0}"));
  world.edit({ version: "1.0.0" });
  assert.equal(settled(world).cluster.status?.failedTemplate?.message, "ImagePullBackOff");
  world.edit({ version: "0.12.0" });
  assert.deepEqual(images(settled(world)), all("0.12.0"));
  assert.equal(problems(world), "Warning ImageTooOld");
});

test("an upgraded member does not return to the old version", () => {
  const world = oldCluster();
  world.edit({ version: "1.0.0" });
  const hasAnswered = () => world.cluster.status?.members?.some((it) => it.version === "1.0.0");
  for (let left = 20; left > 0 && !hasAnswered(); left--) run(world, [], 1);
  assert.ok(hasAnswered());
  world.edit({ version: "0.12.0" });
  assert.deepEqual([run(world), problems(world)], [[], "Error ImageTooOld"]);
  world.edit({ version: "1.0.0" });
  assert.deepEqual([images(settled(world)), problems(world)], [all("1.0.0"), ""]);
});
