/**
 * What a running cluster reports about itself, and how that matches a stored line. Does no I/O.
 * Terms: src/backup/graph/DESIGN.md#terms
 */

import { type Labels, type Line, overlap } from "../graph/index.ts";
import type { DataIdentity } from "../types.ts";

/** The cluster whose backup or log is about to be stored. This folder calls it `own`. */
export interface RunningCluster {
  /** `<namespace>/<cluster>/`. */
  readonly prefix: string;
  /** Hexadecimal. */
  readonly clusterID: string;
  /** Undefined for etcd and older releases. */
  readonly identity: DataIdentity | undefined;
  /**
   * The histories for which the members keep their Raft log until an archiver has stored it. A
   * restore clears this list.
   */
  readonly retainedHistories: readonly string[];
  /** References to the histories and backups that the data descends from (../graph/parents.ts). */
  readonly parentRefs: readonly string[];
  readonly addressHashes: readonly string[];
  readonly site?: string | undefined;
  /** The labels on the command line. Undefined without `--lineage`. */
  readonly givenLabels: Labels | undefined;
  /** The lineage without `--lineage`. A new line adds a number if it is taken. */
  readonly defaultLineage: string;
}

export const hasItsId = ({ identity }: RunningCluster, line: Line): boolean =>
  identity !== undefined && line.ids.includes(identity.id);

/**
 * Whether the members keep their log for one of the line's histories. It shows that they, or the
 * disk that they were copied from, have written that history. It does not compare any data.
 */
export const membersKeepLogFor = ({ retainedHistories }: RunningCluster, line: Line): boolean =>
  line.histories.some(({ id }) => retainedHistories.includes(id));

/** It ignores the site, so it also holds for the same Service in another Kubernetes. */
export const isAtSameAddress = ({ addressHashes }: RunningCluster, line: Line): boolean =>
  overlap(addressHashes, line.addressHashes);

export const hasItsLabel = (
  { givenLabels, defaultLineage }: RunningCluster,
  { lineages }: Line,
): boolean =>
  lineages.some((it) =>
    givenLabels ? it === givenLabels.lineage : numberOf(it, defaultLineage) > 0,
  );

/** 1 for the stem itself, N for `stem.N`, and 0 for any other name. */
export function numberOf(name: string, stem: string): number {
  if (name === stem) return 1;
  return (name.startsWith(`${stem}.`) && Number(name.slice(stem.length + 1))) || 0;
}

/**
 * The stem, or `stem.N` after the highest taken number. It is not random, so two writers that begin
 * at once agree.
 */
export function nextName(stem: string, taken: readonly string[]): string {
  const last = Math.max(0, ...taken.map((it) => numberOf(it, stem)));
  return last === 0 ? stem : `${stem}.${last + 1}`;
}
