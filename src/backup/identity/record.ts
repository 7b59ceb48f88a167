/**
 * The line and the labels that a writer records, for each case (DESIGN.md). Does no I/O.
 *
 * The writer is a `save` or an archiver. The labels are the lineage and the `ancestors`.
 */

import { ancestorsMax } from "../catalog/manifests.ts";
import {
  areAtOnePlace,
  type Graph,
  type Labels,
  type Line,
  lineOfLineage,
  linesOfFamily,
  overlap,
  type StoredState,
  sourcesOf,
  unique,
  withReplaced,
} from "../graph/index.ts";
import type { LineRecord } from "../types.ts";
import type { Beginning } from "./classify.ts";
import { hasItsLabel, isAtSameAddress, nextName, type RunningCluster } from "./running.ts";

export interface OwnLine extends Labels {
  readonly line: LineRecord;
}

/**
 * A record names the newest replaced lines, and their records name the older ones. With a restore
 * every night, a monthly rule keeps two lines and deletes the 30 between them. The later of the two
 * must then still name the earlier.
 */
const replacedMax = 40;

/** Every object repeats the record of its line, so that retention cannot delete the evidence. */
export function continuedRecord(graph: Graph, own: RunningCluster, line: Line): OwnLine {
  const parent = line.record?.parent;
  const replaces = replacedIds(graph, line);
  const { lineage, ancestors } = own.givenLabels ?? defaultLabelsOf(own, line);
  return {
    lineage,
    ...(ancestors && { ancestors }),
    line: {
      id: line.id,
      since: line.since,
      ...(parent && { parent }),
      ...(replaces.length > 0 && { replaces }),
      ...(line.record?.isNew && { isNew: true }),
    },
  };
}

/** A record also names lines that are no longer stored. */
const replacedIds = (graph: Graph, line: Line): readonly string[] =>
  line.record?.replaces ?? sourcesOf(graph, line, "replaced").map(({ id }) => id);

/**
 * The labels of a writer without `--lineage`. They stay the same, even if another program saves the
 * cluster under a given lineage.
 */
function defaultLabelsOf({ clusterID }: RunningCluster, { states, newest }: Line): Labels {
  const isDefault = ({ lineage, schedule }: StoredState): boolean =>
    lineage.startsWith(clusterID) || schedule?.endsWith(lineage) === true;
  // Objects that record their line come first, because a downgraded tool records none and begins a
  // lineage of its own.
  const recorded = states.findLast((it) => it.origin?.line !== undefined && isDefault(it));
  return recorded ?? states.findLast(isDefault) ?? newest;
}

/** How a new line is related to the stored ones. */
interface Relations {
  readonly since: number;
  /** It is recorded, and shows that the user has picked this source among the stored lines. */
  readonly parent?: Line | undefined;
  /** Its labels become the `ancestors` of a default lineage, which makes both one family. */
  readonly relative?: Line | undefined;
  /** The lines whose backups retention may delete. The first gives its default lineage to the new line. */
  readonly replaced?: readonly Line[];
  /** It is recorded, and keeps the line from superseding the earlier ones of its lineage. */
  readonly isNew?: boolean;
}

/** `since` is the sequence of the line's first object. */
export function newRecord(
  graph: Graph,
  own: RunningCluster,
  beginning: Beginning,
  since: number,
): OwnLine {
  return recordOf(graph, own, relationsOf(graph, own, beginning, since));
}

function relationsOf(
  graph: Graph,
  own: RunningCluster,
  beginning: Beginning,
  since: number,
): Relations {
  switch (beginning.kind) {
    case "New":
      // An ID that is not late shows an empty start by itself.
      return { since, isNew: graph.lines.length > 0 && (own.identity?.isLate ?? !own.identity) };
    case "Forked":
      // A rolled-back data directory joins its original's family, so that a restore takes the later
      // of the two. A copy at another address or site does not.
      return { since, relative: beginning.originals.find((it) => areAtOnePlace(own, it)) };
    case "Returned":
      // Its line is placed before its successor's, so that it cannot supersede the cluster that
      // replaced it.
      return { since: beginning.successor.since - 1 };
    case "ProbablyRestored":
      // The guess is not recorded as the parent. A later restore from that parent would replace
      // this line as its sibling, and retention would delete backups because of a guess.
      return { since, relative: beginning.parent };
    case "Restored": {
      const { parent } = beginning;
      // A `--lineage` outside the parent's family means that the copy is not meant to continue in
      // its parent's place.
      const continuesInPlaceOfParent =
        own.givenLabels === undefined ||
        (parent !== undefined && labelledLines(graph, own).includes(parent));
      return {
        since,
        parent: continuesInPlaceOfParent ? parent : undefined,
        relative: relativesOf(graph, own, parent)[0],
        replaced: replacedByRestore(graph, own, beginning),
      };
    }
  }
}

