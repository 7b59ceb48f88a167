// Tests the Deployment, the status and the metrics of spec.continuous.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Registry } from "prom-client";
import { parseOptions } from "../../../rigs/storage/backup-options.ts";
import {
  type ArchiverStatus,
  archiverStatusMessage,
  formatListing,
  type ListedArchive,
} from "../../../src/backup/index.ts";
import { createBackupMetrics, showSchedule } from "../../../src/operator/backup/metrics.ts";
import { archiverSecrets, buildArchiver } from "../../../src/operator/backup/objects/archiver.ts";
import { buildCronJob } from "../../../src/operator/backup/objects/cron-job.ts";
import {
  type ObservedArchiver,
  observeArchiver,
} from "../../../src/operator/backup/observe/archiver.ts";
import { loggedStatus } from "../../../src/operator/backup/observe/archiver-log.ts";
import { keysSafeFromExpiry } from "../../../src/operator/backup/observe/in-use.ts";
import type { ObservedSchedule } from "../../../src/operator/backup/observe/observe.ts";
import { planArchiver } from "../../../src/operator/backup/plan/archiver.ts";
import { podSelector } from "../../../src/operator/cluster/objects/index.ts";
import type { KubeApi, Resource } from "../../../src/operator/runtime/index.ts";
import {
  type EtcdBackupScheduleSpec,
  type EtcdBackupScheduleStatus,
  type EtcdBackupStatus,
  type EtcdCluster,
  isSameButArchive,
  render,
  resources,
} from "../../../src/operator/types/index.ts";
import { planSchedule } from "../status/checked-plans.ts";
import {
  backup,
  cluster,
  done,
  failure,
  nowMs,
  observedSchedule,
  oldRefusal,
  schedule,
} from "./records.ts";

type Spec = Partial<EtcdBackupScheduleSpec>;

const before = (seconds: number): string =>
  new Date(nowMs - seconds * 1000).toISOString().replace(".000", "");

const report = (change: Partial<ArchiverStatus> = {}): ArchiverStatus => ({
  state: "Archiving",
  history: "h1",
  firstRestorableTime: before(9000),
  lastRestorableTime: before(200),
  completeTime: before(4),
  ...change,
});

const order = (spec: Spec = {}, of = cluster()) => ({
  schedule: schedule({ continuous: {}, ...spec }),
  cluster: of,
  defaultImage: "quoin:dev",
});

/** A schedule whose CronJob and Deployment are up to date. */
function observed(spec: Spec = {}, archiver: ObservedArchiver = {}): ObservedSchedule {
  const it = order(spec);
  return observedSchedule({
    ...it,
    cronJob: buildCronJob(it.schedule, it.cluster, it.defaultImage),
    archiver: { deployment: buildArchiver(it), ...archiver },
  });
}

const reporting = (status: ArchiverStatus | undefined, spec?: Spec): ObservedSchedule =>
  observed(spec, { pod: { isReportDue: true, status } });

/** `next`, with the status that the plan of `first` has written. */
const following = (first: ObservedSchedule, next: ObservedSchedule): ObservedSchedule => ({
  ...next,
  schedule: { ...next.schedule, status: planSchedule(first).status },
});

const withSpec = (o: ObservedSchedule, spec: Spec): ObservedSchedule => ({
  ...o,
  schedule: schedule(spec, o.schedule.status),
});

function told(status: EtcdBackupScheduleStatus | undefined, type = "Archiving"): string {
  const found = status?.conditions?.find((it) => it.type === type);
  return `${found?.status} ${found?.reason}`;
}

const podOf = (spec?: Spec, of?: EtcdCluster) => buildArchiver(order(spec, of)).spec?.template.spec;
const hibernating = (phase: "Stopping" | "Hibernated" | "Waking") =>
  cluster({ hibernation: { phase, since: before(0) } });
const stop = { kind: "scale", name: "nightly-archiver", uid: "", replicas: 0 };
const encryption = { recipients: ["age1a"], identitySecretRef: { name: "key" } };

