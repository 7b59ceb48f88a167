// Deletes a test's namespace, and brings its objects back as Velero does.

import type { KubeObject, Service, Volume } from "../../src/operator/types/index.ts";
import { kubectl, prepareNamespace } from "../rig/index.ts";

/** The namespace is empty afterwards, apart from the operator. */
export const loseNamespace = prepareNamespace;

/** In the order in which Velero creates them. The operator's own objects have another label. */
const kinds = [
  ["pvc,secret"],
  ["service,cronjob", "-l=app.kubernetes.io/managed-by=quoin-operator"],
  ["etcdbackup,etcdbackupschedule,etcdcluster,etcdrestore,etcdrole,etcduser"],
  ["pdb,statefulset", "-l=app.kubernetes.io/managed-by=quoin-operator"],
];

/** Keeps the volumes' data. The objects get new UIDs, and lose their status and their owners. */
export async function restoreNamespace(namespace: string): Promise<void> {
  const saved: KubeObject[] = [];
  for (const args of kinds) {
    saved.push(...JSON.parse(await kubectl(["-n", namespace, "get", ...args, "-o=json"])).items);
  }
  const volumes = saved.flatMap((it) => (it as Volume).spec?.volumeName ?? []);
  const patchVolumes = (spec: object) =>
    kubectl(["patch", "pv", ...volumes, "--type=merge", "-p", JSON.stringify({ spec })]);
  await patchVolumes({ persistentVolumeReclaimPolicy: "Retain" });
  await loseNamespace(namespace);
  await patchVolumes({ claimRef: { uid: null, resourceVersion: null } });
  const list = { apiVersion: "v1", kind: "List", items: saved.map(copyOf) };
  await kubectl(["create", "-f", "-"], JSON.stringify(list));
}

function copyOf({ status: _, metadata, ...object }: KubeObject): KubeObject {
  const { name, namespace, labels, annotations = {} } = metadata;
  const kept = Object.entries(annotations).filter(
    ([key]) => !/^(pv|volume)\.(beta\.)?kubernetes/.test(key),
  );
  const { clusterIP, clusterIPs: _all, ...spec } = (object as Service).spec ?? {};
  return {
    ...object,
    ...(object.kind === "Service" && clusterIP !== "None" ? { spec } : {}),
    metadata: { name, namespace, labels, annotations: Object.fromEntries(kept) },
  } as KubeObject;
}
