/**
 * Makes a new member's data from the archive.
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import { randomBytes } from "node:crypto";
import type { Replay } from "../../../server/index.ts";
import type { HandoverResult, ReachedPoint } from "../../archive-types.ts";
import type { ResolvedTarget } from "../../choice/resolved.ts";
import { type Graph, parentRefsOf, promotionRef, withFamily } from "../../graph/index.ts";
import { type Job, uriOf } from "../../job.ts";
import type { FoundTarget } from "../../look-up/target.ts";
import type { RestoreJobOptions } from "../../options.ts";
import { warningField } from "../../report.ts";
import type { JobReport, Manifest } from "../../types.ts";
import { type JobText, joined } from "../../wording.ts";
import { chooseBump, type KnownRevisions } from "../bump.ts";
import {
  accessRefusal,
  identityOf,
  type NewMember,
  type RestoreMachine,
  restoredAccess,
  unfinishedDirName,
} from "../member.ts";
import { writeReceipt } from "../receipt.ts";
import { assertChecksum } from "../source.ts";
import { asArchiveError, discardReplay, openArchive } from "./open.ts";

export const unprovenBase =
  "The base is unproven: only its index and term show that it belongs to this log.";

/**
 * The replay's directory is named like an unfinished restore, so no member starts on it, and a
 * rerun removes it.
 */
export async function restoreFromArchive(
  options: RestoreJobOptions,
  found: FoundTarget & { readonly resolved: ResolvedTarget },
  job: Job,
  machine: RestoreMachine,
): Promise<JobReport> {
  const { store, resolved, warnings } = found;
  const named =
    typeof options.source === "string"
      ? resolved.bases.find(({ manifest }) => manifest.key === options.source)
      : resolved.base;
  if (named !== undefined) assertChecksum(options, named.manifest, job);
  const bases = named ? [named, ...resolved.bases.filter((it) => it !== named)] : resolved.bases;
  const dir = `${options.dataDir}/${unfinishedDirName(randomBytes(4).readUInt32BE())}`;
  const place = { job, machine, dir };
  const { replay, base, isProven, reached } = await openArchive(
    store,
    { ...resolved, bases },
    place,
  );
  const notes = [
    named !== undefined && base !== named
      ? `The base ${named.manifest.key} could not be used.`
      : "",
    isProven ? "" : unprovenBase,
    ...warnings,
  ];
  try {
    const data = { ...found, replay, base: base.manifest, reached, notes };
    return await finishMember(options, data, job, machine);
  } finally {
    await discardReplay(replay, machine, dir);
  }
}

export interface ReplayedData extends KnownRevisions {
  readonly replay: Replay;
  readonly graph: Graph;
  readonly base: Manifest;
  readonly reached: ReachedPoint;
  /** Sentences for the report's message and its warning. */
  readonly notes: readonly JobText[];
  /** Sentences for the message alone. */
  readonly remarks?: readonly JobText[];
  /**
   * Set only for a standby: the handover by which it has taken over, or Unplanned if it was
   * promoted without one and may lack writes.
   */
  readonly promotion?: HandoverResult | "Unplanned";
}

/** Turns the replay into `<dataDir>/member`, atomically. Rejects with BackupError. */
export async function finishMember(
  options: NewMember,
  data: ReplayedData,
  job: Job,
  machine: RestoreMachine,
): Promise<JobReport> {
  const { replay, graph, base, reached, notes, promotion } = data;
  const { dataDir, name, initialCluster, token, peerUrls } = options;
  const manifest = withFamily(graph, base);
  const { history } = reached;
  const promotionRefs = promotion === undefined ? [] : [promotionRef(reached)];
  const start = {
    revision: reached.revision,
    parentRefs: [history, ...promotionRefs, ...parentRefsOf(base)],
  };
  const handover = typeof promotion === "object" && { handover: promotion };
  const asked = handover ? { ...options, revisionBump: 0 } : options;
  const { revisionBump, note, warning, parentRefs } = await chooseBump(asked, start, data, job);
  const uri = uriOf(job.destination, manifest.key);
  const access = await restoredAccess(options, machine);
  const how = {
    dataDir,
    name,
    initialCluster,
    token,
    peerUrls,
    revisionBump,
    access,
    past: parentRefs,
  };
  const beforePublishing = (dir: string) =>
    writeReceipt(dir, options, job, { manifest, uri, reached, ...handover });
  const { revision, liveBytes } = await job.steps.run("finish", () =>
    replay.finish({ ...how, beforePublishing }).catch((error: unknown) => {
      throw accessRefusal(error, "The replayed data") ?? asArchiveError(error, job.signal);
    }),
  );
  const { uncertain } = reached;
  const sentences = [
    `Restored revision ${reached.revision}, the state of ${reached.time}, as member ${name}.`,
    revisionBump > 0 ? `Its revision is now ${revision} (${revisionBump} added).` : "",
    handover ? `It took over by the handover ${handover.handover.id}, so no write is lost.` : "",
    note,
    uncertain === undefined
      ? ""
      : `The next writes happened at unknown times between ${uncertain.from} and ${uncertain.to}, and are left out.`,
    ...notes,
    ...(data.remarks ?? []),
    `The base was ${uri}, in history ${reached.history}.`,
  ];
  return {
    outcome: "Succeeded",
    message: String(joined(sentences)),
    ...warningField([warning, ...notes]),
    manifest,
    uri,
    reached,
    ...handover,
    restored: { ...identityOf(options), revision, found: false },
    ...(liveBytes !== undefined && { liveBytes }),
    seconds: job.steps.seconds(),
  };
}
