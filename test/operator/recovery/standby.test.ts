// Tests how the operator keeps a standby and promotes it. The Job's log is simulated.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Registry } from "prom-client";
import { seededRandom } from "../../../rigs/random.ts";
import { parseOptions } from "../../../rigs/storage/backup-options.ts";
import { type StandbyStatus, standbyStatusMessage } from "../../../src/backup/index.ts";
import { option, say } from "../../../src/backup/wording.ts";
import { ClusterMetrics } from "../../../src/operator/cluster/metrics.ts";
import { bootstrapRequest, digestOf } from "../../../src/operator/cluster/objects/index.ts";
import {
  type Observed,
  promotionWarning as warningFor,
} from "../../../src/operator/cluster/observe/index.ts";
import { observeStandby } from "../../../src/operator/cluster/observe/recovery/standby.ts";
import type { Step } from "../../../src/operator/cluster/plan/index.ts";
import type { KubeApi } from "../../../src/operator/runtime/index.ts";
import {
  type BootstrapRestore,
  type ConditionType,
  conditionOf,
  type EtcdBackupSchedule,
  type Job,
  type Pod,
} from "../../../src/operator/types/index.ts";
import { schedule } from "../backup/records.ts";
import { manifest, Pair } from "../pair/pair.ts";
import { run } from "../story.ts";
import { World } from "../world.ts";

const location = { s3: { bucket: "b" }, cluster: "prod/a", lineage: "x" };
const following: BootstrapRestore = { source: { location }, standby: {} };
const replayedTime = "2026-01-01T00:00:00.250Z";

/** Its Job ends only when the test says so. */
class StandbyWorld extends World {
  report: StandbyStatus | undefined = { state: "Following", replayedTime, lagSeconds: 2 };
  reportedAt: string | undefined;
  promote: string | undefined;
  problemReason = "";
  made: Job[] = [];
  schedules: EtcdBackupSchedule[] = [];

  constructor(restore = following) {
    super("a", { replicas: 3, storage: { size: "1Gi" }, bootstrap: { restore } });
    this.bootstrapSource = { kind: "follow", location };
    this.frozen = true;
    run(this);
  }

  override observe(): Observed {
    const { report, promote, reportedAt = this.now } = this;
    const job = [...this.jobs.values()].find(({ done }) => !done);
    const pod = { name: "pod", uid: "pod", ...(promote && { promote }) };
    const standby = job && {
      pod,
      ...(report && { report, reportedAt, problemReason: this.problemReason }),
    };
    const promotionWarning = warningFor(this.cluster, this.schedules);
    return { ...super.observe(), promotionWarning, ...(standby && { standby }) };
  }

  override act(step: Step, version?: string): void {
    if (step.kind === "annotatePod")
      this.promote = step.annotations["quoin.dev/promote"] ?? undefined;
    if (step.kind === "create" && step.object.kind === "Job") {
      this.made.push(step.object as Job);
      this.promote = undefined;
    }
    super.act(step, version);
  }

  /** Returns the steps that follow, without the names of objects. */
  ask(restore: BootstrapRestore | undefined): string[] {
    this.edit({ bootstrap: restore ? { restore } : {} });
    return run(this).map((it) => it.trim().split(" ").slice(0, 2).join(" "));
  }

  says(type: ConditionType): string {
    const { status, reason, message } = conditionOf(this.cluster, type) ?? {};
    return `${status} ${reason}: ${message}`;
  }
}

const promoted = (promote: "Force" | "IfSourceStopped") => ({ ...following, standby: { promote } });

test("a standby follows for days without a problem, and serves no client", async () => {
  const world = new StandbyWorld();
  const pod = world.made[0]?.spec?.template.spec;
  const options = parseOptions(pod?.containers[0]?.args?.slice(1) ?? [], {});
  assert.ok(options.kind === "standby");
  assert.deepEqual(options.source, { cluster: { namespace: "prod", name: "a" }, lineage: "x" });
  const volume = pod?.volumes?.find((it) => it.downwardAPI);
  const mount = pod?.containers[0]?.volumeMounts?.find((it) => it.name === volume?.name);
  assert.equal(options.promoteFile, `${mount?.mountPath}/${volume?.downwardAPI?.items?.[0]?.path}`);

  world.nowMs += 5 * 86_400_000;
  assert.deepEqual(run(world), []);
  assert.match(world.says("Ready"), /^True Standby: .* archive of prod\/a/);
  assert.match(world.says("Available"), /^False Standby/);
  assert.match(world.says("Degraded"), /^False/);
  assert.deepEqual([world.sets.size, world.cluster.status?.standby], [0, world.report]);

  const registry = new Registry();
  new ClusterMetrics(registry).show(world.cluster, world.cluster.status ?? {});
  assert.match(await registry.metrics(), /standby\{.*\} 1\n.*standby_lag_seconds\{.*\} 2\n/s);
});

