// The library by which Flux and Helm wait judges what the operator writes.

import assert from "node:assert/strict";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { buildTools, execute } from "../../../rigs/commands.ts";
import { planBackup } from "../../../src/operator/backup/plan/backup.ts";
import { inPhase } from "../../../src/operator/restore/plan/status.ts";
import {
  apiVersion,
  type EtcdBackup,
  type EtcdRestore,
  type RestorePhase,
} from "../../../src/operator/types/index.ts";
import * as records from "../../operator/backup/records.ts";
import { resting, unfinished } from "../../operator/health/states.ts";

const [tools] = await buildTools(["flux-apply"]);

/** kstatus' verdict on each object, by its name here. */
async function verdicts(objects: object): Promise<Record<string, string | undefined>> {
  using folder = mkdtempDisposableSync(join(tmpdir(), "quoin-kstatus-"));
  const documents = Object.values(objects).map((it) => JSON.stringify(it));
  writeFileSync(join(folder.path, "all.yaml"), documents.join("\n"));
  const { code, stdout, output } = await execute([`${tools}/flux-apply`, "status", folder.path]);
  assert.equal(code, 0, output);
  const lines = stdout.split("\n");
  return Object.fromEntries(Object.keys(objects).map((name, index) => [name, lines[index]]));
}

for (const [title, reach] of Object.entries(resting)) {
  test(`kstatus waits for nothing of ${title}`, async () => {
    assert.deepEqual(await verdicts(await reach()), {
      cluster: "Current",
      schedule: "Current",
      continuous: "Current",
      suspended: "Current",
      user: "Current",
      changedUser: "Current",
      role: "Current",
    });
  });
}

for (const [title, reach] of Object.entries(unfinished)) {
  test(`kstatus does not accept ${title}`, async () => {
    const { cluster } = await verdicts(reach());
    assert.match(cluster ?? "", /^(InProgress|Failed)$/);
  });
}

test("kstatus waits for a backup until its Job has ended", async () => {
  const afterJob = (change: Parameters<typeof records.job>[0]): EtcdBackup => {
    const { backup, cluster, job, image, nowMs } = records;
    const observed = { backup: backup(), cluster: cluster(), job: job(change), nowMs };
    return backup({}, planBackup({ ...observed, defaultImage: image }).status);
  };
  const backups = {
    InProgress: afterJob({}),
    Current: afterJob({ state: "complete", report: records.success() }),
    Failed: afterJob({ state: "failed", report: records.failure("BucketMissing") }),
  };
  assert.deepEqual(Object.values(await verdicts(backups)), Object.keys(backups));
});

test("kstatus waits for a restore until it has ended", async () => {
  const restore: EtcdRestore = {
    apiVersion,
    kind: "EtcdRestore",
    metadata: { name: "r", namespace: "shop", generation: 1 },
    spec: { mode: "InPlace", clusterRef: { name: "demo" }, source: { backupRef: { name: "one" } } },
  };
  const during = (phase: RestorePhase): EtcdRestore => ({
    ...restore,
    status: inPhase(restore, phase, "", records.ago(0)),
  });
  const restores = {
    InProgress: during("Growing"),
    Current: during("Completed"),
    Failed: during("Rejected"),
  };
  assert.deepEqual(Object.values(await verdicts(restores)), Object.keys(restores));
});
