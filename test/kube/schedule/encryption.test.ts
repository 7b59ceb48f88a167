// Tests that a definition without spec.encryption never leads to a backup in plain text.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { parse } from "yaml";
import { api, applyObject, skip, startOperator } from "../../../rigs/kube/environment.ts";
import { until } from "../../../rigs/until.ts";
import { encrypts } from "../../../src/operator/backup/objects/jobs.ts";
import { type CronJob, resourceOf, resources } from "../../../src/operator/types/index.ts";
import "../rig/backup-jobs.ts";
import { aCluster, ended, isGone, scheduleWith } from "../rig/backups.ts";
import { makeBackup, makeSchedule } from "../rig/objects.ts";
import "../rig/server.ts";

const encryption = { recipients: ["age1a"] };
const schedules = resources.etcdBackupSchedules;
const getCronJob = (name: string) => api.get<CronJob>(resources.cronJobs, "default", name);

async function install(make: typeof makeBackup | typeof makeSchedule, age: "old" | "new") {
  const tried = make("tried", { encryption });
  const resource = resourceOf(tried.kind);
  const file = join(import.meta.dirname, `../../../crds/quoin.dev_${resource.plural}.yaml`);
  const definition = parse(readFileSync(file, "utf8"));
  const { spec } = definition.spec.versions[0].schema.openAPIV3Schema.properties;
  if (age === "old") {
    delete spec.properties.encryption;
    delete spec["x-kubernetes-validations"];
  }
  await applyObject(definition);
  await until(`the ${age} definition to be served`, async () => {
    const stored = await api.create(resource, tried, undefined, "dryRun");
    return (stored.spec.encryption === undefined) === (age === "old");
  });
}

test("status names the recipients and the lock", { skip }, async () => {
  await using _operator = startOperator();
  await aCluster();
  const spec = { encryption, lock: { period: "720h" }, deletionPolicy: "Delete" };
  await api.create(resources.etcdBackups, makeBackup("sealed", spec));
  const { status } = await ended("sealed");
  assert.partialDeepStrictEqual(status?.artifact, { ...encryption, lock: { mode: "Governance" } });
  await api.delete(resources.etcdBackups, "default", "sealed");
  await until("the locked backup to go", () => isGone(resources.etcdBackups, "sealed"));
});

test("an EtcdBackup that loses its schedule's encryption gets no Job", { skip }, async (t) => {
  t.after(() => install(makeBackup, "new"));
  await install(makeBackup, "old");
  await using _operator = startOperator();
  await api.create(schedules, makeSchedule("mixed", { encryption, immediate: true }));
  const { status } = await ended("mixed-immediate");
  assert.equal(`${status?.phase} ${status?.reason}`, "Failed EncryptionDropped");
  assert.ok(await isGone(resources.jobs, "mixed-immediate"));
  await api.delete(schedules, "default", "mixed");
});

test("a schedule that loses its encryption stores no plain text", { skip }, async (t) => {
  t.after(() => install(makeSchedule, "new"));
  {
    await using _operator = startOperator();
    await api.create(schedules, makeSchedule("plain"));
    await api.create(schedules, makeSchedule("hidden", { encryption }));
    for (const name of ["plain", "hidden"]) await scheduleWith(name, "Ready True Scheduled");
  }
  await install(makeSchedule, "old");
  await using _operator = startOperator();
  const metadata = { annotations: { "quoin.dev/encrypted": "true" } };
  await api.patch(schedules, "default", "plain", { metadata, spec: { encryption } });
  for (const name of ["plain", "hidden"])
    await scheduleWith(name, "Stalled True EncryptionDropped");
  await until("the CronJob to stop", async () => (await getCronJob("plain-backup")).spec?.suspend);
  assert.ok(encrypts((await getCronJob("hidden-backup")).spec?.jobTemplate.spec));

  await install(makeSchedule, "new");
  for (const name of ["plain", "hidden"]) {
    await api.patch(schedules, "default", name, { spec: { encryption } });
    await scheduleWith(name, "Ready True Scheduled");
    const { spec } = await getCronJob(`${name}-backup`);
    assert.deepEqual([spec?.suspend, encrypts(spec?.jobTemplate.spec)], [false, true]);
    await api.delete(schedules, "default", name);
  }
});
