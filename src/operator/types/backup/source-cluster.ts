/** Tells which cluster a restore's backup is of. Clusters are written as `<namespace>/<name>`. */

import { parseArtifactKey } from "../../../backup/index.ts";
import type { EtcdCluster } from "../cluster/cluster.ts";
import type { RestoreSource } from "../generated/spec.ts";
import { sideOf } from "../pair/pair.ts";

/** The cluster in the path of a backup that Quoin has stored. Undefined for any other file. */
export function clusterOfFile(path: string): string | undefined {
  const name = parseArtifactKey(path.split("/").slice(-3).join("/"));
  return name && `${name.namespace}/${name.cluster}`;
}

/** The sides of a pair take turns with the same data, so both count. */
export const isOwnName = (target: EtcdCluster, cluster: string | undefined): boolean =>
  cluster !== undefined && [sideOf(target), ...(target.spec.pair?.sides ?? [])].includes(cluster);

/**
 * The cluster that was backed up. `key` is the file that a backupRef or a scheduleRef has led to.
 * Undefined while that is not known, and for a file that names no cluster, such as a snapshot of
 * etcd.
 */
export function backedUpCluster(
  target: EtcdCluster,
  { location }: RestoreSource,
  key?: string,
): string | undefined {
  if (location === undefined) return key && folderOf(key);
  if (location.key === undefined) return location.cluster ?? sideOf(target);
  const folder = folderOf(location.key);
  return isOwnName(target, folder) ? folder : clusterOfFile(location.key);
}

const folderOf = (key: string): string | undefined => /([^/]+\/[^/]+)\/[^/]+$/.exec(key)?.[1];

/**
 * Whether a restore in place may replace the target's data with that of `backedUp`. `named` is
 * spec.sourceCluster. It names the cluster, so it consents to no other one that a reused name of a
 * backup or a schedule may lead to.
 */
export function isExpectedSource(
  target: EtcdCluster,
  backedUp: string | undefined,
  named: string | undefined,
): boolean {
  if (backedUp === undefined) return true;
  return named === undefined ? isOwnName(target, backedUp) : named === backedUp;
}