test("a takeover reaches the pod", () => {
  const world = new StandbyWorld({ ...following, standby: { takeOver: "x" } });
  assert.equal(world.promote, "TakeOver x ns/a");
  world.report = { state: "AwaitingHandover" };
  run(world);
  assert.match(world.says("Ready"), /^True AwaitingHandover/);
  assert.deepEqual([world.ask(following), world.promote], [["annotate pod"], undefined]);
});

test("a standby that is its source's successor says how to get its own data", () => {
  const world = new StandbyWorld();
  const lacks = "It has revision 267.";
  world.report = { state: "Failing", problem: "Used.", revision: 40, successor: "ns/a", lacks };
  run(world);
  assert.match(
    world.says("Degraded"),
    /^True StandbyFailing: .* 40\b.* 267.*add spec.pair.*location.cluster to ns\/a/s,
  );
});

test("a blocked promotion offers Force only with data, and says that archived writes are lost", () => {
  const world = new StandbyWorld();
  world.report = { state: "Failing", problem: "Denied." };
  world.ask(promoted("IfSourceStopped"));
  assert.doesNotMatch(world.says("Degraded"), /--force/);
  world.report = { ...world.report, revision: 40, replayedTime };
  run(world);
  assert.ok(world.says("Degraded").includes(`after ${replayedTime}, archived or not`));
  assert.match(world.says("Degraded"), /promote a --force$/);
});

test("a promotion changes only the pod's annotation, and then the cluster forms and grows", () => {
  const world = new StandbyWorld();
  assert.deepEqual(world.ask(promoted("IfSourceStopped")), ["annotate pod"]);
  world.report = { state: "AwaitingConsent" };
  run(world);
  world.nowMs += 3_600_000;
  run(world);
  assert.match(world.says("Ready"), /^False AwaitingConsent: .*promote a --force/s);
  assert.match(world.says("Degraded"), /^False/);
  assert.deepEqual([world.ask(following), world.promote], [["annotate pod"], undefined]);

  world.ask(promoted("Force"));
  world.promote = undefined; // The pod was evicted.
  run(world);
  assert.deepEqual([world.promote, world.made.length], ["Force", 1]);
  world.frozen = false;
  run(world);
  const { transition, standby } = world.cluster.status ?? {};
  assert.deepEqual([transition?.phase, standby, world.sets.size], ["Completed", undefined, 3]);
  assert.match(world.says("Ready"), /^True Serving/);
  assert.deepEqual([world.ask(following), world.ask(undefined)], [[], []]);
});

test("a lapsed promotion reaches no later pod, until it is withdrawn and set again", () => {
  const world = new StandbyWorld();
  world.ask(promoted("IfSourceStopped"));
  world.report = { state: "Following", promotionLapsed: true };
  run(world);
  assert.equal(world.promote, undefined);
  for (const report of [undefined, { state: "Following" } as const]) {
    world.report = report;
    assert.deepEqual([run(world), world.promote], [[], undefined]);
  }
  assert.match(world.says("Ready"), /^False AwaitingConsent: .*lapsed.*promote a\n/s);
  world.ask(following);
  assert.match(world.says("Ready"), /^True Standby/);
  world.ask(promoted("IfSourceStopped"));
  assert.equal(world.promote, "IfSourceStopped");

  world.report = { state: "Following", promotionLapsed: true };
  run(world);
  world.ask(promoted("Force"));
  assert.equal(world.promote, "Force");
});

