/** Finds what a cluster was restored from without an ID. etcd and older releases record no parent. */

import { sequenceOf } from "../catalog/manifests.ts";
import { clusterIdOf, type Line, linesOfFamily } from "../graph/index.ts";
import type { AskedCluster } from "./compare.ts";
import { compareHashes } from "./hashes.ts";
import { isAtItsPlace, type RunningCluster } from "./running.ts";

/** An entry adds one revision at most, so only a restore gives this lead. A member reports both numbers a moment apart. */
const bumpMin = 100_000;

/** Unless its restore has compacted, the cluster still has the hash of the backup. */
export async function parentWithoutId(
  own: RunningCluster,
  lines: readonly Line[],
  { client, member, signal }: AskedCluster,
): Promise<Line | undefined> {
  if (own.identity !== undefined) return undefined;
  const lasts = lines.flatMap(
    ({ backups }) => backups.findLast(({ revision }) => revision <= member.revision) ?? [],
  );
  const restored = lasts.filter((it) => clusterIdOf(it) !== own.clusterID);
  for (const backup of restored.reverse().slice(0, 3)) {
    if ((await compareHashes(client, member.endpoint, backup, signal)) === "Same")
      return lines.find(({ backups }) => backups.includes(backup));
  }
  return member.revision - member.applied >= bumpMin ? presumedParent(own, lines) : undefined;
}

function presumedParent(own: RunningCluster, lines: readonly Line[]): Line | undefined {
  // A copied disk or a folder that was put back has the bump of its original.
  if (lines.some(({ newest }) => clusterIdOf(newest) === own.clusterID)) return undefined;
  const named = own.given && linesOfFamily(lines, own.given);
  const byLastUse = (named ?? lines).toSorted(
    (a, b) => sequenceOf(a.newest) - sequenceOf(b.newest),
  );
  return byLastUse.findLast((it) => isAtItsPlace(own, it)) ?? (named && byLastUse.at(-1));
}
