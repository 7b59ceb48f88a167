/**
 * The names of EtcdRestores that a cluster's data has used. Backups carry them, so that a request
 * which stays in Git does not run again after a disaster. Pure. See
 * src/operator/restore/DESIGN.md#used-names.
 *
 * An entry is a digest of the cluster's and the request's names. If the restore succeeded, a digest
 * of its spec.source follows. A hundred entries take a quarter of a Job's report.
 */
import {
  type EtcdCluster,
  type EtcdRestore,
  type PastRestore,
  pastRestore,
  restoresMax,
  sideOf,
  type V1EnvVar,
} from "../../types/index.ts";
import { canonical, digestOf } from "./digest.ts";

const nameLength = 6;
const sourceLength = 3;

const shortDigest = (value: unknown, length: number): string =>
  Buffer.from(digestOf(value), "hex").toString("base64url").slice(0, length);

/** It includes the cluster's name, so that a copy of another name may use the same request name. */
const nameDigest = (cluster: EtcdCluster, name: string): string =>
  shortDigest([sideOf(cluster), name], nameLength);

/** The valid entries, one for each name. Of equal names and beyond the bound, the first ones stay. */
export function mergeUsedRestores(all: readonly string[]): string[] {
  const valid = all.filter((it) => /^[\w-]{6}([\w-]{3})?$/.test(it));
  const byName = Map.groupBy(valid, (it) => it.slice(0, nameLength));
  return [...byName.values()].flatMap((same) => same.slice(0, 1)).slice(0, restoresMax);
}

/** For a Job that stores backups. A variable, because older images refuse an unknown flag. */
export function usedRestoresEnv(cluster: EtcdCluster): V1EnvVar[] {
  const {
    transition,
    restores = [],
    inheritedRestores = [],
    failedRestores = [],
  } = cluster.status ?? {};
  const entryOf = ({ name, requestedSource }: PastRestore): string =>
    nameDigest(cluster, name) + (requestedSource ? shortDigest(requestedSource, sourceLength) : "");
  const last = pastRestore(transition);
  const value = mergeUsedRestores([
    ...(last ? [last, ...restores] : restores).map(entryOf),
    ...inheritedRestores,
    ...failedRestores.map(entryOf),
  ]).join(",");
  return value ? [{ name: "BACKUP_USED_RESTORES", value }] : [];
}

/**
 * How the clusters that had this data before have used the request's name. `Other` means that the
 * request had another source, or did not succeed.
 */
export function inheritedUse(
  cluster: EtcdCluster,
  { metadata, spec }: EtcdRestore,
): "Same" | "Other" | undefined {
  const name = nameDigest(cluster, metadata.name);
  const entry = cluster.status?.inheritedRestores?.find((it) => it.startsWith(name));
  if (entry === undefined) return undefined;
  return entry === name + shortDigest(canonical(spec.source), sourceLength) ? "Same" : "Other";
}
