// The definition of an older version, and objects that it has stored.

import { api, applyAll, documents } from "../../../rigs/kube/environment.ts";
import { until } from "../../../rigs/until.ts";
import { type EtcdCluster, resources } from "../../../src/operator/types/index.ts";

export const oldObjects = (): EtcdCluster[] =>
  documents("test/kube/testdata/old-version/objects.yaml") as EtcdCluster[];

export async function storeOldObjects(): Promise<void> {
  await applyAll("test/kube/testdata/old-version/crd.yaml");
  await until("the old definition to be served", async () => {
    await api.list(resources.etcdClusters);
    return true;
  });
  for (const object of oldObjects()) {
    const { metadata } = await api.create(resources.etcdClusters, object);
    if (object.status === undefined) continue;
    await api.replaceStatus(resources.etcdClusters, { ...object, metadata });
  }
}
