/** Classifies a running cluster that continues no stored line (DESIGN.md). Does no I/O. */

import { type Line, lineageRefsOf, overlap } from "../graph/index.ts";
import { hasItsId, membersKeepLogFor, numberOf, type RunningCluster } from "./running.ts";

/** How the cluster came to begin a new line. record.ts turns that into what a backup records. */
export type Beginning =
  /** A copied disk, or a rolled-back data directory. */
  | { readonly kind: "Forked"; readonly originals: readonly Line[] }
  /** A replaced machine is back, and all of its backups have expired. */
  | { readonly kind: "Returned"; readonly successor: Line }
  /** Without `parent`, the data comes from a snapshot that this name does not have. */
  | { readonly kind: "Restored"; readonly parent: Line | undefined; readonly isHandedOver: boolean }
  /** It was probably restored, and no ID proves it. `parent` is its likely source, or ran in its place. */
  | { readonly kind: "ProbablyRestored"; readonly parent: Line | undefined }
  /** A first start, or an emptied disk. */
  | { readonly kind: "New" };

/** What the members and the storage have shown about a restore. */
export interface RestoreFacts {
  readonly parent: Line | undefined;
  /** The cluster has taken over from its parent by a handover. */
  readonly isHandedOver: boolean;
  /** The likely parent, if nothing proves one. It never lets retention delete. */
  readonly guessed?: Line | undefined;
  /** Its log is too short for its revision, so it has not begun empty. */
  readonly showsRestore?: boolean;
}

export function classify(
  own: RunningCluster,
  lines: readonly Line[],
  source: RestoreFacts,
): Beginning {
  // A fork and a returned machine still name the parents that they had before. They are checked
  // first, because as restored clusters they could replace other lines and delete their backups.
  const originals = lines.filter((it) => hasItsId(own, it) || membersKeepLogFor(own, it));
  if (originals.length > 0) return { kind: "Forked", originals };
  const successor = lines.find((it) => comesAfter(it, own));
  if (successor !== undefined) return { kind: "Returned", successor };
  const { parent, isHandedOver, guessed } = source;
  if (guessed !== undefined) return { kind: "ProbablyRestored", parent: guessed };
  if (parent !== undefined || own.identity?.parentRevision !== undefined)
    return { kind: "Restored", parent, isHandedOver };
  return source.showsRestore ? { kind: "ProbablyRestored", parent: undefined } : { kind: "New" };
}

/** Whether the line was restored from the cluster, or has replaced it. */
function comesAfter({ record, newest }: Line, { identity }: RunningCluster): boolean {
  const earlier = [...(record?.replaces ?? []), ...(newest.origin?.identity?.parents ?? [])];
  return identity !== undefined && earlier.some((it) => numberOf(it, identity.id) > 0);
}

/**
 * The stored line that the members name as their parent, directly or through clusters that stored
 * nothing. Of several matching lines, one with a backup at the restored revision is preferred.
 */
export function namedParent(own: RunningCluster, lines: readonly Line[]): Line | undefined {
  const { parents = [], parentRevision = 0 } = own.identity ?? {};
  const hasRevision = (line: Line): boolean =>
    line.backups.some(({ revision }) => revision === parentRevision);
  // If the members know their parent's ID, a matching lineage proves nothing, because an emptied
  // cluster has that lineage too. The exception is a backup at the restored revision that an older
  // tool stored without an ID.
  const isSource = ({ backups }: Line): boolean =>
    backups.some((it) => it.revision === parentRevision && it.origin?.identity === undefined);
  const refsTo = (line: Line): string[] => [
    ...line.ids,
    ...line.histories.map(({ id }) => id),
    ...(parents.length === 0 || isSource(line) ? lineageRefsOf(line) : []),
  ];
  for (const ref of [...parents, ...own.parentRefs]) {
    const named = lines.filter((it) => refsTo(it).includes(ref));
    if (named.length > 0) return named.findLast(hasRevision) ?? named.at(-1);
  }
  // After a restore by etcdutl from a snapshot without an ID, the members know only the restored
  // revision.
  return parents.length === 0 && parentRevision > 1 ? lines.findLast(isSource) : undefined;
}

/** The last line with the lineage of a backup that the members remember. */
export const parentByLineage = (
  { parentRefs }: RunningCluster,
  lines: readonly Line[],
): Line | undefined => lines.findLast((it) => overlap(lineageRefsOf(it), parentRefs));
