/**
 * Builds and parses the references in `origin.parents`. Members remember them as plain strings. Does no I/O.
 *
 *   HISTORY                     the data has a part of this archived log
 *   backup-HASH                 it comes from a backup of this name and lineage that has no history
 *   stray-HASH                  that backup may be of an emptied cluster, so its lineage proves nothing
 *   promoted-HISTORY-REVISION   it was a standby, and left the log there
 *   restore-HASH-BUMP           this restore of several members has added that bump
 *
 * Terms: src/backup/graph/DESIGN.md#terms
 */

import { clusterPrefix, shortHash } from "../object-keys.ts";
import type { Manifest } from "../types.ts";
import type { Line, PromotionPoint } from "./types.ts";

type Recorded = Pick<Manifest, "origin">;

export const lineageRef = (prefix: string, lineage: string): string =>
  `backup-${shortHash(`${prefix}${lineage}`)}`;

export const lineageRefOf = ({ cluster, lineage }: Manifest): string =>
  lineageRef(clusterPrefix(cluster.namespace, cluster.name), lineage);

export const lineageRefsOf = ({ prefix, lineages }: Line): string[] =>
  lineages.map((it) => lineageRef(prefix, it));

export const promotionRef = ({ history, revision }: PromotionPoint): string =>
  `promoted-${history}-${revision}`;

/** The last one first. */
export function promotionsIn(parents: readonly string[] = []): PromotionPoint[] {
  return parents.flatMap((parent) => {
    const [, history, revision] = /^promoted-(\w+)-(\d+)$/.exec(parent) ?? [];
    return history === undefined ? [] : [{ history, revision: Number(revision) }];
  });
}

/** Records the bump of a restore of several members. `restore` is any text that all of them agree on. */
export const bumpRef = (restore: string, bump: number | ""): string =>
  `restore-${shortHash(restore)}-${bump}`;

export function bumpIn(parents: readonly string[] = [], restore: string): number | undefined {
  const start = bumpRef(restore, "");
  const found = parents.find((it) => it.startsWith(start));
  return found === undefined ? undefined : Number(found.slice(start.length));
}

/** The references, and then the IDs of the data's parents. Only the IDs show a restore by etcdutl. */
export const parentsOf = ({ origin }: Recorded): string[] => [
  ...(origin?.parents ?? []),
  ...(origin?.identity?.parents ?? []),
];

/** The parents of a cluster that is restored from this backup, nearest first. */
export function parentRefsOf(backup: Manifest): string[] {
  const { archive, origin, key, quoinVersion } = backup;
  // A stray backup is no base of any history, although the name may have had one. Its cluster may
  // then have started empty under the old lineage. A backup is no stray only if its Job listed the
  // storage and saw no other history, or if it is of release 0.1.0.
  const isStray = origin ? origin.others?.length !== 0 : quoinVersion !== "0.1.0";
  const stray = isStray ? [`stray-${shortHash(key)}`] : [];
  const own = archive?.histories.length ? archive.histories : [...stray, lineageRefOf(backup)];
  return [...new Set([...own, ...(origin?.parents ?? [])])];
}

/** The references that prove descent. If the data comes from a stray backup, references to a lineage do not. */
export const refsProvingDescent = (parents: readonly string[]): readonly string[] =>
  parents.some((it) => it.startsWith("stray-"))
    ? parents.filter((it) => !it.startsWith("backup-"))
    : parents;
