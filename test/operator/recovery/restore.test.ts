// Tests the plan and status of an EtcdRestore.

import assert from "node:assert/strict";
import { test } from "node:test";
import { buildSeedJob } from "../../../src/operator/cluster/objects/index.ts";
import { nextRequest } from "../../../src/operator/cluster/observe/recovery/requests.ts";
import {
  backupSource,
  type SourceFault,
} from "../../../src/operator/cluster/observe/recovery/source.ts";
import type { ObservedRestore } from "../../../src/operator/restore/observe.ts";
import {
  apiVersion,
  type Condition,
  controllerRef,
  type EtcdBackup,
  type EtcdCluster,
  type EtcdRestore,
  type EtcdRestoreStatus,
  type Transition,
} from "../../../src/operator/types/index.ts";
import { schedule } from "../backup/records.ts";
import { planRestore } from "../status/checked-plans.ts";

const location = { s3: { bucket: "b", prefix: "p" }, key: "shop/db/1.db", checksum: "sha256:1" };
const source = { location, uri: "s3://b/p/shop/db/1.db", revision: 5 };
const now = "2026-01-01T00:00:00Z";

function restoreOf(
  status?: EtcdRestoreStatus,
  spec: Partial<EtcdRestore["spec"]> = {},
): EtcdRestore {
  return {
    apiVersion,
    kind: "EtcdRestore",
    metadata: { name: "r1", namespace: "shop", uid: "u-r1", creationTimestamp: now },
    spec: { mode: "InPlace", clusterRef: { name: "db" }, source: { location }, ...spec },
    ...(status ? { status } : {}),
  };
}

function clusterOf(status: EtcdCluster["status"] = {}, more: Partial<EtcdCluster["spec"]> = {}) {
  const metadata = { name: "db", namespace: "shop", uid: "u-db" };
  const spec = { replicas: 3, storage: { size: "1Gi" }, ...more };
  return {
    apiVersion,
    kind: "EtcdCluster",
    metadata,
    spec,
    status: { clusterToken: "t1", ...status },
  } as EtcdCluster;
}

const available = (value: "True" | "False", since = "2025-12-31T23:00:00Z") =>
  [
    { type: "Available", status: value, lastTransitionTime: since },
  ] as unknown as readonly Condition[];

const transition = (more: Partial<Transition> = {}): Transition => ({
  kind: "Restore",
  request: "shop/r1/u-r1",
  phase: "Restoring",
  token: "t2",
  seed: "db-x",
  phases: [{ phase: "Restoring", startTime: now }],
  message: "restoring",
  ...more,
});

/** Runs reconciles until the status is stable or an object has to be created. */
function play(seen: Omit<ObservedRestore, "now">) {
  let { restore } = seen;
  for (let i = 0; i < 5; i++) {
    const decision = planRestore({ ...seen, restore, now });
    const same = JSON.stringify(decision.status) === JSON.stringify(restore.status);
    restore = { ...restore, status: decision.status };
    if (decision.make !== undefined || same || decision.requeueMs === undefined) {
      return { ...decision, phase: decision.status.phase, message: decision.status.message ?? "" };
    }
  }
  throw new Error("it never rests");
}

const found = { kind: "found", source } as const;

test("planRestore() waits for the cluster and the backup, and says that nothing was changed", () => {
  const alone = play({ restore: restoreOf(), resolution: found });
  assert.equal(alone.phase, "PreFlight");
  assert.match(alone.message, /no EtcdCluster db .*Nothing was changed.*mode NewCluster/s);
  const missing = { kind: "missing", reason: "BackupNotFound", message: "no such" } as const;
  const waiting = play({ restore: restoreOf(), cluster: clusterOf(), resolution: missing });
  assert.match(waiting.message, /BackupNotFound: no such.*Nothing was changed/s);
  const unfit = { kind: "unfit", reason: "BackupFailed", message: "is Failed" } as const;
  assert.equal(
    play({ restore: restoreOf(), cluster: clusterOf(), resolution: unfit }).phase,
    "Failed",
  );
});