test("the archiver's program understands its arguments, which are those of a backup Job", () => {
  const resources = { limits: { memory: "1Gi" } };
  const spec: Spec = {
    continuous: { intervalSeconds: 2, window: "72h", resources },
    encryption,
    lock: { period: "1h" },
    retention: { keepLast: 1 },
    job: { serviceAccountName: "backups", resources: { limits: { memory: "2Gi" } } },
  };
  const pod = podOf(spec, cluster({ ancestors: ["a"] }));
  const { args = [], env = [] } = pod?.containers[0] ?? {};
  const options = parseOptions(
    args.slice(1),
    Object.fromEntries(env.map((e) => [e.name, e.value])),
  );
  assert.partialDeepStrictEqual(options, {
    kind: "archive",
    intervalMs: 2000,
    windowMs: 72 * 3_600_000,
    endpoints: ["a", "b"].map((it) => `http://demo-${it}-0.demo-peer.shop.svc:2379`),
    clusterId: 0xc1n,
    lineage: "lin",
    ancestors: ["a"],
    schedule: "shop/nightly",
    keys: { recipients: ["age1a"] },
    lock: { periodMs: 3_600_000 },
  });
  assert.ok(!("retention" in options));
  assert.partialDeepStrictEqual(pod, {
    restartPolicy: "Always",
    automountServiceAccountToken: false,
    serviceAccountName: "backups",
    securityContext: { runAsNonRoot: true },
    containers: [{ resources }],
  });
  const { labels = {} } = buildArchiver(order()).spec?.template.metadata ?? {};
  assert.ok(Object.entries(podSelector(cluster())).every(([key, value]) => labels[key] !== value));
});

test("only a drill gets scratch space, and only a volume draws Jobs to the archiver's node", () => {
  assert.deepEqual([podOf()?.volumes, podOf()?.affinity], [[], undefined]);
  assert.partialDeepStrictEqual(podOf({ verify: "Restore" }), {
    volumes: [{ name: "scratch", emptyDir: { sizeLimit: "3Gi" } }],
    containers: [{ resources: { requests: { "ephemeral-storage": "1Gi" } } }],
  });
  const destination = { pvc: { claimName: "c" } };
  assert.match(JSON.stringify(podOf({ destination })?.affinity), /backup-of.*demo.*seed-job/);
  const exclusive = { deployment: undefined, mounted: { secrets: {}, isReadWriteOncePod: true } };
  const { step, status } = planSchedule(observed({ destination }, exclusive));
  assert.deepEqual([step, told(status)], [undefined, "False ArchiverRefused"]);
});

test("the window reaches the CronJob only with the field, and is the longest during a restore", () => {
  const windowOf = (spec: Spec, inUse?: string[]) =>
    buildCronJob(schedule(spec), cluster(), "", inUse)
      .spec?.jobTemplate.spec?.template.spec?.containers[0]?.env?.slice(1)
      .map(({ name, value }) => `${name}=${value}`);
  assert.deepEqual(windowOf({}), []);
  assert.deepEqual(windowOf({ continuous: {} }), ["BACKUP_ARCHIVE_WINDOW=168h"]);
  const inUse = ["shop/demo/1.db"];
  assert.deepEqual(windowOf({ continuous: {} }, inUse), ["BACKUP_ARCHIVE_WINDOW=876000h"]);
  assert.match(JSON.stringify(planSchedule({ ...observed(), inUse }).step), /--window=876000h/);
});

test("the pod is replaced when the members, the cluster's identity or TLS change", () => {
  assert.equal(planSchedule(observed()).step, undefined);
  const members = cluster().status?.members?.slice(1) ?? [];
  const tls = { client: "Operator", peer: "Operator" } as const;
  for (const change of [{ members }, { clusterID: "c2" }, { ancestors: ["a"] }, { tls }]) {
    const { step } = planSchedule({ ...observed(), cluster: cluster(change) });
    assert.partialDeepStrictEqual(step, { kind: "apply", object: { kind: "Deployment" } });
  }
});

