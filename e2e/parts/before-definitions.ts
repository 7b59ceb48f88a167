// The operator is upgraded before its CRDs.

import assert from "node:assert/strict";
import { generateX25519Identity, identityToRecipient } from "age-encryption";
import { managedCondition, resources } from "../../src/operator/types/index.ts";
import {
  api,
  Backups,
  installOperator,
  kubectl,
  operatorMetrics,
  type TestCluster,
  until,
} from "../rig/index.ts";
import { currentManifest } from "../rig/operator.ts";

const name = "meanwhile";

/** Installs today's operator under the CRDs of an earlier release, and then today's CRDs. */
export async function upgradeBeforeDefinitions(cluster: TestCluster): Promise<void> {
  const { namespace } = cluster;
  const documents = currentManifest().split(/^---$/m);
  await installOperator(
    documents.filter((it) => !/^kind: CustomResourceDefinition$/m.test(it)).join("---"),
  );
  await until("the cluster to wait", async () => managedCondition(await cluster.get()));
  assert.match(await operatorMetrics(), /^quoin_cluster_definition_outdated\{.*\} 1$/m);

  const spec = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "100Mi" } } };
  const claim = { apiVersion: "v1", kind: "PersistentVolumeClaim", metadata: { name }, spec };
  await kubectl(["-n", namespace, "apply", "-f", "-"], JSON.stringify(claim));
  const recipients = [await identityToRecipient(await generateX25519Identity())];
  const backups = new Backups(namespace, cluster.name);
  await backups.makeSchedule(name, {
    schedule: "0 0 1 1 *",
    immediate: true,
    destination: { pvc: { claimName: name } },
    encryption: { recipients },
  });
  await until("the schedule to wait", async () => managedCondition(await backups.schedule(name)));
  assert.deepEqual(await backups.of(name), []);
  await assert.rejects(api.get(resources.cronJobs, namespace, `${name}-backup`), { status: 404 });

  await kubectl(["apply", "--server-side", "-f", "crds"]);
  const { status } = await backups.succeeded(`${name}-immediate`);
  assert.deepEqual(status?.artifact?.recipients, recipients);
  await until("the wait to end", async () => managedCondition(await cluster.get()) === undefined);
  await backups.kubectl("delete", "etcdbackupschedule", name);
}
