// Tests how an EtcdRestore finds its backup and its keys.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseOptions } from "../../../rigs/storage/backup-options.ts";
import { messageField } from "../../../src/backup/report.ts";
import { option, say } from "../../../src/backup/wording.ts";
import {
  annotationTemplate,
  buildSeedJob,
  canonical,
} from "../../../src/operator/cluster/objects/index.ts";
import {
  type ObservedStandaloneJob,
  resolveSource,
} from "../../../src/operator/cluster/observe/index.ts";
import { nextRequest, requestOf } from "../../../src/operator/cluster/observe/recovery/requests.ts";
import type { ControllerOptions } from "../../../src/operator/reconcile.ts";
import { act } from "../../../src/operator/restore/act.ts";
import { buildCluster, buildSafetyBackup } from "../../../src/operator/restore/objects.ts";
import { observeRestore } from "../../../src/operator/restore/observe.ts";
import type { RestorePlan } from "../../../src/operator/restore/plan/types.ts";
import { KubeError, type Resource, timeText } from "../../../src/operator/runtime/index.ts";
import {
  annotationStartConsent,
  apiVersion,
  type EtcdBackup,
  type EtcdRestore,
  type Job,
  type KubeObject,
} from "../../../src/operator/types/index.ts";
import {
  backup,
  cluster,
  failure,
  nowMs,
  oldRefusal,
  schedule,
  success,
} from "../backup/records.ts";
import { planRestore } from "../status/checked-plans.ts";

const storage = { s3: { bucket: "b", prefix: "p" } };
const target = cluster({ clusterToken: "t" });
const { signal } = new AbortController();
const after = (seconds: number): string => timeText(nowMs + seconds * 1000);
const keysOf = (name: string) => ({ encryption: { identitySecretRef: { name } } });

const request = (spec: Partial<EtcdRestore["spec"]> = {}): EtcdRestore => ({
  apiVersion,
  kind: "EtcdRestore",
  metadata: { name: "r1", namespace: "shop", uid: "u-r1", creationTimestamp: after(0) },
  spec: { mode: "InPlace", clusterRef: { name: "demo" }, source: { location: storage }, ...spec },
});

/** An API server that has these objects, and whose EtcdBackup definition has no spec.encryption. */
function server(objects: readonly KubeObject[]) {
  const written: KubeObject[] = [];
  const of = ({ kind }: Resource) => objects.filter((it) => it.kind === kind);
  const api = {
    list: async (resource: Resource) => ({ items: of(resource) }),
    async get(resource: Resource, _namespace: string, name: string) {
      const found = of(resource).find(({ metadata }) => metadata.name === name);
      if (found === undefined) throw new KubeError(404, "NotFound", name);
      return found;
    },
    async create(_resource: Resource, object: EtcdBackup, _signal: AbortSignal, mode?: string) {
      if (mode === undefined) written.push(object);
      const { encryption: _, ...spec } = object.spec;
      return { ...object, spec };
    },
    replaceStatus: async (_resource: Resource, object: KubeObject) => written.push(object),
  };
  const options = {
    api,
    defaultImage: "quoin:1",
    clock: { wallMs: () => nowMs, nowMs: () => 0 },
    platform: { podIds: async () => "Assigned", site: async () => "here" },
    events: { record() {} },
    logger: { info() {} },
  } as unknown as ControllerOptions;
  return { options, written };
}

const observe = (restore: EtcdRestore, ...objects: KubeObject[]) =>
  observeRestore(restore, { ...server(objects).options, waiting: new Map() }, signal);

/** Plans the request's first reconcile, and returns the plan for a later state of its Job. */
async function begin(restore: EtcdRestore, ...objects: KubeObject[]) {
  const observed = await observe(restore, ...objects);
  const { make, status } = planRestore(observed);
  const job = make as Job;
  const { name, annotations } = job.metadata;
  const digest = annotations?.[annotationTemplate] ?? "";
  const made = { name, digest, uid: "j", controlled: true, deleting: false, idleMs: 0 };
  const later = (seconds: number, state: Partial<ObservedStandaloneJob>) =>
    planRestore({
      ...observed,
      restore: { ...restore, status },
      lookUpJob: { ...made, state: "running", ...state },
      now: after(seconds),
    });
  const pod = job.spec?.template.spec;
  return { pod, command: pod?.containers[0]?.args?.join(" ") ?? "", later };
}

