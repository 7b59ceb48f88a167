/**
 * Finds what a cluster was restored from, if no ID shows it. etcd and older releases record no
 * parent.
 * Terms: src/backup/graph/DESIGN.md#terms
 */

import { newestFirst, sequenceOf } from "../catalog/manifests.ts";
import {
  clusterIdOf,
  type Graph,
  hasStoredSince,
  type Line,
  linesOfFamily,
  restoresOf,
} from "../graph/index.ts";
import type { Manifest } from "../types.ts";
import { parentByLineage } from "./classify.ts";
import type { ClusterConnection } from "./compare.ts";
import { compareHashes } from "./hashes.ts";
import { isAtSameAddress, membersKeepLogFor, type RunningCluster } from "./running.ts";

/**
 * A revision this far above the applied index shows a restore with a bump, because an entry adds at
 * most one revision. The margin is wide, because a member reports the two numbers a moment apart.
 */
const bumpMin = 100_000;
/** Each makes the member read all of its data. */
const hashesMax = 3;

/**
 * The parent of a cluster without an ID. Retention may delete by this result, so it needs evidence:
 * the hash of another cluster's backup, or a bump together with a new cluster ID. A restore with a
 * bump compacts, and leaves no hash to compare.
 */
export async function parentWithoutId(
  own: RunningCluster,
  lines: readonly Line[],
  connection: ClusterConnection,
): Promise<Line | undefined> {
  if (own.identity !== undefined) return undefined;
  const { member } = connection;
  const lastBackups = lines.flatMap(
    ({ backups }) => backups.findLast(({ revision }) => revision <= member.revision) ?? [],
  );
  const ofOthers = lastBackups.filter((it) => clusterIdOf(it) !== own.clusterID).reverse();
  const byHash = await lineWithHash(lines, ofOthers, connection);
  if (byHash !== undefined || member.revision - member.applied < bumpMin) return byHash;
  // With a known cluster ID, the bump may be an old one, which a copied disk or a rolled-back data
  // directory has kept.
  if (lines.some(({ newest }) => clusterIdOf(newest) === own.clusterID)) return undefined;
  if (own.givenLabels === undefined) return lastAtSameAddress(own, lines);
  const labelled = linesOfFamily(lines, own.givenLabels);
  return lastAtSameAddress(own, labelled) ?? byLastUse(labelled).at(-1);
}

/**
 * Guesses the line whose place a restored cluster has taken, if nothing proves its parent. That is
 * the last line at its address, or else the last one whose revision it has reached. The guess
 * guides restores, and never lets retention delete.
 */
export async function guessedParent(
  own: RunningCluster,
  lines: readonly Line[],
  connection: ClusterConnection,
): Promise<Line | undefined> {
  // With `--lineage`, the user has named the cluster's family. A guess then only tells a restored
  // cluster from an emptied one, which is needless if the members report a restore.
  if (own.givenLabels !== undefined && own.identity?.parentRevision !== undefined) return undefined;
  // The members know their parent's ID, but no stored line has it. The parent may be a cluster that
  // lost its data, started empty under a new ID, and stored nothing under that ID.
  if (own.identity?.parents !== undefined) return parentByLineage(own, lines);
  const { member } = connection;
  const revision = own.identity?.parentRevision ?? member.revision;
  const reached = lines.filter(({ backups }) => (backups.at(-1)?.revision ?? 0) <= revision);
  if (wasRestored(own, connection))
    return lastAtSameAddress(own, lines) ?? byLastUse(reached).at(-1);
  if (own.identity !== undefined) return undefined;
  // With its old token, a restored etcd has its old cluster ID.
  const earlier = lines
    .flatMap(({ backups }) => backups)
    .filter((it) => clusterIdOf(it) === own.clusterID && it.revision <= member.revision)
    .sort(newestFirst);
  const source = await lineWithHash(lines, earlier, connection);
  return source && (lastAtSameAddress(own, lines) ?? source);
}

/**
 * Returns the line of an etcd that has probably run between the named parent and this cluster.
 *
 * Say Quoin cluster A is restored into etcd, and that etcd is later restored into Quoin cluster B.
 * etcd keeps A's ID in its snapshots without knowing it. So B names A as its parent, although its
 * data is etcd's.
 */