test("planRestore() fails in place when the source stays missing, so that no later backup starts it", () => {
  const later = "2026-01-01T00:00:30Z";
  const statusAt = (time: string, reason: SourceFault, restore = restoreOf()) => {
    const resolution = { kind: "missing", reason, message: "none" } as const;
    const target = restore.spec.mode === "InPlace" ? { cluster: clusterOf() } : {};
    return planRestore({ restore, ...target, resolution, now: time }).status;
  };
  for (const reason of ["BackupDeleted", "ScheduleNotFound", "BackupNotFound"] as const) {
    assert.equal(statusAt("2026-01-01T00:00:29Z", reason).phase, "PreFlight");
    const failed = statusAt(later, reason);
    assert.match(failed.message ?? "", new RegExp(`^${reason}: none\nNothing was changed`));
    const arrived = play({ restore: restoreOf(failed), cluster: clusterOf(), resolution: found });
    assert.deepEqual([arrived.phase, arrived.make], ["Failed", undefined]);
    const copy = restoreOf(undefined, { mode: "NewCluster" });
    assert.equal(statusAt(later, reason, copy).phase, "PreFlight");
  }
  assert.equal(statusAt(later, "BackupNotReady").phase, "PreFlight");
});

test("planRestore() waits for a Job whose retention may delete the backup, but not for long, and not if the cluster is down", () => {
  const restore = restoreOf({ phase: "PreFlight", source, targetUID: "u-db" });
  const phaseOf = (waitedMs: number, value: "True" | "False", kind: "Job" | "CronJob" = "Job") => {
    const cluster = clusterOf({ conditions: available(value) });
    const decision = planRestore({
      restore,
      cluster,
      pruner: { kind, name: "nightly-1", waitedMs },
      now,
    });
    return `${decision.status.phase}: ${decision.status.message}`;
  };
  assert.match(phaseOf(0, "True"), /^PreFlight: .*waiting for Job nightly-1, whose retention/);
  assert.match(phaseOf(299_000, "True"), /^PreFlight/);
  assert.match(phaseOf(300_000, "True"), /^SafetyBackup/);
  assert.match(phaseOf(2_000, "True", "CronJob"), /^PreFlight/);
  assert.match(phaseOf(3_000, "True", "CronJob"), /^SafetyBackup/);
  assert.match(phaseOf(0, "False"), /^Restoring/);
});

test("planRestore() takes a safety backup before the restore, unless the cluster has no quorum", () => {
  const answering = clusterOf({ conditions: available("True") });
  const first = play({ restore: restoreOf(), cluster: answering, resolution: found });
  assert.equal(first.phase, "SafetyBackup");
  const made = first.make as EtcdBackup;
  assert.equal(made.metadata.name, "r1-safety-u-r1");
  assert.deepEqual(made.spec.destination, { s3: { bucket: "b", prefix: "p" } });
  assert.equal(made.metadata.ownerReferences, undefined, "it outlives the request");

  const restore = restoreOf(first.status);
  const safety = (phase: "Running" | "Succeeded" | "Failed"): EtcdBackup =>
    ({ ...made, status: { phase, message: "no room" } }) as EtcdBackup;
  const at = (phase: Parameters<typeof safety>[0], cluster = answering) =>
    play({ restore, cluster, safety: safety(phase) });
  assert.equal(at("Running").phase, "SafetyBackup");
  assert.equal(at("Succeeded").phase, "Restoring");
  assert.equal(at("Failed").phase, "Failed");
  assert.match(at("Failed").message, /no room.*Nothing was changed/s);
  const skip = restoreOf(undefined, { safetyBackup: { skip: true } });
  assert.equal(play({ restore: skip, cluster: answering, resolution: found }).phase, "Restoring");
  const alien = { ...made, status: { phase: "Succeeded" } } as EtcdBackup;
  const before = { ...alien, metadata: { name: "s", ownerReferences: [controllerRef(restore)] } };
  assert.equal(play({ restore, cluster: answering, safety: before }).phase, "Restoring");
  const foreign = { ...alien, metadata: { ...made.metadata, annotations: {} } };
  assert.match(
    play({ restore, cluster: answering, safety: foreign }).message,
    /EtcdBackup \S+ exists.*delete/s,
  );
});

