// Compares the validation of a schedule with that of a CronJob.

import assert from "node:assert/strict";
import { test } from "node:test";
import { api, skip } from "../../../rigs/kube/environment.ts";
import { KubeError } from "../../../src/operator/runtime/index.ts";
import { type KubeObject, resourceOf } from "../../../src/operator/types/index.ts";
import { makeSchedule } from "../rig/objects.ts";
import "../rig/server.ts";

const schedules = [
  ...["@daily", "@midnight", "@annually", "@Daily", "@daily ", "@reboot", ""],
  ...["@every 1h30m", "@every 0", "@every 1d", "@every", "@every 9999999h"],
  ...[" 0\t3  * * * ", "0  24 * * *", "007 +3 * * 00", "1,,2, , * * *", "*-5 ? * * *"],
  ...["59 23 31 12 6", "60 * * * *", "* * 32 * *", "* * * 0 *", "* * * 13 *", "* * * mon *"],
  ...["*/05 * * * *", "*/0 * * * *", "*/2/2 * * * *", "*/99999999999999999999 * * * *"],
  ...["9-10 5-5 * * *", "10-9 * * * *", "0 1,22-2/2 * * *", "1-2-3 * * * *", "0 0 L * *"],
  ...["0 0 * FEB-apr 1-Fri", "0 0 * nov-feb *", "0 0 * * mon-sun", "0 0 * 4-mar *"],
  ...["TZ=UTC 0 3 * * *", "CRON_TZ=UTC @daily"],
];
const zones = [
  ...["UTC", "Etc/GMT+1", "EST5EDT", "America/Argentina/Buenos_Aires", "America/Port-au-Prince"],
  ...["Europe/Berln", "europe/berlin", "Europe", "CEST", "UTC+1", "+01:00", "Local", "./UTC", ""],
];

function cronJob(spec: object): KubeObject {
  const pod = { restartPolicy: "Never", containers: [{ name: "c", image: "i" }] };
  return {
    apiVersion: "batch/v1",
    kind: "CronJob",
    metadata: { name: "tried", namespace: "default" },
    spec: { ...spec, jobTemplate: { spec: { template: { spec: pod } } } },
  };
}

async function isValid(object: KubeObject): Promise<boolean> {
  try {
    await api.create(resourceOf(object.kind), object, undefined, "strictDryRun");
    return true;
  } catch (error) {
    if (error instanceof KubeError && error.status === 422) return false;
    throw error;
  }
}

// The API server's own verdict on a CronJob is the expected value.
test("a schedule and a time zone are valid if a CronJob takes them", { skip }, async () => {
  for (const spec of [
    ...schedules.map((schedule) => ({ schedule })),
    ...zones.map((timeZone) => ({ schedule: "0 3 * * *", timeZone })),
  ]) {
    const objects = [makeSchedule("tried", spec), cronJob(spec)];
    const [ours, theirs] = await Promise.all(objects.map(isValid));
    assert.equal(ours, theirs, JSON.stringify(spec));
  }
});
