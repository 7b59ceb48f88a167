/** Lists a cluster's EtcdBackups, with which a quorum recovery compares its survivor. */

import { orUndefined } from "../../../runtime/index.ts";
import { type EtcdBackup, type EtcdCluster, resources } from "../../../types/index.ts";
import type { ObserveContext } from "../context.ts";

/** Reads nothing unless an incident is open. Throws KubeError. */
export async function observeBackups(
  { metadata: { namespace, name }, status }: EtcdCluster,
  { reader, signal }: ObserveContext,
): Promise<EtcdBackup[]> {
  if (status?.incident === undefined) return [];
  const list = await orUndefined(
    reader.list<EtcdBackup>(resources.etcdBackups, { namespace, signal }),
  );
  return list?.items.filter(({ spec }) => spec.clusterRef.name === name) ?? [];
}
