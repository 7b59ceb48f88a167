// Tests the cases of dead nodes and cut reports that the seeds of job-sweep.ts do not draw.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  type LeavingPod,
  type Observed,
  observeStandaloneJob,
} from "../../../src/operator/cluster/observe/index.ts";
import { leavingPods, reduceJob } from "../../../src/operator/cluster/observe/workloads/jobs.ts";
import { syncJob } from "../../../src/operator/cluster/plan/job.ts";
import { type KubeApi, timeText } from "../../../src/operator/runtime/index.ts";
import {
  backupCause,
  conditionOf,
  controllerRef,
  type Job,
  type Pod,
  render,
} from "../../../src/operator/types/index.ts";
import { backup, job as backupJob, cluster, success } from "../backup/records.ts";
import { ManualClock } from "../runtime/manual-clock.ts";
import { planBackup } from "../status/checked-plans.ts";
import { run } from "../story.ts";
import { SharedStorage, Site } from "../switchover/site.ts";
import { World } from "../world.ts";

const clock = new ManualClock();
const nowMs = clock.wallMs();
const ago = (seconds: number): string => timeText(nowMs - seconds * 1000);
const stranded = { name: "p", node: "dead" };
const cure = /kubectl taint node dead /;

const job = (metadata = {}, ...types: string[]): Job => ({
  apiVersion: "batch/v1",
  kind: "Job",
  metadata: { name: "j", uid: "j1", ...metadata },
  status: { conditions: types.map((type) => ({ type, status: "True" })) },
});

/** It writes the claim data, reads the claim backups, and has eight containers. */
function pod(container: object, metadata = {}): Pod {
  const volumeMounts = [{ name: "data" }, { name: "backups", readOnly: true }];
  return {
    metadata: { name: "p", ownerReferences: [controllerRef(job())], ...metadata },
    spec: {
      nodeName: "dead",
      containers: [{ name: "quoin", volumeMounts }],
      initContainers: Array.from({ length: 7 }, () => ({})),
      volumes: volumeMounts.map(({ name }) => ({
        name,
        persistentVolumeClaim: { claimName: name },
      })),
    },
    status: { phase: "Running", containerStatuses: [{ name: "quoin", ...container }] },
  } as unknown as Pod;
}

const running = { state: { running: {} } };
const overdue = pod(running, { deletionTimestamp: ago(31) });

test("a Job has ended once Kubernetes has decided, although its pod still terminates", () => {
  const states = [[], ["FailureTarget"], ["SuccessCriteriaMet"], ["Suspended"]].map(
    (types) => reduceJob(job({}, ...types), [overdue], "", nowMs).state,
  );
  assert.deepEqual(states, ["running", "failed", "complete", "running"]);
});

test("a deletion stops waiting for an overdue pod, but not for one that is ending", () => {
  const deleting = job({ deletionTimestamp: ago(5), finalizers: ["foregroundDeletion"] });
  const next = (object: Job, own: Pod) => syncJob(undefined, reduceJob(object, [own], "", nowMs));
  assert.partialDeepStrictEqual(next(deleting, overdue), { step: { inBackground: true } });
  assert.equal(next(deleting, pod(running, { deletionTimestamp: ago(0) })).kind, "Deleting");
  const held = job({ deletionTimestamp: ago(5), finalizers: ["example.com/hold"] });
  assert.equal(next(held, overdue).kind, "Deleting");
});

test("the pod of a Job that is gone holds the volumes that it writes", () => {
  assert.deepEqual(leavingPods([job()], [pod(running)], nowMs), []);
  assert.deepEqual(leavingPods([], [pod({ state: { terminated: { exitCode: 0 } } })], nowMs), []);
  assert.deepEqual(leavingPods([], [pod(running)], nowMs), [
    { name: "p", claims: ["data"], stranded: undefined },
  ]);
});

class HeldWorld extends World {
  isHeld = false;
  holder: LeavingPod = { name: "p", claims: [], stranded };

  override observe(): Observed {
    const claims = [...this.volumes.values()].map((it) => it.claim);
    const leaving = this.isHeld ? [{ ...this.holder, claims }] : [];
    return { ...super.observe(), leavingPods: leaving };
  }
}

