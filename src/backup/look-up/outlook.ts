/** Checks what a plain restore would take, after a command has written to the storage. */

import { type ArchivePlace, dueMsOf } from "../archive/index.ts";
import type { StorageAfterWrite } from "../choice/advice.ts";
import type { Outlook } from "../choice/outlook.ts";
import { BackupError } from "../errors.ts";
import { backupWithKey, type Graph, graphOf, takeoverAt } from "../graph/index.ts";
import type { Job } from "../job.ts";
import { joined, say } from "../wording.ts";
import { findRelatives, type Relatives } from "./relatives.ts";
import { readGraph, readTakeovers } from "./target.ts";

/** The backup that a restore should take. */
export interface WrittenBackup {
  readonly key: string | undefined;
  /** The name had no backup in this storage before the command. */
  readonly isFirst: boolean;
}

/** Reads the name as a plain restore does, and passes it to `judge`. A failure of the storage only gives a remark. */
export async function checkRestore(
  place: ArchivePlace,
  backup: WrittenBackup,
  job: Job,
  judge: (written: StorageAfterWrite) => Outlook,
): Promise<Outlook> {
  try {
    const graph = await readGraph(place);
    const own = { ...graph.own, takeovers: await readTakeovers(place, graph) };
    const relatives: Relatives = needsOtherNames({ ...graph, own }, backup, job.nowMs())
      ? await findRelatives(place, own.contents)
      : { found: [] };
    const whole = graphOf(own, relatives.found);
    const { uri } = place.destination;
    const outlook = judge({ graph: whole, uri, nowMs: job.nowMs(), site: job.site });
    if (relatives.warning === undefined) return outlook;
    const unread = "The check of a restore could not read the other names in this storage.";
    return { ...outlook, remark: joined([outlook.remark, unread]) };
  } catch (error) {
    // The backup is stored, so not even a signal fails the command now.
    if (!(error instanceof BackupError)) throw error;
    const remark = say`What a restore would now take could not be checked: ${error.text}`;
    return { verdict: "Unchecked", remark };
  }
}

/**
 * If every run read the other names, a storage's requests would grow with the square of its
 * clusters. A cluster that has just stored has no successor, so they matter only in three cases:
 *
 * - The name is new, and may be a mistake.
 * - A standby has taken over at this very state, and the warning says where its data is.
 * - The members keep their log for an archiver that does not store under this name.
 */
function needsOtherNames(graph: Graph, { key, isFirst }: WrittenBackup, nowMs: number): boolean {
  const backup = key === undefined ? undefined : backupWithKey(graph, key);
  if (backup === undefined) return false;
  if (isFirst || takeoverAt(graph, backup) !== undefined) return true;
  const retained = backup.archive?.histories ?? [];
  const here = graph.own.contents.histories.filter(({ id }) => retained.includes(id));
  return here.length < retained.length && here.every((it) => dueMsOf(it) <= nowMs);
}