export function etcdInBetween(
  own: RunningCluster,
  lines: readonly Line[],
  named: Line | undefined,
): Line | undefined {
  const { identity, givenLabels } = own;
  if (givenLabels !== undefined || identity?.parents === undefined) return undefined;
  const { parentRevision = 0 } = identity;
  if (named?.backups.some(({ revision }) => revision === parentRevision)) return undefined;
  const mayBeBetween = (line: Line): boolean =>
    line.ids.length === 0 &&
    line.backups.some(({ revision }) => revision <= parentRevision) &&
    (named === undefined || (named.since < line.since && !hasStoredSince(named, line)));
  // The candidates are the line that stored last, and the last line at this address.
  return [byLastUse(lines).at(-1), lastAtSameAddress(own, lines)].find(
    (it) => it && mayBeBetween(it),
  );
}

export function wasRestored({ identity }: RunningCluster, { member }: ClusterConnection): boolean {
  if (identity !== undefined && !identity.isLate) return identity.parentRevision !== undefined;
  // An entry adds one revision at most, and the first entries of a cluster add none.
  return member.revision > member.applied + 1;
}

/**
 * Corrects a false match. A cluster without an ID that is restored with an old token has the
 * cluster ID of `earlier`, and seems to continue it.
 *
 * Say A is restored as B with a new token, and B is later restored with A's token. The new cluster
 * matches A, but is the successor of B. Returns B, provided that A has stored nothing since B
 * began.
 */
export async function actualPredecessor(
  graph: Graph,
  own: RunningCluster,
  earlier: Line,
  connection: ClusterConnection,
): Promise<Line | undefined> {
  const { member } = connection;
  const isKnown = own.identity !== undefined || membersKeepLogFor(own, earlier);
  if (isKnown || own.givenLabels !== undefined || member.possiblyStale) return undefined;
  const silentSince = (line: Line): boolean =>
    line.since > earlier.since && !hasStoredSince(earlier, line);
  const descendants = restoresOf(graph, earlier).filter(silentSince);
  const here = lastAtSameAddress(own, descendants);
  if (here !== undefined) return here;
  const revision = earlier.backups.at(-1)?.revision ?? 0;
  // The cluster's log is too short for all the revisions since that backup, so it was restored with
  // a bump. The reused token may also be that of an old drill, which has no descendant. So any
  // restored line counts.
  if (member.revision - revision > member.applied + 1) {
    const restored = graph.lines.filter((it) => descendants.includes(it) || it.newest.ancestors);
    return byLastUse(restored.filter(silentSince)).at(-1);
  }
  const last = byLastUse(descendants).at(-1);
  if (last === undefined) return undefined;
  // A drill has its source's hash too, so a match at the restored revision proves nothing. Only a
  // backup with the later line's own writes shows that the cluster comes from that line.
  const [first] = last.backups;
  const forkedAt = Math.max(
    revision,
    first?.origin?.identity?.parentRevision ?? first?.revision ?? 0,
  );
  const beyond = last.backups.filter(
    (it) => forkedAt < it.revision && it.revision <= member.revision,
  );
  return await lineWithHash([last], beyond.slice(-1), connection);
}

/** The line of the first of these backups whose hash the cluster has. */
async function lineWithHash(
  lines: readonly Line[],
  backups: readonly Manifest[],
  { client, member, signal }: ClusterConnection,
): Promise<Line | undefined> {
  for (const backup of backups.slice(0, hashesMax)) {
    if ((await compareHashes(client, member.endpoint, backup, signal)) === "Same")
      return lines.find((it) => it.backups.includes(backup));
  }
  return undefined;
}

const byLastUse = (lines: readonly Line[]): Line[] =>
  lines.toSorted((a, b) => sequenceOf(a.newest) - sequenceOf(b.newest));

const lastAtSameAddress = (own: RunningCluster, lines: readonly Line[]): Line | undefined =>
  byLastUse(lines).findLast((it) => isAtSameAddress(own, it));