test("neither a Job nor a member starts on a volume that a stranded pod may write", () => {
  const moments: Record<string, (world: HeldWorld) => unknown> = {
    "before the Job": (world) => world.volumes.size > 0,
    "before the seed": (world) => [...world.jobs.values()].some((it) => it.done),
    "before a member starts again": (world) =>
      conditionOf(world.cluster, "Ready")?.status === "True" &&
      world.sets.delete([...world.sets.keys()][0] ?? ""),
  };
  for (const [moment, hasCome] of Object.entries(moments)) {
    const world = new HeldWorld("a", {
      replicas: moment.endsWith("again") ? 3 : 1,
      storage: { size: "1Gi" },
    });
    while (!hasCome(world)) run(world, [], 1);
    world.isHeld = true;
    assert.doesNotMatch(run(world).join("\n"), /create Job|apply StatefulSet/, moment);
    const problem = world.cluster.status?.problems?.find(
      (it) => it.reason === "JobNodeUnreachable",
    );
    assert.match(problem?.message ?? "", cure, moment);
    world.isHeld = false;
    run(world);
    assert.equal(conditionOf(world.cluster, "Ready")?.status, "True", moment);
  }
});

test("a pod that has no owner is a problem, because nothing will end it", () => {
  const [orphan] = leavingPods([], [pod(running, { ownerReferences: [] })], nowMs);
  assert.ok(orphan);
  const world = new HeldWorld("a", { replicas: 1, storage: { size: "1Gi" } });
  world.holder = orphan;
  world.isHeld = true;
  assert.doesNotMatch(run(world).join("\n"), /create Job/);
  assert.match(world.cluster.status?.problems?.[0]?.message ?? "", /kubectl -n \S+ delete pod p/);
  world.isHeld = false;
  run(world);
  assert.equal(conditionOf(world.cluster, "Ready")?.status, "True");
});

test("a handover is not withdrawn while a stranded pod could close the cluster", () => {
  const site = new Site("a", new SharedStorage());
  run(site);
  site.edit({ handover: { id: "x", standby: "ns/b" } });
  run(site);
  site.frozen = true;
  site.job &&= { ...site.job, deleting: true, isDeletionStuck: true, stranded };
  site.edit({ handover: null as never });
  assert.deepEqual(run(site), []);
  assert.equal(site.cluster.status?.handover?.phase, "Preparing");
  assert.match(site.says("Degraded"), /^True JobNodeUnreachable/);
  assert.match(site.says("Degraded"), cure);
  site.job = undefined;
  run(site);
  assert.equal(site.cluster.status?.handover?.phase, "Withdrawn");
});

test("whatever waits for a backup on a dead node gets the cure, until the backup has failed", () => {
  const statusOf = (state: "running" | "failed") =>
    planBackup({
      backup: backup(),
      cluster: cluster(),
      job: backupJob({ state, stranded }),
      defaultImage: "",
      nowMs,
    }).status;
  assert.match(render(backupCause(statusOf("running")) ?? ""), cure);
  assert.partialDeepStrictEqual(statusOf("failed"), {
    phase: "Failed",
    reason: "JobNodeUnreachable",
  });
});

const report = { ...success(), message: "ü".repeat(1500) };
const whole = JSON.stringify(report);
const cutEnd = (seconds: number) => ({
  terminated: {
    exitCode: 0,
    finishedAt: ago(seconds),
    message: Buffer.from(whole).subarray(0, 1536).toString(),
  },
});

/** `log` answers a request for the present run's log, or for the previous one's. */
function observed(own: Pod, log: (isPrevious: boolean) => string[]) {
  const api = {
    get: async () => job({}, "Complete"),
    list: async () => ({ items: [own] }),
    async *logs(_namespace: string, _pod: string, query: Record<string, string>) {
      yield* log(query["previous"] === "true");
    },
  } as unknown as KubeApi;
  return observeStandaloneJob(cluster(), { api, clock, signal: new AbortController().signal });
}

test("a cut report is read from the log of the run that wrote it", async () => {
  const lines = ['{"outcome":"Failed","message":"another","seconds":{}}', whole, "a late warning"];
  const now = await observed(pod({ state: cutEnd(1) }), (isPrevious) => (isPrevious ? [] : lines));
  assert.deepEqual([now?.state, now?.report], ["complete", report]);
  const restarted = pod({ ...running, lastState: cutEnd(1) });
  const before = await observed(restarted, (isPrevious) => (isPrevious ? lines : []));
  assert.deepEqual(before?.report, report);
});

test("a Job waits for a log that cannot be read, and then says that its report was cut", async () => {
  const fail = (): never => assert.fail("the kubelet does not answer");
  assert.equal((await observed(pod({ state: cutEnd(10) }), fail))?.state, "running");
  const late = await observed(pod({ state: cutEnd(121) }), fail);
  assert.equal(late?.state, "complete");
  assert.match(late?.exitMessage ?? "", /1536 bytes.* 8 containers/);
});