test("a renewed certificate keeps the pod, which may be taking a base", () => {
  const base = cluster();
  const tls = { client: "Operator", peer: "Operator" } as const;
  const secure = order({}, { ...base, status: { ...base.status, tls } });
  assert.match(JSON.stringify(buildArchiver(secure)), /"secretName":"\w+-operator"/);
  assert.deepEqual(archiverSecrets(secure), archiverSecrets(order({}, base)));
});

test("a changed Secret replaces the pod, and a missing one does not", () => {
  const destination = { s3: { bucket: "b", credentialsSecretRef: { name: "s3" } } };
  const base = cluster();
  const guarded = { ...base, spec: { ...base.spec, auth: { secretRef: { name: "root" } } } };
  const names = archiverSecrets(order({ destination, encryption }, guarded));
  assert.deepEqual(names, ["key", "root", "s3"]);
  const deployment = buildArchiver(order({ destination }), { s3: "7" });
  const stepAt = (s3: string, status = report()) => {
    const mounted = { secrets: { s3 }, isReadWriteOncePod: false };
    const pod = { isReportDue: true, status };
    return planSchedule(observed({ destination }, { deployment, mounted, pod })).step?.kind;
  };
  assert.deepEqual([stepAt("7"), stepAt("8"), stepAt("")], [undefined, "apply", undefined]);
  const saving = report({ state: "TakingBase" });
  assert.equal(stepAt("8", saving), undefined, "the first base is finished");
  assert.equal(stepAt("8", { ...saving, upkeepProblem: "Cannot take a base." }), "apply");
});

test("the archive of a former source has no lag, which would change the status all the time", () => {
  const standby = cluster({ standby: { state: "Following" } });
  const next = { ...following(reporting(report()), observed()), cluster: standby };
  const { status } = planSchedule(next);
  assert.deepEqual(
    [status.archive?.completeTime, status.archive?.lagSeconds],
    [before(4), undefined],
  );
  const later = { ...following(next, next), nowMs: nowMs + 600_000 };
  assert.deepEqual(planSchedule(later).status, status);
});

test("a hibernation stops the archiver after the members, and has no lag", () => {
  const running = reporting(report(), { rpoSeconds: 30 });
  const at = (of: EtcdCluster) =>
    planSchedule({ ...following(running, observed({ rpoSeconds: 30 })), cluster: of, nowMs: 9e12 });
  assert.equal(at(hibernating("Stopping")).step?.kind, "suspend");
  const { step, status } = at(hibernating("Hibernated"));
  assert.deepEqual(step, stop);
  assert.deepEqual(
    [told(status), told(status, "BackupReady")],
    ["False Hibernated", "True UpToDate"],
  );
  assert.deepEqual(
    [status.archive?.completeTime, status.archive?.lagSeconds],
    [before(4), undefined],
  );
  const deployment = buildArchiver(order({}, hibernating("Hibernated")));
  const waking = { ...observed({}, { deployment }), cluster: hibernating("Waking") };
  assert.deepEqual(planSchedule(waking).step, { ...stop, replicas: 1 });
});

test("suspend stops the archiver even without a cluster, and removing the field deletes it", () => {
  const { cluster: _, ...alone } = withSpec(observed(), { continuous: {}, suspend: true });
  assert.deepEqual(planSchedule(alone).step, stop);
  const removed = withSpec(following(reporting(report()), observed()), {});
  const { step, status } = planSchedule(removed);
  assert.partialDeepStrictEqual(step, { kind: "delete", target: "Deployment" });
  assert.deepEqual([told(status), status.archive], ["False Suspended", undefined]);
  assert.equal(told(planSchedule({ ...removed, archiver: {} }).status), "undefined undefined");
});