test("planRestore() deletes an unfinished safety backup before it continues without a quorum", () => {
  const answering = clusterOf({ conditions: available("True") });
  const first = play({ restore: restoreOf(), cluster: answering, resolution: found });
  const restore = restoreOf(first.status);
  const cluster = clusterOf({ conditions: available("False") });
  const running = { ...first.make, status: { phase: "Running" } } as EtcdBackup;
  const deleting = play({ restore, cluster, safety: running });
  assert.deepEqual([deleting.phase, deleting.remove], ["SafetyBackup", running]);

  const failed = { ...running, status: { phase: "Failed" } } as EtcdBackup;
  const foreign = { ...running, metadata: { ...running.metadata, annotations: {} } };
  const leaving = { ...running, metadata: { ...running.metadata, deletionTimestamp: now } };
  for (const left of [{}, { safety: failed }, { safety: foreign }, { safety: leaving }]) {
    const { phase, remove, status } = play({ restore, cluster, ...left });
    assert.deepEqual([phase, remove, status.safetyBackup], ["Restoring", undefined, undefined]);
  }
});

test("planRestore() restores a cluster once for a name, whoever applies the request again", () => {
  const over = { phase: "Completed", restore: { source: { location } } } as const;
  const done = transition({ ...over, request: "shop/r1/u-deleted" });
  const later = transition({ ...over, request: "shop/r2/u-r2", token: "t3" });
  const past = { name: "r1", location, time: now };
  for (const status of [{ transition: done }, { transition: later, restores: [past] }]) {
    const cluster = clusterOf({ ...status, conditions: available("True") });
    const same = play({ restore: restoreOf(), cluster, resolution: found });
    assert.deepEqual([same.phase, same.make], ["Completed", undefined]);
    assert.match(
      same.message,
      /restored EtcdCluster db at 2026.*Nothing was changed.*another name/s,
    );
    const other = { ...source, location: { ...location, key: "shop/db/2.db" }, uri: "s3://b/2" };
    const elsewhere = { kind: "found", source: other } as const;
    const rejected = play({ restore: restoreOf(), cluster, resolution: elsewhere });
    assert.equal(rejected.phase, "Rejected");
    assert.match(rejected.message, /not from s3:\/\/b\/2/);
    // The newest backup of a schedule is another one by now.
    const nightly = restoreOf(undefined, { source: { scheduleRef: { name: "nightly" } } });
    assert.equal(play({ restore: nightly, cluster, resolution: elsewhere }).phase, "Completed");
    const fresh = restoreOf();
    const named = { ...fresh, metadata: { ...fresh.metadata, name: "r3", uid: "u-r3" } };
    assert.equal(play({ restore: named, cluster, resolution: found }).phase, "SafetyBackup");
  }
  const failed = clusterOf({
    transition: { ...done, phase: "Failed" },
    conditions: available("True"),
  });
  assert.equal(
    play({ restore: restoreOf(), cluster: failed, resolution: found }).phase,
    "SafetyBackup",
  );
});

test("planRestore() does not skip the safety backup for a brief outage", () => {
  const since = (time: string) => clusterOf({ conditions: available("False", time) });
  const silent = since("2025-12-31T23:59:50Z");
  const first = play({ restore: restoreOf(), cluster: silent, resolution: found });
  assert.equal(first.phase, "PreFlight");
  assert.equal(first.make, undefined);
  assert.match(first.message, /quorum.*without .*safety backup/);
  const restore = restoreOf(first.status);
  assert.ok(play({ restore, cluster: clusterOf({ conditions: available("True") }) }).make);
  assert.equal(play({ restore, cluster: since("2025-12-31T23:59:39Z") }).phase, "Restoring");
});

test("planRestore() copies the cluster's transition, with the times of all phases", () => {
  const before = restoreOf({ source, targetUID: "u-db", phase: "Restoring", phases: [] });
  const cluster = clusterOf({ transition: transition() });
  const status = planRestore({ restore: before, cluster, now }).status;
  assert.equal(status.newClusterToken, "t2");
  const done = transition({
    phase: "Completed",
    phases: [{ phase: "Completed", startTime: now, completionTime: now }],
    message: "all serve",
  });
  const end = planRestore({ restore: before, cluster: clusterOf({ transition: done }), now });
  assert.equal(end.status.phase, "Completed");
  assert.equal(end.requeueMs, undefined);
  assert.equal(end.status.conditions?.[0]?.status, "True");
  const paused = planRestore({ restore: before, cluster: clusterOf({}, { paused: true }), now });
  assert.match(paused.status.message ?? "", /remove spec\.paused/);
});

