// Tests the role and the backups that `kubectl get` shows.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  type Condition,
  conditionOf,
  consentFor,
  type EtcdBackupSchedule,
} from "../../../src/operator/types/index.ts";
import { schedule } from "../backup/records.ts";
import { sides } from "../pair/bucket.ts";
import { manifest, Pair } from "../pair/pair.ts";
import { run } from "../story.ts";
import { World } from "../world.ts";

const saying = (status: string, reason: string, type = "BackupReady"): EtcdBackupSchedule =>
  schedule({}, { conditions: [{ type, status, reason } as Condition<"schedule">] });

test("a failing schedule shows, and leaves the cluster Ready", () => {
  const world = new World("a", { replicas: 1, storage: { size: "1Gi" } });
  const observe = world.observe.bind(world);
  const cases = {
    None: [],
    Idle: [saying("False", "ClusterNotReady")],
    ArchiverFailing: [saying("False", "Suspended"), saying("False", "ArchiverFailing")],
    CopyFailed: [saying("True", "UpToDate"), saying("False", "CopyFailed", "Copied")],
    OK: [saying("True", "UpToDate")],
  };
  for (const [shown, schedules] of Object.entries(cases)) {
    world.observe = () => ({ ...observe(), schedules });
    run(world);
    const { backups, role } = world.cluster.status ?? {};
    assert.deepEqual(
      [backups, role, conditionOf(world.cluster, "Ready")?.status],
      [shown, undefined, "True"],
    );
  }
});

test("the role is what a side is, not what its spec asks for", async () => {
  const [a, b] = sides;
  const pair = new Pair();
  const roles = async (): Promise<string> => {
    await pair.settle();
    return sides.map((side) => pair.site(side).cluster.status?.role).join();
  };
  for (const side of sides) pair.apply(side, manifest(a));
  assert.equal(await roles(), "Primary,Standby");
  pair.apply(b, manifest(b));
  assert.equal(await roles(), "Primary,Standby");
  pair.sync(b, { keepClosed: true });
  assert.equal(await roles(), "Closed,Primary");
  pair.sync(b);
  assert.equal(await roles(), "Standby,Primary");
  pair.hasConsent = true;
  pair.apply(a, manifest(a, { consent: consentFor("force", pair.site(a).cluster) }));
  assert.equal(await roles(), "Primary,Superseded");
});