test("a location without a key is latched from the Job's report, before any safety backup", async () => {
  const location = { ...storage, cluster: "old/db", lineage: "x" };
  const { command, later } = await begin(
    request({ source: { location }, sourceCluster: "old/db" }),
    target,
  );
  assert.equal(command, "backup newest --cluster=old/db --lineage=x --s3-bucket=b --s3-prefix=p");
  const report = success({ ancestors: ["first"] });
  const { status, make, deletesLookUpJob } = later(5, { report });
  assert.deepEqual(status.source, {
    location: { ...storage, key: report.manifest?.key, checksum: "sha256:ab" },
    uri: report.uri,
    revision: 7,
    lineages: ["lin", "first"],
    sizes: { snapshotBytes: 200 },
  });
  assert.deepEqual([status.phase, make, deletesLookUpJob], ["PreFlight", undefined, true]);
  assert.equal(later(5, { report, digest: "other" }).status.source, undefined);
});

test("in place, a lookup fails in bounded time and takes no later backup", async () => {
  const { later } = await begin(request(), target);
  const unreachable = { report: failure("DestinationUnreachable") };
  for (const [seconds, state, outcome] of [
    [1, { report: failure("AmbiguousSource") }, /^Failed AmbiguousSource: .*Nothing was changed/s],
    [299, unreachable, /^PreFlight DestinationUnreachable/],
    [300, unreachable, /^Failed .*\b5 minutes.*DestinationUnreachable/s],
    [300, { stuck: "ErrImagePull" }, /^Failed .*ErrImagePull/s],
    [99, { report: success({ startTime: after(30) }) }, /^PreFlight found/],
    [99, { report: success({ startTime: after(31) }) }, /^Failed .* after this request/],
  ] as const) {
    const { status, deletesLookUpJob } = later(seconds, state);
    assert.match(`${status.phase} ${status.message}`, outcome);
    assert.ok(status.phase !== "Failed" || (deletesLookUpJob && status.source === undefined));
  }
});

test("the lookup for a new cluster has the platform's ids, and is repeated", async () => {
  const { pod, later } = await begin(request({ mode: "NewCluster", clusterSpec: target.spec }));
  assert.deepEqual(
    [pod?.securityContext?.runAsUser, pod?.imagePullSecrets],
    [undefined, [{ name: "reg" }]],
  );
  const { status, deletesLookUpJob } = later(9999, { report: failure("KeyMissing") });
  assert.deepEqual([status.phase, deletesLookUpJob], ["PreFlight", undefined]);
  assert.match(status.message ?? "", /^KeyMissing/);
  assert.equal(later(9999, { state: "complete", idleMs: 60_000 }).deletesLookUpJob, true);
});

test("a schedule without its EtcdBackups is searched, and has 30 s for a first backup", async () => {
  const asked = request({ source: { scheduleRef: { name: "nightly" } } });
  for (const status of [{}, { lastVerifiedBackup: "gone" }]) {
    const { command, later } = await begin(asked, target, schedule(keysOf("k"), status));
    assert.match(
      command,
      /newest --cluster=shop\/demo --schedule=shop\/nightly .* --identity-file=/,
    );
    assert.deepEqual(
      later(1, { report: success() }).status.source?.encryption,
      keysOf("k").encryption,
    );
    const none = { report: failure("NoVerifiedBackup") };
    assert.deepEqual(
      [29, 30].map((it) => later(it, none).status.phase),
      ["PreFlight", "Failed"],
    );
  }
});

test("a request that comes again from Git starts no lookup", async () => {
  const requestedSource = JSON.stringify({ location: storage });
  const restored = cluster({
    clusterToken: "t",
    restores: [{ name: "r1", time: after(0), requestedSource }],
  });
  const { status, make } = planRestore(await observe(request(), restored));
  assert.deepEqual([status.phase, make], ["Completed", undefined]);
});

test("an encrypted file without a private key fails with the Job's list of recipients", async () => {
  const source = { location: { ...storage, key: "a.db.age" } };
  const { command, later } = await begin(request({ source }), target);
  assert.match(command, /^backup verify --key=a.db.age --verify=Restore/);
  const { status } = later(1, {
    report: { ...failure("KeyMissing"), message: "It is for age1x." },
  });
  assert.match(`${status.phase} ${status.message}`, /^Failed KeyMissing: .*\nIt is for age1x\.\n/);
  assert.equal(
    (await observe(request({ source, ...keysOf("k") }), target)).resolution?.kind,
    "found",
  );
});