test("planRestore() refuses a second request, and a cluster made again under the same name", () => {
  const other = clusterOf({ transition: transition({ request: "shop/r0/u" }) });
  const late = play({ restore: restoreOf(), cluster: other, resolution: found });
  assert.equal(late.phase, "Rejected");
  assert.match(late.message, /restore shop\/r0\/u is under way/);
  const preparing = restoreOf({ source, phase: "SafetyBackup" });
  const early = play({ restore: restoreOf(), cluster: clusterOf(), resolution: found, preparing });
  assert.equal(early.phase, "Rejected");
  assert.match(early.message, /restore \S+ is under way \(SafetyBackup\)/);
  const again = restoreOf({ source, targetUID: "u-older", phase: "Restoring" });
  assert.match(play({ restore: again, cluster: clusterOf() }).message, /deleted and created again/);
  const taken = restoreOf({ source, targetUID: "u-db", phase: "Growing", newClusterToken: "t2" });
  const followed = clusterOf({ clusterToken: "t2", transition: transition({ request: "x" }) });
  assert.equal(play({ restore: taken, cluster: followed }).phase, "Completed");
});

test("planRestore() makes a new cluster once, with the latched source, and never touches another's", () => {
  const spec = { replicas: 1, storage: { size: "1Gi" } };
  const asked = restoreOf(undefined, { mode: "NewCluster", clusterSpec: spec });
  const begun = play({ restore: asked, resolution: found });
  const made = begun.make as EtcdCluster;
  assert.deepEqual(made.spec.bootstrap?.restore?.source, { location });
  assert.equal(made.metadata.ownerReferences, undefined);
  assert.equal(play({ restore: asked, cluster: clusterOf(), resolution: found }).phase, "Rejected");
  const restore = { ...asked, status: begun.status };
  const own: EtcdCluster = { ...made, metadata: { ...made.metadata, uid: "u-new" } };
  const seen = planRestore({ restore, cluster: own, now });
  assert.equal(seen.status.targetUID, "u-new");
  const gone = planRestore({ restore: { ...asked, status: seen.status }, now });
  assert.equal(gone.status.phase, "Failed");
  assert.equal(gone.make, undefined);
});

test("nextRequest() takes the oldest that is ready, and none until the last one has copied its outcome", () => {
  const ready: EtcdRestoreStatus = { phase: "Restoring", targetUID: "u-db", source };
  const older = restoreOf(ready);
  const newer: EtcdRestore = {
    ...older,
    metadata: {
      ...older.metadata,
      name: "r0",
      uid: "u-r0",
      creationTimestamp: "2026-01-02T00:00:00Z",
    },
  };
  const cluster = clusterOf();
  assert.equal(nextRequest(cluster, [newer, older])?.request, "shop/r1/u-r1");
  assert.equal(nextRequest(cluster, [older])?.revision, 5);
  const wrong = restoreOf({ ...ready, targetUID: "u-other" });
  assert.equal(nextRequest(cluster, [wrong]), undefined);
  assert.equal(nextRequest(cluster, [restoreOf({ ...ready, phase: "SafetyBackup" })]), undefined);
  const recorded = clusterOf({ transition: transition({ phase: "Completed" }) });
  assert.equal(nextRequest(recorded, [older, newer]), undefined);
  const told = restoreOf({ ...ready, phase: "Completed" });
  assert.equal(nextRequest(recorded, [told, newer])?.request, "shop/r0/u-r0");
});

