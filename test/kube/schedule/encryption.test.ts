// Tests what the status of an encrypted and locked backup says.

import assert from "node:assert/strict";
import { test } from "node:test";
import { api, skip, startOperator } from "../../../rigs/kube/environment.ts";
import { until } from "../../../rigs/until.ts";
import { resources } from "../../../src/operator/types/index.ts";
import "../rig/backup-jobs.ts";
import { aCluster, ended, isGone } from "../rig/backups.ts";
import { makeBackup } from "../rig/objects.ts";
import "../rig/server.ts";

const encryption = { recipients: ["age1a"] };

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