test("a request that was left in Git does not overtake a new cluster's search for its newest backup", async () => {
  const restore = { source: { location: storage }, ifNoBackup: "StartEmpty" } as const;
  const old = request({ source: { location: { ...storage, key: "old.db" } } });
  for (const [status, wanted] of [
    [{ seed: "a" }, /^Rejected .* spec.bootstrap.restore is under way/],
    [{ seed: "a", startedEmpty: "bootstrap/1" }, /^PreFlight waiting for EtcdCluster/],
    [{ seed: "a", clusterID: "c1" }, /^PreFlight found/],
    [{}, /^PreFlight found/],
  ] as const) {
    const spec = { ...target.spec, bootstrap: { restore } };
    const rebuilt = { ...target, spec, status: { clusterToken: "t", ...status } };
    const { phase, message } = planRestore(await observe(old, rebuilt)).status;
    assert.match(`${phase} ${message}`, wanted);
  }
});

const point = { history: "h1", targetIndex: 90, time: after(-5) };
const ofSchedule = (more: object = {}) =>
  request({ source: { scheduleRef: { name: "nightly" }, ...more } });

/** What the real program makes of a Job's command. */
function targetIn(command: string): unknown {
  const options = parseOptions(command.split(" ").slice(1), {});
  return "target" in options ? options.target : undefined;
}

test("the safety backup is not stored in plain text because a schedule has lost its keys", async () => {
  const marked = <T extends KubeObject>(it: T): T => ({
    ...it,
    metadata: { ...it.metadata, annotations: { "quoin.dev/encrypted": "true" } },
  });
  const source = { location: { ...storage, key: "a.db" }, uri: "s3://b/p/a.db" };
  const status = { phase: "PreFlight", source, targetUID: "c-uid" } as const;
  const available = { type: "Available", status: "True", reason: "QuorumHealthy" } as const;
  const conditions = [
    { ...available, message: "", observedGeneration: 1, lastTransitionTime: after(0) },
  ];
  const outcome = async (restore: EtcdRestore, ...objects: KubeObject[]) => {
    const plan = planRestore(
      await observe({ ...restore, status }, cluster({ conditions }), ...objects),
    );
    return `${plan.make?.kind} ${plan.status.phase} ${plan.status.message}`;
  };
  const lost = marked(schedule());
  assert.match(
    await outcome(request(), lost),
    /^undefined Failed .*EtcdBackupSchedule nightly has lost/,
  );
  assert.match(await outcome(request(keysOf("k")), lost), /^EtcdBackup SafetyBackup/);
  const unrelated = marked(schedule({ clusterRef: { name: "unrelated" } }));
  assert.match(await outcome(request(), unrelated), /^EtcdBackup SafetyBackup/);
});

test("a misspelt field of clusterSpec fails the restore, and an unknown field of a backup does not", async () => {
  const { options, written } = server([]);
  const refusal = new KubeError(400, "BadRequest", 'strict decoding error: unknown field "spec.x"');
  const api = { ...options.api, create: () => Promise.reject(refusal) };
  const refusing = { ...options, api } as unknown as ControllerOptions;
  const create = (make: KubeObject) =>
    act(request(), { status: {}, make } as RestorePlan, options.logger, refusing, signal);
  await assert.rejects(create(buildSafetyBackup(request(), { destination: storage })), refusal);
  await create(target);
  assert.partialDeepStrictEqual(written, [{ status: { phase: "Failed" } }]);
  assert.match((written[0] as EtcdRestore).status?.message ?? "", /unknown field "spec.x"/);
});

test("the newest archived state is latched as a point, which the cluster's Job gets in both modes", async () => {
  const archiving = schedule({ continuous: {} }, { lastVerifiedBackup: "one" });
  const { command, later } = await begin(ofSchedule(), target, archiving, backup());
  assert.match(command, /^backup newest --cluster=shop\/demo /);
  const { status } = later(99, { report: { ...success({ startTime: after(60) }), point } });
  assert.match(`${status.phase} ${status.message}`, /^PreFlight found .* log of history h1 up to /);
  const ready = { ...ofSchedule(), status: { ...status, phase: "Restoring" } } as const;
  const made = buildCluster(ready);
  const fresh = await resolveSource(
    server([]).options.api,
    made.metadata,
    made.spec.bootstrap?.restore ?? ready.spec,
    signal,
  );
  assert.deepEqual(fresh.kind === "found" && fresh.source.point, {
    history: "h1",
    targetIndex: 90,
  });
  const restore = nextRequest(target, [ready])?.restore;
  assert.ok(restore);
  const order = {
    member: "m",
    token: "t",
    claim: "c",
    source: { kind: "restore", restore },
  } as const;
  const args =
    buildSeedJob(target, order, "quoin:1").spec?.template.spec?.containers[0]?.args ?? [];
  assert.deepEqual(targetIn(args.join(" ")), { history: "h1", targetIndex: 90 });
  assert.doesNotMatch(args.join(" "), /--checksum/);
});