test("backupSource() returns the artifact's location in its own storage, and none for a failed backup", () => {
  const artifact = {
    uri: source.uri,
    sizeBytes: 1,
    checksum: "sha256:1",
    revision: 5,
    compactRevision: 1,
    hashKV: 1,
    clusterID: "a",
  };
  const backup = (status: EtcdBackup["status"]): EtcdBackup =>
    ({
      apiVersion,
      kind: "EtcdBackup",
      metadata: { name: "b1" },
      spec: { clusterRef: { name: "db" }, destination: { s3: { bucket: "b", prefix: "p" } } },
      status,
    }) as EtcdBackup;
  assert.deepEqual(backupSource("b1", backup({ phase: "Succeeded", artifact })), found);
  assert.equal(backupSource("b1", backup({ phase: "Running" })).kind, "missing");
  assert.equal(backupSource("b1", backup({ phase: "Unknown", artifact })).kind, "unfit");
  const elsewhere = { ...artifact, uri: "s3://other/1.db" };
  assert.equal(
    backupSource("b1", backup({ phase: "Succeeded", artifact: elsewhere })).kind,
    "unfit",
  );
  assert.equal(backupSource("b1", undefined).kind, "missing");
});

test("planRestore() rejects a used name with another schedule or backup, also if these cannot be found", () => {
  const nightly = { scheduleRef: { name: "nightly" } };
  const past = { name: "r1", time: now, location, requestedSource: JSON.stringify(nightly) };
  const cluster = clusterOf({ restores: [past] });
  const phases = [
    nightly,
    { scheduleRef: { name: "hourly" } },
    { backupRef: { name: "gone" } },
  ].map((asked) => play({ restore: restoreOf(undefined, { source: asked }), cluster }).phase);
  assert.deepEqual(phases, ["Completed", "Rejected", "Rejected"]);
});

test("a restore in place of a hibernated cluster is rejected", () => {
  const cluster = clusterOf({ hibernation: { phase: "Hibernated", since: now } });
  const { status } = planRestore({ restore: restoreOf(), cluster, now });
  assert.equal(status.phase, "Rejected");
  assert.match(status.message ?? "", /wake EtcdCluster db/);
});

test("the keys of the request or of its source reach the restore Job and the safety backup", () => {
  const own = { identitySecretRef: { name: "own" } };
  const ofSource = { identitySecretRef: { name: "old" } };
  const status = {
    phase: "PreFlight",
    targetUID: "u-db",
    source: { ...source, encryption: ofSource },
  } as const;
  const cluster = clusterOf({ conditions: available("True") });
  for (const [spec, keys] of [
    [{}, ofSource],
    [{ encryption: own }, own],
  ] as const) {
    const safety = play({ restore: restoreOf(status, spec), cluster }).make as EtcdBackup;
    assert.deepEqual(safety.spec.encryption, keys);
    const made = play({
      restore: restoreOf(
        { phase: "PreFlight", source: status.source },
        { ...spec, mode: "NewCluster" },
      ),
    }).make as EtcdCluster;
    assert.deepEqual(made.spec.bootstrap?.restore?.encryption, keys);
    const request = nextRequest(cluster, [restoreOf({ ...status, phase: "Restoring" }, spec)]);
    assert.ok(request);
    const order = {
      member: "m",
      token: "t",
      claim: "c",
      source: { kind: "restore", restore: request.restore },
    } as const;
    const pod = buildSeedJob(cluster, order, "quoin:1").spec?.template.spec;
    assert.ok(
      pod?.containers[0]?.args?.includes("--identity-file=/etc/quoin/backup-identity/identity"),
    );
    assert.ok(pod?.volumes?.some((v) => v.secret?.secretName === keys.identitySecretRef.name));
  }
});

test("an encrypted source needs keys before the safety backup begins", () => {
  const restore = restoreOf({
    phase: "PreFlight",
    targetUID: "u-db",
    source: { ...source, uri: `${source.uri}.age` },
  });
  const cluster = clusterOf({ conditions: available("True") });
  const refused = play({ restore, cluster });
  assert.deepEqual([refused.phase, refused.make], ["Failed", undefined]);
  assert.match(refused.message, /^KeyMissing: .*identitySecretRef/s);
  const encryption = { recipients: ["age1x"] };
  const schedules = [schedule({ destination: { s3: location.s3 }, encryption })];
  const safety = play({ restore, cluster, schedules }).make as EtcdBackup;
  assert.deepEqual(safety.spec.encryption, encryption);
});