test("a pod gets a request only while it has not lapsed, whatever the order of events", () => {
  for (let seed = 1; seed <= 20; seed++) {
    const random = seededRandom(seed);
    const world = new StandbyWorld();
    let isAsked = false;
    let hasLapsed = false;
    let podHasLapsed = false;
    for (let i = 0; i < 30; i++) {
      const event = random.below(5);
      if (event === 0) isAsked = !isAsked;
      else if (event === 1 && world.promote !== undefined) podHasLapsed = true;
      // The kubelet updates the file late.
      else if (event === 2 && world.promote === undefined) podHasLapsed = false;
      else if (event === 3) [world.promote, podHasLapsed] = [undefined, false];
      hasLapsed = podHasLapsed || (hasLapsed && isAsked);
      world.report = { state: "Following", ...(podHasLapsed && { promotionLapsed: true }) };
      world.ask(isAsked ? promoted("IfSourceStopped") : following);
      const wanted: string | undefined = isAsked && !hasLapsed ? "IfSourceStopped" : undefined;
      assert.equal(world.promote, wanted, `seed ${seed}, event ${i}`);
    }
  }
});

test("other settings replace the Job, and only another source the volume", () => {
  const world = new StandbyWorld();
  const job = { serviceAccountName: "reader" };
  const replaced = ["delete Job", "create Job"];
  assert.deepEqual(world.ask({ ...following, job }).slice(1), replaced);
  world.edit({ storage: { size: "2Gi" } });
  assert.match(run(world).join(), /^ *volume \S+ grow 2Gi/);
  assert.equal(world.made.length, 2);
  const other = { ...location, cluster: "prod/b" };
  world.bootstrapSource = { kind: "follow", location: other };
  assert.ok(
    world
      .ask({ ...following, source: { location: other } })
      .includes("delete PersistentVolumeClaim"),
  );
});

test("source.history replaces the Job and keeps the volume, and an old image says what to do", () => {
  const world = new StandbyWorld();
  const args = () => world.made.at(-1)?.spec?.template.spec?.containers[0]?.args?.join(" ") ?? "";
  assert.doesNotMatch(args(), /--history/);
  const steps = world.ask({ ...following, source: { location, history: "h2" } });
  assert.deepEqual(steps.slice(1), ["delete Job", "create Job"]);
  assert.match(args(), /^backup standby .*--history=h2 /);

  world.report = undefined;
  const message = "Unknown option '--history'";
  for (const job of world.jobs.values())
    job.report = { outcome: "Failed", reason: "InvalidConfig", message, seconds: {} };
  run(world);
  assert.match(world.says("Degraded"), /ImageTooOld: .*spec.version/s);
});

test("the kubelet can update the keys of a standby's pod", () => {
  const encryption = { identitySecretRef: { name: "keys" } };
  const pod = new StandbyWorld({ ...following, encryption }).made[0]?.spec?.template.spec;
  const { name } = pod?.volumes?.find((it) => it.secret?.secretName === "keys") ?? {};
  const mount = pod?.containers[0]?.volumeMounts?.find((it) => it.name === name);
  assert.deepEqual([mount?.readOnly, mount?.subPath], [true, undefined]);
});

test("a promotion warns unless a schedule stores the cluster beside its source", () => {
  const own = { clusterRef: { name: "a" }, destination: { s3: location.s3 } };
  const elsewhere = { s3: { ...location.s3, prefix: "other" } };
  for (const [change, warns] of [
    [{}, false],
    [{ destination: elsewhere, copy: { destination: own.destination } }, false],
    [{ destination: elsewhere }, true],
    [{ clusterRef: { name: "b" } }, true],
    [{ suspend: true }, true],
  ] as const) {
    const world = new StandbyWorld();
    world.schedules = [schedule({ ...own, ...change })];
    world.ask(promoted("Force"));
    world.frozen = false;
    run(world);
    const { phase, message = "" } = world.cluster.status?.transition ?? {};
    const warnings = message.match(/No EtcdBackupSchedule .*? a .*?s3:..b\b.*? prod.a /g);
    assert.deepEqual([phase, warnings?.length], ["Completed", warns ? 1 : undefined]);
  }
});

test("no member starts because standby is lost, or because promote comes back from Git", () => {
  const world = new StandbyWorld();
  const { standby: _, ...plain } = following;
  for (const restore of [plain, undefined]) {
    assert.doesNotMatch(world.ask(restore).join(), /latch|Job|Claim/);
    assert.match(world.says("Degraded"), /^True InvalidSpec: .*put .*standby back/s);
  }
  const again = new StandbyWorld(promoted("Force"));
  assert.match(again.says("Degraded"), /^True InvalidSpec: .*remove .*promote/s);
  assert.equal(again.volumes.size, 0);
});

