// Tests that a restore is sized by its backup.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { BackupSizes, JobReport } from "../../../src/backup/index.ts";
import { buildSeedJob, sizeRefusal } from "../../../src/operator/cluster/objects/index.ts";
import type { Observed, ObservedMember } from "../../../src/operator/cluster/observe/index.ts";
import { findPodFault } from "../../../src/operator/cluster/observe/workloads/events.ts";
import type { Facts } from "../../../src/operator/cluster/plan/facts/facts.ts";
import type { Step } from "../../../src/operator/cluster/plan/index.ts";
import { podProblem } from "../../../src/operator/cluster/plan/pod-waits.ts";
import type { KubeApi } from "../../../src/operator/runtime/index.ts";
import { type EtcdClusterSpec, type Job, render } from "../../../src/operator/types/index.ts";
import { manifest } from "../backup/records.ts";
import { requestNamed } from "../recovery/restores.ts";
import { told } from "../retire/rig.ts";
import { defaultImage, run } from "../story.ts";
import { World } from "../world.ts";

const mebibyte = 2 ** 20;
const sized = (dataMiB: number, quotaMiB = 8192) => ({
  snapshotBytes: dataMiB * mebibyte,
  liveBytes: dataMiB * mebibyte,
  quotaBytes: quotaMiB * mebibyte,
});
const small = { replicas: 1, storage: { size: "500Mi" } };
const location = { pvc: { claimName: "backups" }, key: "b.db" };

/** A new cluster with a quota of 100 MiB that restores a backup. */
class RestoringWorld extends World {
  /** Added to the reports of the seed Jobs. */
  counted: Pick<JobReport, "liveBytes"> = {};
  readonly jobRequests: (string | undefined)[] = [];

  constructor(sizes?: BackupSizes, spec: Partial<EtcdClusterSpec> = {}) {
    super("a", { ...small, bootstrap: { restore: { source: { location } } }, ...spec });
    this.bootstrapSource = {
      kind: "found",
      source: { location, uri: "b", ...(sizes && { sizes }) },
    };
    this.restoreResult = 1100;
  }

  override observe(): Observed {
    const counting = (m: ObservedMember): ObservedMember =>
      m.job?.report ? { ...m, job: { ...m.job, report: { ...m.job.report, ...this.counted } } } : m;
    const { members, next, ...rest } = super.observe();
    const beside = next && { next: { ...next, members: next.members.map(counting) } };
    return { ...rest, members: members.map(counting), ...beside };
  }

  override act(step: Step, version?: string): void {
    if (step.kind === "create" && step.object.kind === "Job") {
      const [container] = (step.object as Job).spec?.template.spec?.containers ?? [];
      this.jobRequests.push(container?.resources?.requests?.["memory"]);
    }
    super.act(step, version);
  }

  outcome(): string {
    run(this, [], 400);
    const { phase, message } = this.cluster.status?.transition ?? {};
    return phase === "Restoring" ? told(this, "Degraded") : `${phase} ${message}`;
  }
}

test("the Job requests memory for its backup, whatever the volume holds", () => {
  const job = { resources: { requests: { memory: "99Mi" } } };
  const own = { bootstrap: { restore: { source: { location }, job } } };
  for (const [sizes, spec, request] of [
    [{ snapshotBytes: 56 * 1024 }, {}, "256Mi"],
    [undefined, {}, "256Mi"],
    [sized(300), {}, "1024Mi"],
    [sized(1500), {}, "2151Mi"],
    [sized(300), own, "99Mi"],
  ] as const) {
    const world = new RestoringWorld(sizes, { storage: { size: "8Gi" }, ...spec });
    assert.match(world.outcome(), /^Completed/);
    assert.deepEqual(world.jobRequests, [request]);
  }
});

test("a known size is refused before there is a volume, and the named size is enough", () => {
  const world = new RestoringWorld(sized(110));
  assert.match(
    world.outcome(),
    /^True RestoreFailed: .*110.0 MiB.*100.0 MiB.*set spec.storage.size to 1Gi/s,
  );
  assert.deepEqual([world.volumes.size, world.jobRequests], [0, []]);
  world.edit({ storage: { size: "1Gi" } });
  assert.match(world.outcome(), /^Completed/);
  assert.equal(world.cluster.status?.defaultQuotaBytes, Math.ceil(2 ** 30 / 5));
});

