/**
 * Reports to a writer what else its name holds, besides the backup that a restore takes. Does no
 * I/O.
 *
 * The writer is the `save` or `copy` that has just stored a backup.
 *
 * Terms: src/backup/graph/DESIGN.md#terms
 */

import {
  aliasesOf,
  type Edge,
  type Graph,
  hasInferredParent,
  type Line,
  lineOf,
  nameOf,
  onlyLookAlike,
  parentElsewhere,
  sourcesOf,
  unprunedBy,
} from "../graph/index.ts";
import type { Manifest } from "../types.ts";
import { type JobText, joined, option, say } from "../wording.ts";
import { aboutDeleting, type StorageAfterWrite } from "./advice.ts";
import { choiceOf, choiceOfLine } from "./sentences.ts";

export interface OtherLines {
  readonly warning?: JobText;
  /** Information that needs no action. */
  readonly remark?: JobText;
}

/** `backup` is the one that has just been stored. */
export function aboutOtherLines(written: StorageAfterWrite, backup: Manifest): OtherLines {
  const { graph } = written;
  const own = lineOf(graph, backup);
  const { remark } = aboutOtherName(graph, own);
  if (graph.lines.length === 1 && remark !== undefined) return { remark };
  const { remark: kept } = aboutUnpruned(written, backup);
  if (kept === undefined) return {};
  const hasEdge = (kind: Edge["kind"]): boolean => sourcesOf(graph, own, kind).length > 0;
  const hasReplaced = own.record?.replaces !== undefined || hasEdge("replaced");
  if (graph.lines.length === 1 || hasReplaced) return { remark: kept };
  if (hasInferredParent(graph, own)) return { remark: say`${afterGuess} ${kept}` };
  if (own.record?.parent !== undefined || hasEdge("restored"))
    return { remark: say`${besideParent} ${kept}` };
  return {
    warning: joined([
      "This cluster lacks the data that was saved before, as after an emptied disk or a rolled-back data directory.",
      "A restore now takes this cluster's data. If that is a mistake, bring the earlier data back, and delete this cluster's backups.",
      kept,
    ]),
  };
}

/** Names the last line with backups that this backup's cluster will never prune. */
function aboutUnpruned(written: StorageAfterWrite, backup: Manifest): OtherLines {
  const { graph } = written;
  const unpruned = unprunedBy(graph, backup);
  const line = graph.lines.findLast(({ backups }) => backups.some((it) => unpruned.has(it)));
  if (line === undefined) return {};
  const backups = line.backups.filter((it) => unpruned.has(it));
  const newest =
    line === lineOf(graph, backup)
      ? choiceOf(backups.at(-1) as Manifest)
      : choiceOfLine(graph, line);
  return {
    remark: say`Retention leaves the other backups of this name until you delete them: ${newest ?? ""}. ${aboutDeleting(written, line, backups)}`,
  };
}

const besideParent =
  "This cluster was restored from one that ran elsewhere, and a restore now takes its data. If its parent still serves, give the copy a name of its own, and delete its backups under this one.";
const afterGuess =
  "This cluster was probably restored from the earlier one of this name, so a restore now takes its data. If the two are unrelated, give this one a name of its own, and delete its backups under this one.";

/** Reported only with a line's first backup, when a forgotten `--cluster` is still easy to correct. */
function aboutOtherName(graph: Graph, own: Line): OtherLines {
  if (own.backups.length > 1) return {};
  const [alias] = aliasesOf(graph, own);
  if (alias !== undefined && onlyLookAlike(graph, own, alias)) {
    return {
      remark: say`The backups under ${option("cluster", nameOf(alias))} have the same cluster ID and addresses. They may be this cluster's, or another's with equal settings.`,
    };
  }
  if (alias !== undefined)
    return {
      remark: say`This cluster also has backups here under ${option("cluster", nameOf(alias))}.`,
    };
  const parent = parentElsewhere(graph, own);
  if (parent === undefined) return {};
  return {
    remark: `This cluster was restored from ${nameOf(parent)}. A restore of that name refuses to choose until it stores again.`,
  };
}
