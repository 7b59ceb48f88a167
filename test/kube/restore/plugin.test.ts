// Tests how `kubectl quoin` finds backups, against a real API server. The Jobs' output is simulated.

import assert from "node:assert/strict";
import { test } from "node:test";
import { api, skip, startOperator } from "../../../rigs/kube/environment.ts";
import { endings } from "../../../rigs/kube/kubelet.ts";
import {
  annotationStartConsent,
  type EtcdCluster,
  resources,
} from "../../../src/operator/types/index.ts";
import { fails } from "../rig/backup-jobs.ts";
import { quoin } from "../rig/plugin.ts";
import "../rig/server.ts";

test("kubectl quoin backup list shows its Job's failure, and removes the Job", {
  skip,
}, async () => {
  endings.set("list-job", () => fails("BucketMissing"));
  const { code, text } = await quoin("backup list --storage=s3://b --image=quoin:1 --timeout=1m");
  assert.deepEqual([code, text], [1, "kubectl quoin: BucketMissing: it was BucketMissing\n"]);
  const labelSelector = "quoin.dev/component=list-job";
  assert.deepEqual((await api.list(resources.jobs, { labelSelector })).items, []);
});

async function assertConsent(): Promise<void> {
  const { metadata } = await api.get<EtcdCluster>(resources.etcdClusters, "default", "orders");
  assert.equal(metadata.annotations?.[annotationStartConsent], metadata.uid);
}

test("--wait shows a wrong key, and a second restore corrects it", { skip }, async () => {
  await using _operator = startOperator();
  endings.set("seed-job", (pod) =>
    pod.spec?.containers[0]?.args?.includes("--key=wrong.db")
      ? fails("ArtifactMissing")
      : { exitCode: 0, message: "" },
  );
  const restore =
    "restore orders --size=1Gi --replicas=1 --wait --timeout=2m --storage=s3://backups";
  const failure = /ArtifactMissing.*kubectl quoin backup list/s;
  assert.match((await quoin(`${restore}/wrong.db --name=guess`, failure)).text, failure);
  await assertConsent();
  const { code, text } = await quoin(`${restore.replace("1Gi", "2Gi")}/right.db`);
  assert.match(text, /EtcdRestore guess continues.*Completed from s3:\/\/backups\/right.db/s);
  assert.equal(code, 0);
  const { spec } = await api.get<EtcdCluster>(resources.etcdClusters, "default", "orders");
  assert.equal(spec.storage.size, "2Gi");
  await assertConsent();
  assert.match((await quoin(`${restore}/right.db`)).text, /EtcdCluster orders exists/);
  await api.delete(resources.etcdClusters, "default", "orders");
});
