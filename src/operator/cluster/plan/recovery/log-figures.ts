/**
 * Tracks the last known log position of each member.
 *
 * After a lost quorum, the positions show which member has the longest log, and what a recovery or
 * a restore would lose.
 */

import { filledSeed, type LogFigures, type Transition } from "../../../types/index.ts";
import { labelDetached, revisionBump } from "../../objects/index.ts";
import type { ObservedMember } from "../../observe/types.ts";
import type { Facts } from "../facts/facts.ts";

/** Picks the log fields of a record. Empty unless it has both term and index. */
export function logFigures(from: LogFigures | undefined): LogFigures {
  const { lastLogTerm, lastLogIndex, revision, logReadAt } = from ?? {};
  if (lastLogTerm === undefined || lastLogIndex === undefined) return {};
  return {
    lastLogTerm,
    lastLogIndex,
    ...(revision === undefined ? {} : { revision }),
    ...(logReadAt === undefined ? {} : { logReadAt }),
  };
}

/**
 * The newest position: the member's answer now, its last answer to this process, or the one in
 * status.
 */
export const lastLog = (facts: Facts, { name, probe }: ObservedMember): LogFigures =>
  logFigures(
    probe?.log ??
      facts.context.lastLogs?.get(name) ??
      facts.status.members?.find((it) => it.name === name),
  );

/**
 * For status.members. `isDue` says that changing numbers may be written now. A position that has
 * not moved keeps its time, so that an idle cluster causes no write.
 */
export function storedLog(
  facts: Facts,
  member: ObservedMember,
  old: LogFigures | undefined,
  isDue: boolean,
): LogFigures {
  const log = member.probe?.log;
  if (log === undefined) return lastLog(facts, member);
  const hasMoved = log.lastLogIndex !== old?.lastLogIndex || log.revision !== old.revision;
  return logFigures(isDue && hasMoved ? { ...log, logReadAt: facts.context.now } : old);
}

/** Describes the data that an in-place restore replaces. Undefined if no old volume is left. */
export function replacedDataNote(facts: Facts, transition: Transition): string | undefined {
  const old = facts.members.filter((it) => it.volume !== undefined);
  if (transition.restore === undefined || old.length === 0) return undefined;
  const volumes = `the old volumes (label ${labelDetached}=${facts.cluster.metadata.name})`;
  const restored = restoredRevision(facts, transition) ?? 0;
  const last = Math.max(0, ...old.map((it) => lastLog(facts, it).revision ?? 0));
  const where = `only on ${volumes} and in other backups`;
  if (restored <= 0 || last < restored) {
    const end = last > 0 ? `, last seen at revision ${last},` : "";
    return `The former data${end} exists ${where}`;
  }
  const revisions =
    last > restored
      ? `Revisions ${restored + 1} to ${last}, and any after the old members' last answer,`
      : `Any revisions after ${restored}`;
  return `${revisions} exist ${where}. If the backup is from another cluster, or from data that an earlier restore replaced, so may earlier ones`;
}

/**
 * The revision of the restored data, before the restore bumped it. It comes from the point that the
 * replay has reached or from the backup's manifest, because the Job may have used a larger bump
 * than the spec's. Only a file without a manifest gets exactly the spec's bump.
 */
function restoredRevision(
  facts: Facts,
  { seed, reached, restore }: Transition,
): number | undefined {
  const { manifest, restored } =
    filledSeed(facts.observed.next?.members.find((it) => it.name === seed)?.job) ?? {};
  const ofFile = restored && restore && restored.revision - revisionBump(restore);
  return reached?.revision ?? manifest?.revision ?? ofFile;
}