test("without its cluster, a stopped archiver stays stopped, and a failing one names the cause", () => {
  const alone = ({ cluster: _, ...o }: ObservedSchedule) => planSchedule(o);
  const deployment = buildArchiver(order({}, hibernating("Hibernated")));
  for (const o of [observed({}, { deployment }), reporting(report({ state: "Failing" }))]) {
    const { step, status } = alone(o);
    assert.deepEqual([step, told(status)], [undefined, "False ClusterNotFound"]);
  }
  assert.equal(told(alone(reporting(report())).status), "True LogArchived");
});

test("no archiver stores plain text while encryption is asked for", () => {
  assert.deepEqual(planSchedule(withSpec(observed(), { continuous: {}, encryption })).step, stop);
  const lost = (archiver: ObservedArchiver) => {
    const o = withSpec(observed({ encryption }, archiver), { continuous: {} });
    const metadata = { ...o.schedule.metadata, annotations: { "quoin.dev/encrypted": "true" } };
    return planSchedule({ ...o, schedule: { ...o.schedule, metadata } });
  };
  assert.equal(lost({}).step, undefined);
  assert.deepEqual(lost({ deployment: buildArchiver(order()) }).step, stop);
  for (const deployment of [undefined, buildArchiver(order({ suspend: true }))]) {
    const { step, status } = lost({ deployment });
    assert.deepEqual([step, told(status)], [undefined, "False EncryptionDropped"]);
  }
});

test("a refused or foreign Deployment holds up no backup", () => {
  const { cronJob: _, ...fresh } = observed({}, { deployment: undefined });
  const status = planSchedule(fresh).refused?.("quota") ?? {};
  const next = planSchedule({ ...fresh, schedule: { ...fresh.schedule, status } });
  assert.partialDeepStrictEqual(next.step, { object: { kind: "CronJob" } });
  assert.equal(told(next.status), "False ArchiverRefused");
  const foreign = { ...buildArchiver(order()), metadata: { name: "nightly-archiver" } };
  for (const archiver of [{ forbidden: "no" }, { deployment: foreign }]) {
    const plan = planSchedule({ ...fresh, archiver });
    assert.partialDeepStrictEqual(plan.step, { object: { kind: "CronJob" } });
    assert.equal(told(plan.status), "False ArchiverRefused");
  }
});

test("condition Archiving names what the pod reports", () => {
  const unknown = oldRefusal('unknown command "archive"; use save');
  const pods: [string, ObservedArchiver["pod"]][] = [
    ["Unknown Starting", undefined],
    ["Unknown NoReport", { isReportDue: true, exit: unknown }],
    ["False ImageTooOld", { isReportDue: false, exit: unknown, stuck: "CrashLoopBackOff" }],
    ["False ArchiverFailing", { isReportDue: false, exit: failure("AccessDenied") }],
    ["False ArchiverStuck", { isReportDue: false, stuck: "ImagePullBackOff" }],
    ["False ImageTooOld", { isReportDue: true, status: { state: "Unsupported" } }],
    ["False ArchiverFailing", { isReportDue: true, status: report({ state: "Failing" }) }],
    ["Unknown TakingBase", { isReportDue: true, status: { state: "TakingBase" } }],
    ["False Lagging", { isReportDue: true, status: report({ completeTime: before(71) }) }],
    ["True LogArchived", { isReportDue: false, exit: failure("Unexpected"), status: report() }],
  ];
  for (const [wanted, pod] of pods)
    assert.equal(told(planSchedule(observed({}, { pod })).status), wanted);
});

