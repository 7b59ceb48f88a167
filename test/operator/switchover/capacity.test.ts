// A standby takes over only if it could serve, and a takeover that does not end is reported.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseOptions } from "../../../rigs/storage/backup-options.ts";
import { annotationTemplate } from "../../../src/operator/cluster/objects/index.ts";
import type {
  Observed,
  ObservedStandaloneJob,
} from "../../../src/operator/cluster/observe/index.ts";
import { headroomOf } from "../../../src/operator/cluster/observe/workloads/headroom.ts";
import type { Step } from "../../../src/operator/cluster/plan/index.ts";
import type {
  EtcdClusterSpec,
  Job,
  StandbySpec,
  V1PodSpec,
} from "../../../src/operator/types/index.ts";
import { reconcile, run } from "../story.ts";
import { SharedStorage, Site, standbySpec } from "./site.ts";

const mib = 2 ** 20;

class StandbySite extends Site {
  usedBytes: number | undefined;
  limits: Observed["headroom"];
  /** Whether a node accepts the room Job's pod. */
  fits = false;
  roomJob: ObservedStandaloneJob | undefined;
  readonly roomPods: (V1PodSpec | undefined)[] = [];
  /** The quota that each of the standby's Jobs was given, in MiB. */
  readonly quotasMiB: number[] = [];

  override observe(): Observed {
    if (this.roomJob && this.fits) this.roomJob = { ...this.roomJob, scheduled: true };
    const seen = super.observe();
    const { roomJob, usedBytes, limits } = this;
    if (this.cluster.status?.transition?.phase !== "Restoring") return seen;
    const standby = { ...seen.standby, roomJob, ...(usedBytes && { usedBytes }) };
    return { ...seen, standby, headroom: limits };
  }

  override act(step: Step, version?: string): void {
    const job = step.kind === "create" && step.object.kind === "Job" && (step.object as Job);
    if (job && job.metadata.name === "b-room") {
      const digest = job.metadata.annotations?.[annotationTemplate] ?? "";
      const fresh = { state: "running", controlled: true, deleting: false, idleMs: 0 } as const;
      this.roomJob = { name: "b-room", uid: "room", digest, stuck: "Unschedulable", ...fresh };
      this.roomPods.push(job.spec?.template.spec);
    } else if (step.kind === "delete" && step.uid === "room") this.roomJob = undefined;
    else {
      if (job) this.quotasMiB.push(quotaOf(job) / mib);
      super.act(step, version);
    }
  }

  ask(standby: StandbySpec): void {
    const { restore } = this.cluster.spec.bootstrap ?? {};
    assert.ok(restore);
    this.edit({ bootstrap: { restore: { ...restore, standby } } });
    settle(this);
  }
}

function quotaOf(job: Job): number {
  const { args = [], env = [] } = job.spec?.template.spec?.containers[0] ?? {};
  const options = parseOptions(
    args.slice(1),
    Object.fromEntries(env.map((it) => [it.name, it.value])),
  );
  return options.kind === "standby" ? (options.quotaBytes ?? 0) : 0;
}

function settle(...sites: Site[]): void {
  for (let round = 0; round < 4; round++) for (const site of sites) run(site);
}

function pair(spec: Partial<EtcdClusterSpec> = {}, job?: object): [Site, StandbySite] {
  const storage = new SharedStorage();
  const { restore } = standbySpec({}).bootstrap ?? {};
  assert.ok(restore);
  const bootstrap = { restore: { ...restore, ...(job && { job }) } };
  const a = new Site("a", storage);
  const b = new StandbySite("b", storage, { ...spec, bootstrap });
  settle(a, b);
  return [a, b];
}

const handover = { id: "x", standby: "ns/b" };
const large = { resources: { requests: { cpu: "4" } } };
const small = { resources: { requests: { cpu: "10m" } }, tolerations: [{ operator: "Exists" }] };
const problems = ({ cluster }: Site): string[] =>
  (cluster.status?.problems ?? []).map((it) => `${it.severity} ${it.reason}`);

test("a source stays open until the member's pod is scheduled, and the standby follows meanwhile", () => {
  const [a, b] = pair(large, small);
  assert.match(b.says("Degraded"), /^True StandbyLacksRoom: .*Unschedulable.*spec.resources/s);
  assert.match(b.says("Ready"), /^True Standby/);
  const [pod] = b.roomPods;
  assert.deepEqual([pod?.containers[0]?.resources, pod?.tolerations], [large.resources, undefined]);
  b.ask({ takeOver: "x" });
  a.edit({ handover });
  settle(a, b);
  assert.deepEqual([a.serves, b.promote], [true, undefined]);
  b.fits = true;
  settle(a, b);
  assert.deepEqual(
    [a.serves, b.serves, b.roomJob, b.quotasMiB.length],
    [false, true, undefined, 1],
  );
});

