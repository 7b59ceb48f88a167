/** Tells after a save what a restore would now do, so that bad news does not wait for the disaster. Does no I/O. */

import type { ArchiveContents } from "../archive/index.ts";
import { ambiguityIn } from "../choice/choose.ts";
import { choiceOfLine } from "../choice/sentences.ts";
import { graphOf, type Line, sourcesOf } from "../graph/index.ts";
import { baseName } from "../object-keys.ts";
import type { Manifest } from "../types.ts";

export interface Outlook {
  readonly warning?: string;
  readonly remark?: string;
}

const besideParent =
  "This cluster is a restored copy, and a restore now takes its data. If its parent still serves, give the copy a name of its own, and delete its backups under this one.";
const fromAnotherName =
  "This cluster was restored. If its parent has another name in this storage, a restore of that name refuses to choose until the parent stores again.";

export function outlookOf(before: ArchiveContents, manifest: Manifest): Outlook {
  const { key, sizeBytes } = manifest;
  const objects = {
    key,
    artifact: { key, sizeBytes, modifiedMs: 0 },
    isHidden: false,
    records: [],
  };
  const added = { ...objects, kind: "manifest", manifest, isForeign: false } as const;
  const contents = { ...before, backups: [...before.backups, added] };
  const graph = graphOf({ prefix: key.slice(0, -baseName(key).length), contents });
  const ambiguity = ambiguityIn(graph);
  if (ambiguity !== undefined) return { warning: ambiguity };
  const { lines } = graph;
  const own = lines.find(({ backups }) => backups.includes(manifest));
  const isKept = (it: Line): boolean =>
    it !== own && it.backups.length > 0 && !(own && sourcesOf(graph, own, "replaced").includes(it));
  const other = lines.findLast(isKept);
  if (own === undefined) return {};
  const isFirst = lines.length === 1 && own.backups.length === 1;
  if (isFirst && manifest.origin?.identity?.parents) return { remark: fromAnotherName };
  if (other === undefined) return {};
  const kept = `Retention leaves the other backups of this name until you delete them: ${choiceOfLine(graph, other)}.`;
  if (own.record?.replaces?.length || sourcesOf(graph, own, "replaced").length > 0)
    return { remark: kept };
  if (own.record?.parent !== undefined) return { remark: `${besideParent} ${kept}` };
  return {
    warning:
      "This cluster lacks the data that was saved before, as after an emptied disk or a folder that was put back. " +
      `A restore now takes this cluster's data. ${kept}`,
  };
}