test("data that only the Job can count is refused before a member starts", () => {
  for (const [change, quota, jobs] of [
    [{ storage: { size: "1Gi" } }, 214748365, 2],
    [{ etcdOptions: { quotaBackendBytes: 150e6 } }, 150e6, 1],
  ] as const) {
    const world = new RestoringWorld({ snapshotBytes: 4096 });
    world.counted = { liveBytes: 110 * mebibyte };
    assert.match(world.outcome(), /^True RestoreFailed: .*set spec.storage.size to 1Gi/s);
    assert.equal(world.sets.size, 0);
    world.edit(change);
    for (let i = 0; i < 100 && world.sets.size === 0; i++) run(world, [], 1);
    assert.match(JSON.stringify([...world.sets]), new RegExp(`quota-backend-bytes=${quota}`));
    assert.match(world.outcome(), /^Completed/);
    assert.equal(world.jobRequests.length, jobs);
  }
});

test("a full cluster comes back from its own manifest, with a warning", () => {
  const byKey = new RestoringWorld();
  byKey.restoredManifest = manifest({ origin: { sequence: 1, ...sized(120, 100) } });
  for (const world of [new RestoringWorld(sized(120, 100)), byKey]) {
    world.counted = { liveBytes: 120 * mebibyte };
    world.dbSizeBytes = 120 * mebibyte;
    assert.match(world.outcome(), /^Completed .*\n.*120.0 MiB.*quota of 100.0 MiB/);
  }
});

test("in place, data that does not fit leaves the cluster as it is", () => {
  const world = new RestoringWorld();
  world.outcome();
  const { clusterID } = world.cluster.status ?? {};
  world.counted = { liveBytes: 110 * mebibyte };
  world.request = requestNamed("r1");
  assert.match(world.outcome(), /^Failed .*set spec.storage.size to 1Gi/s);
  assert.deepEqual([world.cluster.status?.clusterID, world.volumes.size], [clusterID, 1]);
});

test("only data that surely does not fit is refused, with the fields that bound it", () => {
  const fixed = { etcdOptions: { quotaBackendBytes: 100 * mebibyte } };
  const quota = "spec.etcdOptions.quotaBackendBytes";
  for (const [spec, sizes, advice] of [
    [{}, sized(99), undefined],
    [{}, { snapshotBytes: 200 * mebibyte }, undefined],
    [{}, { ...sized(200), liveBytes: 1 }, undefined],
    [{}, { liveBytes: 102 * mebibyte }, undefined],
    [{}, sized(102), "set spec.storage.size to 1Gi"],
    [{ storage: { size: "500Mi", maxSize: "1Gi" } }, sized(110), undefined],
    [{ storage: { size: "500Mi", maxSize: "1Gi" } }, sized(300), "set spec.storage.maxSize to 3Gi"],
    [{ etcdOptions: { quotaBackendBytes: 0 } }, sized(110), undefined],
    [fixed, sized(110), `set spec.storage.size to 1Gi and ${quota} to 214748365`],
    [{ storage: { size: "50Gi" } }, sized(5120), `set ${quota} to ${7 * 2 ** 30}`],
  ] as const) {
    const { cluster } = new World("a", { ...small, ...spec });
    assert.equal(
      render(sizeRefusal(cluster, sizes)?.message ?? "").split("To go on, ")[1],
      advice,
      JSON.stringify([spec, sizes]),
    );
  }
});

test("a restore's refused pod names job.resources", async () => {
  const source = { kind: "restore", restore: requestNamed("r1").restore } as const;
  const order = { member: "a-x", token: "t", claim: "c", source };
  const jobs = [buildSeedJob(new RestoringWorld().cluster, order, defaultImage)];
  const items = [{ reason: "FailedCreate", note: "exceeded quota" }];
  const api = { list: async () => ({ items }) } as unknown as KubeApi;
  const fault = await findPodFault({ sets: [], jobs, pods: [], volumes: [] }, 0, { api });
  const { message = "" } = podProblem({ observed: { podFault: fault } } as Facts) ?? {};
  assert.match(render(message), /exceeded quota.*job\.resources/s);
});