test("capacity that was proven before the takeover was requested does not count", () => {
  const [, b] = pair(large, small);
  b.fits = true;
  settle(b);
  assert.deepEqual(problems(b), []);
  b.fits = false;
  b.ask({ takeOver: "x" });
  assert.deepEqual([b.promote, problems(b)], [undefined, ["Warning StandbyLacksRoom"]]);
});

test("a pod that may have answered keeps its takeover, and a promotion does not wait for capacity", () => {
  const [, b] = pair(large, small);
  b.fits = true;
  b.ask({ takeOver: "x" });
  [b.fits, b.roomJob, b.usedBytes] = [false, undefined, 900 * mib];
  settle(b);
  assert.equal(b.promote, "TakeOver x ns/b");
  b.ask({ promote: "Force" });
  assert.deepEqual([b.serves, b.roomJob], [true, undefined]);
});

test("only a member whose pod differs from the standby's is tried, and none of its containers does its work", () => {
  const [, plain] = pair();
  assert.equal(plain.roomPods.length, 0);
  plain.limits = headroomOf(
    [],
    [{ spec: { limits: [{ maxLimitRequestRatio: { memory: "3" } }] } }],
  );
  settle(plain);
  assert.equal(plain.roomPods.length, 1);
  const [, b] = pair({ pod: { containers: [{ name: "agent", image: "agent", ...large }] } });
  const { containers: [own, agent] = [], volumes } = b.roomPods[0] ?? {};
  assert.deepEqual([agent?.resources, agent?.image], [large.resources, own?.image]);
  assert.deepEqual([own?.args, own?.volumeMounts], [["version"], undefined]);
  assert.ok(volumes?.some((it) => it.persistentVolumeClaim));
});

test("a standby warns when the data outgrows its quota, which follows a larger size", () => {
  const [, b] = pair({ storage: { size: "500Mi" } });
  b.usedBytes = 110 * mib;
  settle(b);
  assert.match(b.says("Degraded"), /^True StandbyLacksRoom: .*100.0 MiB.*size to 1Gi/s);
  b.edit({ storage: { size: "1000Mi" } });
  settle(b);
  assert.deepEqual([problems(b), b.quotasMiB], [[], [100, 200]]);
});

test("under maxSize, or without a known size, only a takeover restarts the standby for a larger quota", () => {
  for (const [usedBytes, storage] of [
    [110 * mib, { size: "500Mi", maxSize: "1000Mi" }],
    [undefined, { size: "1000Mi" }],
  ] as const) {
    const [, b] = pair({ storage: { size: "500Mi" } });
    b.usedBytes = usedBytes;
    b.edit({ storage });
    settle(b);
    assert.deepEqual([problems(b), b.quotasMiB], [[], [100]]);
    b.ask({ takeOver: "x" });
    assert.deepEqual([b.promote, b.quotasMiB], ["TakeOver x ns/b", [100, 200]]);
  }
});

function closedPair(): [Site, StandbySite] {
  const [a, b] = pair();
  b.ask({ takeOver: "x" });
  a.edit({ handover });
  settle(a);
  return [a, b];
}

test("a source that stays closed reports it, also without its Job", () => {
  const [a] = closedPair();
  assert.deepEqual(problems(a), []);
  [a.job, a.hasSchedule] = [undefined, false];
  a.nowMs += 60_000;
  settle(a);
  assert.deepEqual(problems(a), ["Critical NobodyServes", "Error HandoverBlocked"]);
  assert.match(a.says("Degraded"), /^True HandoverBlocked/);
});

test("a successor reports that it does not serve, and its reopened source is the side to keep", () => {
  const [a, b] = closedPair();
  b.tick();
  b.frozen = true;
  settle(b);
  assert.deepEqual(problems(b), []);
  b.nowMs += 60_000;
  reconcile(b);
  assert.deepEqual(problems(b), ["Critical NobodyServes"]);

  a.edit({ handover: { ...handover, reopen: true } });
  a.successor = { cluster: "ns/b", revision: a.revision };
  b.frozen = false;
  settle(a, b);
  assert.deepEqual(problems(b), []);
  assert.match(a.says("Superseded"), /keep the clients here, accept .* delete ns\/b/);
  // A side of a pair that is not the primary begins the next handover at once.
  a.edit({ handover: { ...handover, id: "y", reopen: false } });
  settle(a);
  assert.equal(a.cluster.status?.handover?.phase, "Preparing");
  assert.match(a.says("Superseded"), /keep the clients here/);
  // This one was promoted after the reopening.
  a.successor = { cluster: "ns/b", revision: a.revision };
  settle(a);
  assert.match(a.says("Superseded"), /move the clients/);
});
