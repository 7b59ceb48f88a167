// Tests the Job of a handover, and what a closed cluster means for its schedule and its deletion.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseOptions } from "../../../rigs/storage/backup-options.ts";
import { type ArchiverStatus, handoverStatusMessage } from "../../../src/backup/index.ts";
import { archiverReplicas } from "../../../src/operator/backup/objects/archiver.ts";
import { isSuspended } from "../../../src/operator/backup/objects/cron-job.ts";
import {
  buildHandoverJob,
  finalBackupFinalizer,
} from "../../../src/operator/cluster/objects/index.ts";
import { loggedHandover } from "../../../src/operator/cluster/observe/handover.ts";
import { planFinalBackup } from "../../../src/operator/cluster/plan/final-backup.ts";
import {
  type ArchiveStatus,
  type ClusterHandover,
  type EtcdCluster,
  isIdleWithCluster,
} from "../../../src/operator/types/index.ts";
import { ago, cluster, done, image, observedSchedule, schedule } from "../backup/records.ts";
import { planSchedule } from "../status/checked-plans.ts";

const handover: ClusterHandover = {
  id: "x",
  standby: "west/demo",
  phase: "HandedOver",
  since: ago(9),
  revision: 7,
};
const handedOver = cluster({ handover });
const standby = cluster({ standby: { state: "Following" }, clusterID: undefined as never });
const continuous = { continuous: {}, rpoSeconds: 60 };

function statusFor(of: EtcdCluster, archive: ArchiveStatus, status?: ArchiverStatus) {
  const observed = observedSchedule({
    cluster: of,
    schedule: schedule(continuous, { archive }),
    backups: [done("last", 10, "verified")],
    archiver: { pod: { isReportDue: true, status } },
  });
  return planSchedule(observed).status;
}

test("the Job dials the members by name, has the login, and has no deadline and no key", () => {
  const base = cluster({ tls: { client: "Operator", peer: "Operator" } });
  const secured = { ...base, spec: { ...base.spec, auth: { secretRef: { name: "root" } } } };
  const encrypted = schedule({ ...continuous, encryption: { recipients: ["age1x"] } });
  for (const phase of ["Preparing", "Reopening"] as const) {
    const order = { handover: { ...handover, phase }, schedule: encrypted };
    const { spec } = buildHandoverJob(secured, order, image);
    const { args = [], env = [] } = spec?.template.spec?.containers[0] ?? {};
    const own = phase === "Preparing" ? "hand-over --id=x --standby=west/demo" : "reopen --id=x";
    assert.match(
      args.join(" "),
      new RegExp(
        `^backup ${own} --cluster=shop/demo --endpoints=https://demo-a-0.demo-peer\\S+ --cluster-id=c1 --cacert=`,
      ),
    );
    const plain = buildHandoverJob(cluster(), order, image).spec?.template.spec?.containers[0];
    assert.equal(parseOptions(plain?.args?.slice(1) ?? [], {}).kind, args[1]);
    assert.doesNotMatch(args.join(" "), /encrypt|lineage/);
    assert.ok(env.some(({ name }) => name === "BACKUP_PASSWORD"));
    assert.equal(spec?.activeDeadlineSeconds, undefined);
  }
});

test("only well-formed fields of the Job's last status are read", () => {
  const line = (status: unknown): string => JSON.stringify({ msg: handoverStatusMessage, status });
  const lines = [
    line({ state: "Preparing" }),
    line({ state: "Stored", revision: 7, problem: 1 }),
    "text",
  ];
  assert.deepEqual(loggedHandover(lines), { state: "Stored", revision: 7 });
  assert.equal(loggedHandover([line(null)]), undefined);
});

test("the schedule of a cluster that has handed over is idle, and misses no objective", () => {
  const { conditions = [], archive } = statusFor(handedOver, { completeTime: ago(9) });
  const told = conditions
    .filter((it) => it.reason === "HandedOver")
    .map((it) => `${it.type} ${it.status}`);
  assert.deepEqual(
    [told, archive?.lagSeconds],
    [["BackupReady True", "Archiving False"], undefined],
  );
  const closed = cluster({ handover: { ...handover, phase: "Closed" } });
  const all = [closed, handedOver, standby];
  assert.deepEqual(
    all.map((it) => isSuspended(schedule(), it)),
    [false, true, true],
  );
  assert.deepEqual(
    all.map((it) => archiverReplicas(schedule(), it)),
    [1, 1, 0],
  );
});

test("a side that has become the standby misses no objective", () => {
  const { conditions = [] } = statusFor(standby, { completeTime: ago(9) });
  const told = conditions.find((it) => it.type === "BackupReady");
  assert.ok(told && isIdleWithCluster(told), told?.reason);
});

test("a successor is recorded although no member answers, and forgotten by a standby", () => {
  const successor = { cluster: "west/demo", revision: 5 };
  const found = statusFor(cluster(), { history: "h1" }, { state: "Starting", successor }).archive;
  assert.deepEqual(found, { history: "h1", successor });
  assert.deepEqual(statusFor(standby, { history: "h1", successor }).archive, { history: "h1" });
});

test("a cluster that has handed over is deleted without a final backup", () => {
  const { metadata, spec } = handedOver;
  const deleted = {
    ...handedOver,
    metadata: { ...metadata, finalizers: [finalBackupFinalizer], deletionTimestamp: ago(0) },
    spec: { ...spec, finalBackup: { scheduleRef: { name: "nightly" } } },
  };
  const { step } = planFinalBackup({ cluster: deleted, schedule: schedule() }, ago(0));
  assert.deepEqual(step, { kind: "hold", isPresent: false });
});
