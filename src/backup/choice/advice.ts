/**
 * The advice of a writer's warning. Does no I/O.
 * Terms: src/backup/graph/DESIGN.md#terms
 */

import type { Graph, Line } from "../graph/index.ts";
import type { Manifest } from "../types.ts";

/** The storage as the writer has left it. */
export interface StorageAfterWrite {
  readonly graph: Graph;
  /** For the commands in the advice. */
  readonly uri: string;
  readonly nowMs: number;
  /** The Kubernetes that the writer runs in. */
  readonly site?: string | undefined;
  /** Set by `copy`: the backups that it may copy from the first storage. */
  readonly originals?: readonly Manifest[];
}

/**
 * Says which backups belong to the line, and where the manual explains their deletion. It gives no
 * command. The writer itself may be the drill or the emptied cluster, and its user would then paste a
 * command that deletes production's backups.
 */
export function aboutDeleting(
  { originals = [] }: StorageAfterWrite,
  line: Line,
  [oldest]: readonly Manifest[],
): string {
  const label = oldest?.origin?.line ? `the ID ${line.id}` : `the lineage ${oldest?.lineage}`;
  const isCopiedAgain = originals.some((it) => oldest && labelOf(it) === labelOf(oldest));
  const where = isCopiedAgain ? " in both storages" : "";
  return `That cluster's backups have ${label}${where}. Only if it is gone for good, see docs/quoin-backup.md#delete-another-clusters-backups.`;
}

const labelOf = ({ origin, lineage }: Manifest): string => origin?.line?.id ?? lineage;
