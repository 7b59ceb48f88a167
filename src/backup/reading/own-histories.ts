/** Tells a running cluster's histories from those of other clusters of its name. Does no I/O. */

import type { ArchivedHistory } from "../archive/index.ts";
import { aboutRivals } from "../choice/rivals.ts";
import {
  clusterIdOf,
  type Graph,
  idUnlessLate,
  isSameLog,
  lineOf,
  type Narrowing,
  restoresOf,
  rivalsOf,
  type StoredState,
  select,
} from "../graph/index.ts";

/** What a cluster reports about itself, or a stored state about its cluster. Both are hexadecimal. */
export interface ClusterIds {
  /** Clusters with equal peer URLs and tokens share it. */
  readonly clusterId: string;
  /** The ID of the data. Absent if it is missing or late, because it then proves no difference. */
  readonly dataId?: string | undefined;
}

export const idsOf = (state: StoredState): ClusterIds => ({
  clusterId: clusterIdOf(state),
  dataId: idUnlessLate(state),
});

export interface OwnSearch extends ClusterIds, Pick<Narrowing, "lineage"> {
  /** The history that the user has named. */
  readonly history: string | undefined;
}

export interface OwnHistories {
  /** Those that the IDs do not rule out, oldest first. With a named history, only those of its log. */
  readonly histories: readonly ArchivedHistory[];
  /** The last of them, or else the named one, with the others of its log. */
  readonly lastLog: readonly ArchivedHistory[];
  /** The IDs also fit a cluster that may have run beside or after the last of them. */
  readonly isAmbiguous: boolean;
  readonly warnings: readonly string[];
}

export function ownHistories(graph: Graph, search: OwnSearch): OwnHistories {
  const mayBeOwn = (state: StoredState): boolean => {
    const { clusterId, dataId } = idsOf(state);
    return (
      BigInt(`0x${clusterId}`) === BigInt(`0x${search.clusterId}`) &&
      (dataId === undefined || search.dataId === undefined || dataId === search.dataId)
    );
  };
  const { lines, states } = select(graph, search);
  const fitting = graph.own.contents.histories.filter((it) => states.has(it) && mayBeOwn(it));
  const last = fitting.findLast(({ id }) => (search.history ?? id) === id);
  if (last === undefined) return { histories: [], lastLog: [], isAmbiguous: false, warnings: [] };
  const line = lineOf(graph, last);
  const others = [...rivalsOf(graph, line, graph.lines), ...restoresOf(graph, line)];
  const isAmbiguous = others.some(({ newest }) => mayBeOwn(newest));
  const lastLog = fitting.filter((it) => isSameLog(it, last));
  return search.history === undefined
    ? {
        histories: fitting,
        lastLog,
        isAmbiguous,
        warnings: aboutRivals(graph, last, lines).map(String),
      }
    : { histories: lastLog, lastLog, isAmbiguous, warnings: [] };
}