test("a standby that fails, falls silent or has no pod is not Ready, and keeps its last position", () => {
  const world = new StandbyWorld();
  world.reportedAt = world.now;
  world.nowMs += 301_000;
  run(world);
  assert.match(world.says("Degraded"), /^True StandbyFailing: .*no longer reports\n.*no status/);
  world.reportedAt = undefined;
  world.report = { state: "Failing", problem: "No such bucket.", replayedTime };
  run(world);
  assert.match(world.says("Ready"), /^False StandbyFailing: .*\nNo such bucket\.\n.* logs/);
  world.problemReason = "BucketMissing";
  run(world);
  assert.match(world.says("Ready"), /^False StandbyFailing: .*storage does not exist\n/);
  world.problemReason = "DataDiffers";
  world.report = { state: "Following", problem: "HashKV differs.", replayedTime, source: "Live" };
  run(world);
  assert.match(world.says("Degraded"), /^True StandbyFailing: .*has differed.*\nHashKV differs/);
  assert.match(world.says("Ready"), /^False/);
  world.report = undefined;
  run(world);
  assert.deepEqual(world.cluster.status?.standby, { state: "Starting", replayedTime });
  assert.match(world.says("Ready"), /^False Standby/);
});

test("the status comes from the running pod's last line, without what the definition would refuse", async () => {
  const line = (status: object) =>
    JSON.stringify({ ts: "then", msg: standbyStatusMessage, status });
  const kept = { state: "Following", revision: 7, replayedTime, source: "Live" };
  const last = { ...kept, problem: "Use --history=h2.", growsUntil: "soon", more: 1 };
  const api = {
    async *logs() {
      yield* [line({ state: "Loading" }), line(last), "not JSON"];
    },
  } as unknown as KubeApi;
  const containerStatuses = [{ name: "quoin", state: { running: {} } }];
  const pods = [
    { metadata: { name: "evicted" }, status: { phase: "Failed" } },
    { metadata: { name: "new", uid: "u" }, status: { phase: "Running", containerStatuses } },
  ] as Pod[];
  assert.deepEqual(await observeStandby(pods, { api, signal: new AbortController().signal }), {
    pod: { name: "new", uid: "u" },
    // An image of 0.16 sends only the text.
    report: { ...kept, problem: "Use --history=h2." },
    reportedAt: "then",
  });
});

test("a restore without standby keeps the digest that older operators gave it", () => {
  const restore = { source: { location } };
  assert.equal(bootstrapRequest(restore), `bootstrap/${digestOf(restore)}`);
});

test("a standby does not start the members of an earlier cluster whose volumes it finds", () => {
  const spec = { replicas: 3, storage: { size: "1Gi" } };
  const old = new World("a", spec);
  run(old);
  const over = (restore: BootstrapRestore): World => {
    const world = new World("a", { ...spec, bootstrap: { existingVolumes: "Adopt", restore } });
    for (const [name, volume] of old.volumes) world.volumes.set(name, volume);
    world.peers = old.peers;
    run(world);
    return world;
  };
  const { sets, cluster } = over(following);
  assert.deepEqual([sets.size, conditionOf(cluster, "Degraded")?.reason], [0, "VolumesFound"]);
  assert.equal(over(promoted("Force")).sets.size, 3);
});

test("a side of a pair is told how it can use source.history", async (t) => {
  const pair = new Pair();
  pair.apply("ns/a", manifest("ns/a"));
  pair.apply("ns/b", manifest("ns/a"));
  await pair.settle();
  const site = pair.site("ns/b");
  const observe = site.observe.bind(site);
  const problem = say`Set ${option("history", "h2")}.`;
  const told = { report: { state: "Following", problem: "Set source.history: h2." }, problem };
  t.mock.method(site, "observe", () => ({
    ...observe(),
    standby: { ...observe().standby, ...told },
  }));
  await pair.operate(site);
  assert.match(site.says("Degraded"), /StandbyFailing.*h2.*replace spec\.pair.*ns\/a/s);
});