test("the lookup's warning stays in the request's message to the end", async () => {
  const { later } = await begin(request(), target);
  const warning = "The writes after 10:00 cannot be restored.";
  const { status } = later(1, { report: { ...success(), point, warning } });
  const found = { ...request(), status: { ...status, phase: "Restoring" } } as const;
  const transition = {
    kind: "Restore",
    request: requestOf(found),
    token: "t2",
    seed: "demo-3",
    phase: "Completed",
    phases: [],
    message: "restored",
  } as const;
  const restored = { ...target, status: { ...target.status, transition } };
  assert.equal(planRestore(await observe(found, restored)).status.message, `restored\n${warning}`);
});

test("a schedule's backup does not silently stand in for its newer archive", async () => {
  const archiving = schedule({ continuous: {} }, { archive: { lastRestorableTime: after(-5) } });
  const { later } = await begin(ofSchedule(), target, archiving);
  const { status } = later(40, { report: success({ startTime: after(-3600) }) });
  assert.deepEqual([status.phase, status.source], ["Failed", undefined]);
  assert.match(status.message ?? "", /archive reaches .*backupRef/s);
  assert.ok(later(40, { report: success({ startTime: after(-4) }) }).status.source);
});

const artifact = {
  uri: "s3://b/p/a.db",
  sizeBytes: 1,
  checksum: "sha256:ab",
  revision: 7,
  compactRevision: 1,
  hashKV: 5,
  clusterID: "c1",
};
const one = backup({}, { phase: "Succeeded", artifact, lineage: "lin" });

test("a schedule's EtcdBackup is restored unless the storage has a successor or a later backup", async () => {
  const plain = schedule({}, { lastVerifiedBackup: "one" });
  const { command, later } = await begin(ofSchedule(), target, plain, one);
  assert.match(command, /newest --cluster=shop\/demo --schedule=shop\/nightly --lineage=lin /);
  const tooOld = oldRefusal('unknown command "newest"');
  for (const [report, outcome] of [
    [success(), /^PreFlight 7 s3:..b.p.a.db $/],
    [success({ revision: 9 }), /^PreFlight 9 /],
    [failure("NoVerifiedBackup"), /^PreFlight 7 \S+ $/],
    [failure("AccessDenied"), /^PreFlight 7 .*not searched .*AccessDenied/],
    [tooOld, /^PreFlight 7 .*not searched .*ImageTooOld/],
    [failure("DestinationUnreachable"), /^PreFlight undefined/],
    [failure("AmbiguousSource"), /^Failed undefined/],
  ] as const) {
    const { phase, source, phases } = later(40, { report }).status;
    const warning = phases?.[0]?.message ?? "";
    assert.match(`${phase} ${source?.revision} ${source?.uri} ${warning}`, outcome);
  }
});

test("an encrypted archive without a private key fails before the safety backup", async () => {
  const encryption = { recipients: ["age1x"] };
  const report = { ...success({ encryption }), point };
  const { status } = (await begin(request(), target)).later(1, { report });
  assert.match(`${status.phase} ${status.message}`, /^Failed KeyMissing: .*age1x/s);
  assert.ok((await begin(request(keysOf("k")), target)).later(1, { report }).status.source);
});

test("a refused target and an old image fail the request before its safety backup", async () => {
  const source = { location: storage, targetRevision: 5, history: "h1" };
  const { command, later } = await begin(request({ source }), target);
  assert.deepEqual(targetIn(command), { targetRevision: 5, history: "h1" });
  const advice = say`Try 10:00, or set ${option("history")}.`;
  const unavailable = { ...failure("TargetUnavailable"), ...messageField(advice) };
  for (const [report, outcome] of [
    [unavailable, /Try 10:00, or set source.history\.\nNothing/],
    [oldRefusal("Unknown option '--history'"), /ImageTooOld: .*spec.version/s],
  ] as const) {
    const { status, make } = later(1, { report });
    assert.deepEqual([status.phase, status.source, make], ["Failed", undefined, undefined]);
    assert.match(status.message ?? "", outcome);
  }
});

