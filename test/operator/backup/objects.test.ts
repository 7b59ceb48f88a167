// Tests the Jobs and CronJobs of backups.

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { stringify } from "yaml";
import { buildCronJob, buildExtraBackup } from "../../../src/operator/backup/objects/cron-job.ts";
import { buildDeleteJob, buildSaveJob } from "../../../src/operator/backup/objects/jobs.ts";
import type { EtcdBackupScheduleSpec } from "../../../src/operator/types/index.ts";
import { planBackup } from "../status/checked-plans.ts";
import { backup, cluster, job, nowMs, schedule, success } from "./records.ts";

const full: Partial<EtcdBackupScheduleSpec> = {
  destination: {
    s3: {
      endpoint: "https://s3.example.com:9000",
      bucket: "b",
      prefix: "p",
      region: "r",
      forcePathStyle: true,
      credentialsSecretRef: { name: "keys" },
      caSecretRef: { name: "ca" },
    },
  },
  timeZone: "Europe/Berlin",
  compression: "gzip",
  verify: "Restore",
  retention: { keepLast: 3, maxAge: "720h", keepDaily: 7, keepWeekly: 4, keepMonthly: 12 },
  successfulBackupsHistoryLimit: 10,
  failedBackupsHistoryLimit: 0,
  activeDeadlineSeconds: 600,
  job: {
    resources: { limits: { memory: "256Mi" } },
    tolerations: [{ key: "db", operator: "Exists" }],
    nodeSelector: { disk: "ssd" },
    imagePullSecrets: [{ name: "other" }],
    serviceAccountName: "backups",
    scratchSize: "4Gi",
  },
};

test("a Job gets days and weeks as hours", () => {
  const jobOf = (maxAge: string, period: string, window: string) => {
    const spec = { ...full, retention: { maxAge }, lock: { period }, continuous: { window } };
    return buildCronJob(schedule(spec), cluster(), "quoin:dev").spec?.jobTemplate.spec;
  };
  assert.deepEqual(jobOf("30d", "1d", "2w"), jobOf("720h", "24h", "336h"));
});

test("builders make the objects of testdata/backup-objects.yaml", () => {
  const destination = { pvc: { claimName: "shelf", subPath: "etcd" } };
  const stored = backup({ destination }, { lineage: "lin" });
  const docs = [
    buildSaveJob(backup({ destination }), cluster(), "quoin:dev"),
    buildDeleteJob(stored, "shop/demo/x.db", undefined, "quoin:dev"),
    buildCronJob(schedule(full), cluster(), "quoin:dev"),
  ];
  const actual = docs.map((o) => stringify(o, { aliasDuplicateObjects: false })).join("---\n");
  const path = new URL("../testdata/backup-objects.yaml", import.meta.url).pathname;
  if (process.env["REWRITE"]) writeFileSync(path, actual);
  assert.equal(actual, readFileSync(path, "utf8"));
});

test("a Job's deadline follows the quota, and a drill requests the disk that the data needs", () => {
  const members = [
    { name: "a", leader: true, learner: false, healthy: true, dbSizeBytes: 2 ** 30 },
  ];
  const base = cluster({ members });
  const job = { resources: { limits: { cpu: "1" } } };
  const large = {
    ...base,
    spec: { ...base.spec, job, etcdOptions: { quotaBackendBytes: 8 * 2 ** 30 } },
  };
  const built = (spec: Parameters<typeof backup>[0]) => {
    const made = buildSaveJob(backup(spec), large, "quoin:dev").spec;
    return [made?.activeDeadlineSeconds, made?.template.spec?.containers[0]?.resources];
  };
  assert.deepEqual(built({ activeDeadlineSeconds: 3600 }), [4 * 3600, job.resources]);
  const drill = { ...job.resources, requests: { "ephemeral-storage": "4Gi" } };
  assert.deepEqual(built({ activeDeadlineSeconds: 60, verify: "Restore" }), [60, drill]);
  const resources = { limits: { "ephemeral-storage": "2Gi" } };
  assert.deepEqual(built({ verify: "Restore", job: { resources } })[1], resources);
});

test("a trial restore's request is not rounded up beyond the 10Gi that Autopilot admits", () => {
  const requested = (dataGiB: number): string | undefined => {
    const dbSizeBytes = dataGiB * 2 ** 30;
    const members = [{ name: "a", leader: true, learner: false, healthy: true, dbSizeBytes }];
    const { spec } = buildSaveJob(backup({ verify: "Restore" }), cluster({ members }), "quoin:dev");
    return spec?.template.spec?.containers[0]?.resources?.requests?.["ephemeral-storage"];
  };
  assert.deepEqual([0, 2.6, 2.7, 3.3, 3.4].map(requested), ["1Gi", "8Gi", "10Gi", "10Gi", "16Gi"]);
});

test("a schedule's keys and the cluster's ancestors reach its Jobs", () => {
  const encrypted = schedule({
    encryption: { recipients: ["age1a"], identitySecretRef: { name: "key" } },
  });
  const restored = cluster({ ancestors: ["b", "a"] });
  for (const spec of [
    buildCronJob(encrypted, restored, "quoin:dev").spec?.jobTemplate.spec,
    buildSaveJob(buildExtraBackup(encrypted, "nightly-immediate"), restored, "quoin:dev").spec,
  ]) {
    const { containers = [], volumes = [] } = spec?.template.spec ?? {};
    const { args = [], env = [], volumeMounts = [] } = containers[0] ?? {};
    assert.ok(args.includes("--encrypt-to=age1a"));
    assert.ok(args.includes("--identity-file=/etc/quoin/backup-identity/identity"));
    assert.ok(volumes.some((v) => v.secret?.secretName === "key"));
    assert.ok(volumeMounts.some((m) => m.mountPath === "/etc/quoin/backup-identity"));
    assert.equal(env.find((e) => e.name === "BACKUP_ANCESTORS")?.value, "b,a");
  }
});

test("a backup that asks for encryption fails if its Job stored plain text", () => {
  const encryption = { recipients: ["age1a"] };
  const phase = (report: ReturnType<typeof success>) =>
    planBackup({
      backup: backup({ encryption }),
      cluster: cluster(),
      job: job({ report }),
      defaultImage: "quoin:dev",
      nowMs,
    }).status?.phase;
  assert.equal(phase(success()), "Failed");
  assert.equal(phase(success({ encryption })), "Succeeded");
});