test("the RPO counts from the archive, and from a backup when that is newer", () => {
  const spec = { rpoSeconds: 30 };
  const first = reporting(report(), spec);
  const { status } = planSchedule(first);
  assert.deepEqual([told(status, "BackupReady"), status.archive?.lagSeconds], ["True UpToDate", 4]);
  const later = planSchedule(
    following(first, reporting(report({ completeTime: before(1) }), spec)),
  );
  assert.ok(isSameButArchive(later.status, status));

  const { cluster: _, ...gone } = following(first, observed(spec));
  const lost = planSchedule({ ...gone, nowMs: nowMs + 100_000 }).status;
  assert.deepEqual(lost.archive, { ...status.archive, lagSeconds: 104 });
  assert.equal(told(lost, "BackupReady"), "False RPOExceeded");

  const stale = reporting(report({ completeTime: before(8000) }), { rpoSeconds: 7200 });
  assert.equal(told(planSchedule(stale).status, "BackupReady"), "False RPOExceeded");
  const backups = [done("one", 1, "verified")];
  assert.equal(told(planSchedule({ ...stale, backups }).status, "BackupReady"), "False Lagging");
});

test("a schedule whose archive has stopped is not up to date, however new its backup is", () => {
  const backups = [done("one", 1, "verified")];
  const ready = (o: ObservedSchedule) =>
    told(planSchedule({ ...o, backups }).status, "BackupReady");
  const conditions = [{ type: "ReplicaFailure", status: "True", message: "failed quota" }];
  const deployment = { ...buildArchiver(order()), status: { conditions } };
  const running = reporting(report());
  const later = (o: ObservedSchedule) => ({ ...following(running, o), nowMs: nowMs + 100_000 });
  for (const spec of [{}, { rpoSeconds: 7200 }]) {
    assert.equal(ready(following(running, observed(spec, { deployment }))), "False ArchiverStuck");
    assert.equal(ready(later(observed(spec))), "False Starting");
    assert.equal(ready(later(reporting(undefined, spec))), "False NoReport");
  }
  assert.equal(ready(following(running, observed())), "True UpToDate", "a short restart");
  assert.equal(ready(reporting({ state: "TakingBase" })), "True TakingBase");
  assert.equal(ready(observed({ suspend: true, rpoSeconds: 7200 })), "True Suspended");
});

test("a new archiver lowers completeTime only if the archive has lost data", () => {
  const after = (status: ArchiverStatus) =>
    planSchedule(following(reporting(report()), reporting(status))).status.archive?.completeTime;
  assert.equal(after({ state: "Starting" }), before(4));
  assert.equal(after({ state: "Starting", history: "h1" }), before(4));
  const { history: _, ...unconnected } = report({ state: "Failing", completeTime: before(200) });
  assert.equal(after(unconnected), before(4));
  assert.equal(after(report({ completeTime: before(200) })), before(4));
  assert.equal(after(report({ completeTime: before(200), history: "h2" })), before(200));
  const less = { completeTime: before(300), lastRestorableTime: before(300) };
  assert.equal(after(report(less)), before(300));
  assert.equal(after(report({ completeTime: before(-999) })), before(0));
});

test("a gap and a failed proof each cause one Event", () => {
  const gaps = [{ from: before(900), to: before(800), cause: "FellBehind" }] as const;
  const faulty = reporting(report({ gaps, proofProblem: "HashKV differs" }));
  const { archiveNotices } = planSchedule(following(reporting(report()), faulty));
  assert.partialDeepStrictEqual(archiveNotices, [
    { type: "Warning", reason: "ArchiveGap" },
    { type: "Warning", reason: "ProofFailed" },
  ]);
  assert.equal(planSchedule(following(faulty, faulty)).archiveNotices, undefined);
});

test("a gap's Event gives the cause in the words of the list of backups", () => {
  for (const cause of ["FellBehind", "Replaced", "EncryptionChanged", "Missing"] as const) {
    const gap = { from: before(900), to: before(800), cause };
    const windows = [{ from: before(800), to: before(0), bases: [] }];
    const archive = { windows, gaps: [gap], logBytes: 0 } as unknown as ListedArchive;
    const [, listed = "no row"] = formatListing([], "table", [archive]).match(/ Gap +(.*)/) ?? [];
    const plan = planSchedule(following(reporting(report()), reporting(report({ gaps: [gap] }))));
    const message = render(plan.archiveNotices?.[0]?.message ?? "");
    assert.ok(message.endsWith(listed), `${message}; ${listed}`);
    assert.equal(message.includes("handed over"), cause === "Replaced");
  }
});