test("on an idle cluster, a time that only the archiver accounts for becomes the last stored one", async () => {
  const archive = { history: "h1", lastRestorableTime: after(-200), completeTime: after(-10) };
  const idle = schedule({ continuous: {} }, { archive });
  for (const [asked, wanted, more] of [
    [-201, -201, {}],
    [-100, -200, {}],
    [-10, -200, { history: "h1" }],
    [-9, -9, {}],
    [-100, -100, { history: "h0" }],
  ] as const) {
    const { command } = await begin(
      ofSchedule({ targetTime: after(asked), ...more }),
      target,
      idle,
    );
    const { targetTime } = targetIn(command) as { targetTime: string };
    assert.equal(Date.parse(targetTime), Date.parse(after(wanted)));
  }
});

test("a used name with another target on the same base is rejected", async () => {
  const location = { ...storage, key: "a.db" };
  const source = { location, history: "h1", targetRevision: 5 };
  const past = { name: "r1", time: after(0), location, requestedSource: canonical(source) };
  const restored = cluster({ clusterToken: "t", restores: [past] });
  for (const [asked, phase] of [
    [source, "Completed"],
    [{ ...source, targetRevision: 6 }, "Rejected"],
    [{ location }, "Rejected"],
  ] as const) {
    assert.equal(
      planRestore(await observe(request({ source: asked }), restored)).status.phase,
      phase,
    );
  }
});

test("a backup that does not fit fails its request before anything is created", async () => {
  const holding = (liveBytes: number) =>
    success({ snapshotBytes: liveBytes, origin: { sequence: 1, liveBytes, quotaBytes: 8e9 } });
  const report = holding(400e6);
  const inPlace = await begin(request(), cluster({ clusterToken: "t", defaultQuotaBytes: 3e8 }));
  const clusterSpec = { replicas: 1, storage: { size: "500Mi" } };
  const fresh = await begin(request({ mode: "NewCluster", clusterSpec }));
  for (const [{ later }, advice] of [
    [inPlace, /spec.storage.size to 3Gi/],
    [fresh, /--size=3Gi/],
  ] as const) {
    const { status, make } = later(5, { report });
    assert.deepEqual([status.phase, make], ["Failed", undefined]);
    assert.match(status.message ?? "", advice);
    // The log may delete what its base holds.
    const replayed = later(5, { report: { ...report, point: { history: "h", targetIndex: 9 } } });
    assert.deepEqual(replayed.status.source?.sizes, { snapshotBytes: 400e6, quotaBytes: 8e9 });
  }
  // No --size holds this, so the user gets a cluster in which to set the quota.
  assert.equal(fresh.later(5, { report: holding(3e9) }).status.source?.sizes?.liveBytes, 3e9);
});

test("only the plugin's request for a named state gives its new cluster a consent, and only once", async () => {
  const file = { location: { ...storage, key: "old.db" } };
  const writtenBy = (manager: string, field: string) => ({
    manager,
    fieldsV1: { "f:spec": { [`f:${field}`]: {} } },
  });
  const plugin = [writtenBy("quoin-operator", "source")];
  const git = [writtenBy("argocd-controller", "source"), writtenBy("quoin-operator", "cancel")];
  for (const [source, managedFields, targetUID, isGiven] of [
    [file, plugin, undefined, true],
    [{ backupRef: { name: "b" } }, plugin, undefined, true],
    [{ location: storage, history: "h1" }, plugin, undefined, true],
    [{ scheduleRef: { name: "nightly" }, targetRevision: 5 }, plugin, undefined, true],
    [{ scheduleRef: { name: "nightly" } }, plugin, undefined, false],
    [{ location: { ...storage, lineage: "x" } }, plugin, undefined, false],
    [file, git, undefined, false],
    [file, plugin, "u-new", false],
  ] as const) {
    const asked = request({ mode: "NewCluster", source });
    const found = { ...file, uri: "s3://b/p/old.db" };
    const restore: EtcdRestore = {
      ...asked,
      metadata: { ...asked.metadata, managedFields },
      status: { phase: "Restoring", source: found, ...(targetUID && { targetUID }) },
    };
    const built = buildCluster(restore);
    const planWith = async (more: object) => {
      const annotations = { ...built.metadata.annotations, ...more };
      const made = { ...built, metadata: { ...built.metadata, uid: "u-new", annotations } };
      const { consentFor, status } = planRestore(await observe(restore, made));
      return [consentFor?.metadata.uid, status.targetUID];
    };
    assert.deepEqual(await planWith({}), isGiven ? ["u-new", undefined] : [undefined, "u-new"]);
    assert.deepEqual(await planWith({ [annotationStartConsent]: "u-new" }), [undefined, "u-new"]);
  }
});