/**
 * Only a restored cluster replaces other lines, and so lets retention delete their backups. It
 * replaces:
 *
 *   1. its parent, if it has taken over by a handover
 *   2. the lines that ran at its address, and have a common ancestor with it
 *   3. the newest line with its `--lineage`, if that ran at its address and `isMeantToReplace` holds
 *   4. whatever those have replaced
 *
 * Say A is restored in place as B. The target was wrong, so A is restored again as C. Then C
 * replaces its parent A and its sibling B. A drill D from A runs elsewhere, so D replaces nothing,
 * and nothing replaces D.
 */
function replacedByRestore(
  graph: Graph,
  own: RunningCluster,
  { parent, isHandedOver }: Extract<Beginning, { kind: "Restored" }>,
): Line[] {
  const relatives = relativesOf(graph, own, parent).filter(
    (it) => (it === parent && isHandedOver) || ranAtSameAddress(graph, own, it),
  );
  const labelled = labelledLines(graph, own)
    .slice(-1)
    .filter((it) => ranAtSameAddress(graph, own, it) && isMeantToReplace(own, parent, it));
  return withReplaced(graph, [...relatives, ...labelled]);
}

/** The parent, and then the lines that share an ancestor with the cluster, newest first. */
function relativesOf({ lines }: Graph, own: RunningCluster, parent: Line | undefined): Line[] {
  const ancestors = own.identity?.parents ?? [];
  const isRelative = ({ record, ids, newest }: Line): boolean =>
    (parent !== undefined && record?.parent === parent.id) ||
    overlap(ancestors, [...ids, ...(newest.origin?.identity?.parents ?? [])]);
  return unique([parent, ...lines.filter(isRelative).reverse()]);
}

/** The lines that `--lineage` means. */
const labelledLines = ({ lines }: Graph, { givenLabels }: RunningCluster): Line[] =>
  givenLabels === undefined ? [] : linesOfFamily(lines, givenLabels);

/** Whether the line ran at the cluster's address. If it records no address, an equal label counts as one. */
function ranAtSameAddress(graph: Graph, own: RunningCluster, line: Line): boolean {
  if (line.addressHashes.length > 0) return isAtSameAddress(own, line);
  return own.givenLabels === undefined
    ? hasItsLabel(own, line)
    : labelledLines(graph, own).includes(line);
}

/**
 * Whether the restored data is meant to replace the line. That holds for data from this storage,
 * and for a snapshot of etcd, which names no parent.
 *
 * A parent ID that is not stored is ambiguous. The data may come from another storage. Or the
 * cluster may have started empty and then been recovered, and must not delete the backups of the
 * real data. So that case counts only if the command gives an ancestor that is new to the line.
 */
function isMeantToReplace(own: RunningCluster, parent: Line | undefined, line: Line): boolean {
  if (parent !== undefined || own.identity?.parents === undefined) return true;
  return (own.givenLabels?.ancestors ?? []).some((it) => !labelsOf(line).includes(it));
}

const labelsOf = ({ lineages, newest }: Line): string[] => [
  ...lineages,
  ...(newest.ancestors ?? []),
];

function recordOf(graph: Graph, own: RunningCluster, relations: Relations): OwnLine {
  const { since, parent, replaced = [], isNew } = relations;
  const labels = own.givenLabels ?? newDefaultLabels(graph, own, relations);
  const stored = graph.lines.map(({ id }) => id);
  const named = graph.lines.flatMap((it) => [it.record?.parent, ...replacedIds(graph, it)]);
  const taken = unique([...stored, ...named]);
  const newestFirst = graph.lines.filter((it) => replaced.includes(it)).reverse();
  // These IDs name no stored line. They are kept so that a replaced cluster is recognised if it
  // returns, and because a second storage may still have its backups.
  const remembered = newestFirst
    .flatMap((it) => [...it.ids, ...replacedIds(graph, it)])
    .filter((it) => !stored.includes(it));
  const ids = unique([...newestFirst.map(({ id }) => id), ...remembered]);
  const replaces = ids.slice(0, replacedMax);
  // The cluster ID is part of the name, because a second storage may keep lines that this one has
  // deleted. With the lineage alone, two clusters could have the same line ID there.
  const stem = own.identity?.id ?? lineOfLineage(`${labels.lineage} ${own.clusterID}`);
  return {
    ...labels,
    line: {
      id: nextName(stem, taken),
      since,
      ...(parent && { parent: parent.id }),
      ...(replaces.length > 0 && { replaces }),
      ...(isNew && { isNew }),
    },
  };
}

/**
 * The labels of a new line without `--lineage`. It inherits the lineage of the line that it
 * replaces. The default schedule is named after the lineage, so retention then continues over both
 * lines.
 */
function newDefaultLabels({ lines }: Graph, own: RunningCluster, relations: Relations): Labels {
  const [replaced] = relations.replaced ?? [];
  const lineage = replaced
    ? defaultLabelsOf(own, replaced).lineage
    : nextName(own.defaultLineage, lines.flatMap(labelsOf));
  const ancestors = unique(relations.relative ? labelsOf(relations.relative) : [])
    .filter((it) => !replaced?.lineages.includes(it))
    .slice(0, ancestorsMax);
  return { lineage, ...(ancestors.length > 0 && { ancestors }) };
}