test("the log's newest status counts, without the fields that the CRD would refuse", () => {
  const line = (status: unknown): string => JSON.stringify({ msg: archiverStatusMessage, status });
  const noise = [
    "",
    "null",
    "[1]",
    '{"msg":"other"}',
    line(null),
    line("x"),
    line(report()).slice(9),
  ];
  assert.equal(loggedStatus(noise), undefined);
  assert.deepEqual(loggedStatus([line({ state: "Starting" }), line(report()), ...noise]), report());
  const gap = { from: before(9), to: before(8), cause: "OfALaterRelease" };
  const odd = {
    state: "Later",
    later: 1,
    history: 7,
    lastRevision: 1.5,
    problem: "x".repeat(5000),
    completeTime: "2026-13-45T00:00:00Z",
    lastRestorableTime: "2026-01-01T01:00:00+01:00",
    gaps: [null, { from: "then" }, { ...gap, later: 1 }],
    proven: gap,
  };
  assert.deepEqual(loggedStatus([line(odd)]), {
    state: "Later",
    problem: "x".repeat(1000),
    lastRestorableTime: "2026-01-01T00:00:00Z",
    gaps: [gap],
  });
});

test("the lag grows without a report, and the age follows the newest restorable state", async () => {
  const registry = new Registry();
  const metrics = createBackupMetrics(registry, () => nowMs + 600_000);
  const value = async (name: string) =>
    (await registry.getSingleMetric(`quoin_backup_${name}`)?.get())?.values.map((it) => it.value);
  const show = (o: ObservedSchedule): void =>
    showSchedule(metrics, { ...o.schedule, status: planSchedule(o).status });
  const all = () => Promise.all(["archive_lag_seconds", "age_seconds", "archive_up"].map(value));
  const backups = [done("one", 1, "verified")];
  show({ ...reporting(report()), backups });
  assert.deepEqual(await all(), [[604], [604], [1]]);
  show({ ...reporting(report({ completeTime: before(8000) }), { suspend: true }), backups });
  assert.deepEqual(await all(), [[8600], [4200], []]);
  show(observedSchedule({ backups }));
  assert.deepEqual(await all(), [[], [4200], []]);
});

test("times that the archiver no longer reports do not stay, and a lag names its time", () => {
  const spec = { rpoSeconds: 30 };
  const first = reporting(report({ completeTime: before(100) }), spec);
  const [ready] = planSchedule(first).status.conditions ?? [];
  assert.ok(ready?.message.includes(`\nThe archive ends at ${before(100)}`), ready?.message);
  for (const state of ["TakingBase", "Archiving", "Failing"] as const) {
    const { archive } = planSchedule(following(first, reporting({ state, history: "h1" }))).status;
    assert.deepEqual(archive, { history: "h1" });
  }
});

test("after a restore, new members and the end of the restore do not interrupt the first base", () => {
  const [seed, second] = cluster().status?.members ?? [];
  assert.ok(seed && second);
  const t = { kind: "Restore", request: "r", token: "t", seed: seed.name, phases: [] } as const;
  const [growing, done] = (["Growing", "Completed"] as const).map((phase) => ({ ...t, phase }));
  assert.ok(growing && done);
  const inUse = ["shop/demo/a.db"];
  const deployment = buildArchiver({ ...order({}, cluster({ members: [seed] })), inUse });
  const replaces = (status: Parameters<typeof cluster>[0], state: ArchiverStatus["state"]) => {
    const pod = { isReportDue: true, status: report({ state }) };
    const o = { ...observed({}, { deployment, pod }), cluster: cluster(status) };
    return planArchiver(o).step !== undefined;
  };
  assert.ok(!replaces({ transition: growing }, "Archiving"));
  assert.ok(!replaces({ transition: done }, "TakingBase"));
  assert.ok(replaces({ transition: done }, "Archiving"));
  assert.ok(replaces({ transition: done, members: [second] }, "TakingBase"));
  assert.ok(replaces({ transition: growing, clusterID: "c2" }, "TakingBase"));
  assert.ok(!replaces({ transition: growing, clusterID: "c2", members: [second] }, "Archiving"));
});

