/** Lists the backups that running restores use. They must not be deleted. */
import { storageKey, storageUri } from "../../cluster/objects/index.ts";
import type { KubeReader } from "../../runtime/index.ts";
import {
  type BackupDestination,
  type EtcdCluster,
  type EtcdRestore,
  isFinal,
  resources,
} from "../../types/index.ts";

export interface Chosen {
  readonly uri: string;
  /** The restore's name for messages, such as `EtcdRestore back-to-monday`. */
  readonly by: string;
}

/** Covers one namespace. Rejects with KubeError if the API server does not answer. */
export async function chosenBackups(
  api: KubeReader,
  namespace: string | undefined,
  signal: AbortSignal,
): Promise<readonly Chosen[]> {
  const [restores, clusters] = await Promise.all([
    api.list<EtcdRestore>(resources.etcdRestores, { namespace, signal }),
    api.list<EtcdCluster>(resources.etcdClusters, { namespace, signal }),
  ]);
  return [...restores.items.flatMap(chosenBy), ...clusters.items.flatMap(chosenFor)];
}

function chosenBy({ metadata, status }: EtcdRestore): Chosen[] {
  if (status?.source === undefined || (status.phase && isFinal(status.phase))) return [];
  return [{ uri: status.source.uri, by: `EtcdRestore ${metadata.name}` }];
}

/** Covers bootstrap restores, and restores whose EtcdRestore was deleted. */
function chosenFor({ metadata, status }: EtcdCluster): Chosen[] {
  const { phase, restore } = status?.transition ?? {};
  if (restore === undefined || (phase && isFinal(phase))) return [];
  const { location } = restore.source;
  if (location.key === undefined) return [];
  const uri = storageUri(location, location.key);
  return [{ uri, by: `the restore of EtcdCluster ${metadata.name}` }];
}

/** The sorted keys of the chosen backups that are in these storages. */
export const chosenKeys = (
  chosen: readonly Chosen[],
  ...storages: BackupDestination[]
): string[] => {
  const keys = chosen.flatMap(({ uri }) => storages.map((it) => storageKey(it, uri)));
  return [...new Set(keys.filter((key) => key !== undefined))].sort();
};
