/**
 * The commands that a writer's warning offers. Does no I/O.
 * Terms: src/backup/graph/DESIGN.md#terms
 */

import { shellWord } from "../../lib/text/printable.ts";
import type { Graph, Line } from "../graph/index.ts";
import type { Manifest } from "../types.ts";

/** The storage as the writer has left it. */
export interface StorageAfterWrite {
  readonly graph: Graph;
  /** For the commands in the advice. */
  readonly uri: string;
  readonly nowMs: number;
  /** Set by `copy`: the first storage, and the backups that it may copy from there, oldest first. */
  readonly source?: { readonly uri: string; readonly backups: readonly Manifest[] };
}

/**
 * Advice on deleting these backups. The command names only the oldest, so that running it by
 * mistake loses least.
 */
export function howToDelete(
  { uri, source }: StorageAfterWrite,
  line: Line,
  backups: readonly Manifest[],
): string {
  const oldest = backups[0] as Manifest;
  const label = oldest.origin?.line ? `the ID ${line.id}` : `the lineage ${oldest.lineage}`;
  const which = backups.length === 1 ? "the only one" : `the oldest of ${backups.length}`;
  // The writer itself may be the drill or the emptied cluster, so only the user knows whose backups
  // are expendable.
  const advice = `Only if you no longer need the backups with ${label}: ${deleteCommand(uri, oldest)} deletes ${which} for good.${aboutFlags(uri)}`;
  const original = source?.backups.find((it) => labelOf(it) === labelOf(oldest));
  if (source === undefined || original === undefined) return advice;
  return `${advice} They are copied again unless you also delete them in the first storage: ${deleteCommand(source.uri, original)}.${aboutFlags(source.uri)}`;
}

const labelOf = ({ origin, lineage }: Manifest): string => origin?.line?.id ?? lineage;

const deleteCommand = (uri: string, { key, lineage }: Manifest): string =>
  `\`quoin backup delete ${shellWord(uri)} --key=${key} --lineage=${shellWord(lineage)}\``;

const aboutFlags = (uri: string): string =>
  uri.startsWith("file:") ? "" : " Add the flags of that storage.";