test("a schedule whose cluster is being restored does not warn that there is no backup", () => {
  const transition = { kind: "Restore", phase: "Restoring", phases: [] };
  const restoring = { ...cluster(), status: { transition } } as unknown as EtcdCluster;
  const { notice } = planSchedule(observedSchedule({ cluster: restoring }));
  assert.match(JSON.stringify(notice), /Normal.*restored/);
  assert.doesNotMatch(JSON.stringify(notice), /no backup/);
});

test("the start of a restore replaces the archiver only if its expiry could reach the source", () => {
  const replaces = (time: string, replays: boolean[], isEtcdBackup = false): boolean => {
    const key = `shop/demo/${time}Z-00000000.db`;
    const uri = `s3://b/p/${key}`;
    const stored = { artifact: { uri } } as EtcdBackupStatus;
    const backups = isEtcdBackup ? [backup({}, stored)] : [];
    const o = observed();
    const restores = replays.map((it) => ({ uri, by: "r", replays: it }));
    const safeFromExpiry = keysSafeFromExpiry(restores, o.schedule, backups, nowMs);
    return planArchiver({ ...o, inUse: [key], safeFromExpiry }).step !== undefined;
  };
  const recent = "20260101T000000";
  const old = "20251229T000000";
  const ahead = "20270101T000000";
  assert.ok(!replaces(recent, [true]));
  assert.ok(!replaces(old, [false], true));
  assert.ok(replaces(old, [true], true));
  assert.ok(replaces(ahead, [true]));
  assert.ok(replaces(recent, [true, false]), "a restore by key may need one of its own bases");
});

test("the archiver of a deleted cluster stops once the members are gone", async () => {
  const { cluster: _, ...o } = observed();
  const stepWith = async (left: Resource | undefined) => {
    const list = async (resource: Resource, { labelSelector }: { labelSelector: string }) => ({
      items: resource === left && labelSelector === "quoin.dev/cluster=demo" ? [{}] : [],
    });
    const api = { get: async () => o.archiver?.deployment, list } as unknown as KubeApi;
    const context = { api, live: api, memory: {}, nowMs, signal: new AbortController().signal };
    const archiver = await observeArchiver(o.schedule, undefined, context);
    return planArchiver({ ...o, archiver }).step;
  };
  const steps = await Promise.all(
    [resources.statefulSets, resources.pods, undefined].map(stepWith),
  );
  assert.deepEqual(steps, [undefined, undefined, stop]);
  const deployment = buildArchiver(order({ suspend: true }));
  assert.deepEqual(planArchiver(observed({}, { deployment })).step, { ...stop, replicas: 1 });
});

test("a base that keeps killing the archiver stays a problem across the restarts", () => {
  const problemAfter = (minutes: number, status?: ArchiverStatus) => {
    const pod = { isReportDue: false, status, outOfMemoryMs: nowMs - minutes * 60_000 };
    const o = following(reporting(report()), observed({}, { pod }));
    return planSchedule(o).status.archive?.upkeepProblem ?? "";
  };
  assert.match(problemAfter(1), /lack of memory/);
  assert.match(problemAfter(10, report()), /lack of memory/);
  assert.equal(problemAfter(26, report()), "");
});

test("what the archive holds is a sentence of its own after an archiver's problem", () => {
  const { status } = planSchedule(reporting(report({ state: "Failing", problem: "No bucket." })));
  assert.match(JSON.stringify(status?.conditions), /No bucket\.\\nSo far, the archive holds/);
});
