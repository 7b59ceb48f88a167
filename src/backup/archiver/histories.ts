/**
 * Chooses the history that an archiver writes to, or begins one.
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import {
  type ArchiveContents,
  type ArchivedHistory,
  type ArchiveStore,
  beginHistory,
  canContinue,
  endOf,
  endOfHistory,
  type HistoryEnd,
  type HistoryRecord,
  newHistoryId,
  newOrigin,
  noContents,
  readArchive,
  SegmentDeadlines,
  startOfHistory,
} from "../archive/index.ts";
import { newestIfEncrypted, PlainTextRefused } from "../catalog/plain-text.ts";
import type { JoinedAncestry } from "../cluster/log.ts";
import { BackupError, isOf } from "../errors.ts";
import { graphOf, historiesOfFamily } from "../graph/index.ts";
import { uriOf } from "../job.ts";
import { findRelatives } from "../look-up/relatives.ts";
import type { ArchiveOptions } from "../options.ts";
import { lockFrom } from "../retention/housekeeping.ts";
import type { Manifest, SeenEnd } from "../types.ts";
import { firstHold, releaseHolds } from "./holds.ts";
import type { ClusterSurvey, Members } from "./members.ts";

/** A history that the members cannot continue after the entry `index`. */
export interface EndedHistory {
  readonly id: string;
  readonly index: number;
  readonly cause: Exclude<HistoryRecord["cause"], "First">;
}

/** A history that the archiver may append to. `encryption` is that of its last stored frame. */
export interface OpenHistory extends Pick<Manifest, "encryption"> {
  readonly record: HistoryRecord;
  readonly end: HistoryEnd;
  readonly isNew: boolean;
}

/**
 * The history to continue. All archivers of a cluster choose the same one, so two that began a
 * history each end up in one.
 * `retainedHistories` are those for which the members have a hold. They distinguish this cluster's
 * history from that of another cluster with the same cluster ID. Older members do not report them.
 */
export function newestOwn(
  { histories }: ArchiveContents,
  { lineage, schedule }: ArchiveOptions,
  clusterID: string,
  retainedHistories: readonly string[] | undefined,
): ArchivedHistory | undefined {
  const own = histories.filter(
    (it) => it.clusterID === clusterID && it.lineage === lineage && it.schedule === schedule,
  );
  return own.findLast(({ id }) => retainedHistories?.includes(id)) ?? own.at(-1);
}

/** The key of an encrypted backup, if an archiver without keys must store nothing beside it. */
export const forbidsPlainLog = (
  { keys }: ArchiveStore,
  { backups }: ArchiveContents,
): string | undefined => (keys.encryption === undefined ? newestIfEncrypted(backups) : undefined);

export class Histories {
  readonly #store: ArchiveStore;
  readonly #options: ArchiveOptions;
  readonly #members: Members;
  readonly #deadlines = new SegmentDeadlines();
  /** The history that was opened last. */
  #openedId: string | undefined;

  constructor(store: ArchiveStore, options: ArchiveOptions, members: Members) {
    this.#store = store;
    this.#options = options;
    this.#members = members;
  }

  /** Whether the members still have the log of a stored history is not checked here. */
  async open(survey: ClusterSurvey, ended: EndedHistory | undefined): Promise<OpenHistory> {
    const opened = await this.#open(survey, ended);
    this.#openedId = opened.record.id;
    return opened;
  }

  async #open(survey: ClusterSurvey, ended: EndedHistory | undefined): Promise<OpenHistory> {
    const store = this.#store;
    const options = this.#options;
    const archiveContents = await readArchive(store).catch((error: unknown) => {
      // A volume has no folder until the first write. A missing bucket fails that write too.
      if (isOf(error, ["BucketMissing"])) return noContents;
      throw error;
    });
    const encrypted = forbidsPlainLog(store, archiveContents);
    if (encrypted !== undefined) throw new PlainTextRefused(uriOf(store.destination, encrypted));
    const ancestry = await this.#members.ancestry(survey);
    const newest = newestOwn(
      archiveContents,
      options,
      survey.clusterId.toString(16),
      ancestry?.retainedHistories,
    );
    const graph = graphOf({ prefix: store.prefix, contents: archiveContents });
    let cause: HistoryRecord["cause"] =
      historiesOfFamily(graph, options).length === 0 ? "First" : "Replaced";
    if (newest !== undefined) {
      const stored = await storedEnd(store, newest);
      const isEnded = newest.id === ended?.id;
      // Without the hold, this may be the history of another cluster that only has the same ID.
      const isRetained = ancestry?.retainedHistories.includes(newest.id) ?? true;
      // Another archiver of this cluster may have come further than this one.
      if (stored && (!isEnded || (isRetained && stored.end.last.index > ended.index)))
        return stored;
      if (isEnded) cause = ended.cause;
      else cause = isRetained ? "Missing" : "Replaced";
      if (!canContinue(store, newest)) this.#yieldToOtherArchiver(newest, archiveContents);
    }
    return await this.#begin(survey, archiveContents, cause, newest);
  }

  /**
   * Throws while another archiver still writes `other`. One archiver with encryption and one
   * without cannot share a history, and would replace each other's for ever. So the one whose
   * history was replaced waits.
   */
  #yieldToOtherArchiver(other: ArchivedHistory, archiveContents: ArchiveContents): void {
    if (this.#openedId === undefined || this.#openedId === other.id) return;
    this.#deadlines.keepOnly(archiveContents.histories);
    this.#deadlines.note(other);
    if (performance.now() > this.#deadlines.untilAt([other])) return;
    const how = other.encryption === undefined ? "without" : "with";
    throw new Error(
      `Another archiver writes history ${other.id} ${how} encryption. This one waits until that stops. Stop one of them.`,
    );
  }

  async #begin(
    survey: ClusterSurvey,
    archiveContents: ArchiveContents,
    cause: HistoryRecord["cause"],
    before: ArchivedHistory | undefined,
  ): Promise<OpenHistory> {
    const store = this.#store;
    const options = this.#options;
    const members = this.#members;
    if (survey.leader === undefined) throw new Error("A history cannot begin without a leader.");
    await options.beforeHistory?.();
    const id = newHistoryId();
    const start = await firstHold(members, survey.leader, id);
    try {
      // The hold ties the history to one cluster. An answer from before it may be that of a cluster
      // which has been emptied since, and a standby would follow the emptied one as a descendant.
      const ancestry = withoutHold(await members.ancestry(survey), id);
      const descent = descentOf(archiveContents, ancestry, cause, before);
      const identified = await members.identify(survey.leader, store, archiveContents);
      const others = [
        ...(await this.#endsElsewhere(archiveContents, descent.parents)),
        ...archiveContents.histories.map(endOf),
      ];
      const { lineage, ancestors, schedule, intervalMs } = options;
      // Older releases order histories by this time.
      const beginMs = Math.max(Date.now(), before ? Date.parse(before.beginTime) + 1 : 0);
      const fields = {
        id,
        clusterID: survey.clusterId.toString(16),
        lineage,
        cause,
        intervalMs,
        start,
        ...(ancestors && { ancestors }),
        ...(schedule && { schedule }),
        origin: {
          ...newOrigin("history", archiveContents, Date.now(), { ...descent, others }),
          ...identified,
        },
        beginTime: new Date(beginMs).toISOString(),
      };
      const record = await beginHistory(store, fields, lockFrom(options, Date.now()));
      if (before !== undefined) await releaseHolds(members, survey, before.id);
      return { record, end: startOfHistory(record), isNew: true };
    } catch (error) {
      await releaseHolds(members, survey, id);
      throw error;
    }
  }

  /**
   * Where the histories of related clusters with other names end. Without this record, a lookup
   * must order them by their times.
   */
  async #endsElsewhere(
    archiveContents: ArchiveContents,
    parents: string[] = [],
  ): Promise<SeenEnd[]> {
    const { lineage, ancestors = [] } = this.#options;
    const [nearest] = parents;
    const isFromHere = archiveContents.histories.some(({ id }) => id === nearest);
    if (isFromHere || (nearest === undefined && ancestors.length === 0)) return [];
    const own = { lineage, ancestors, origin: { sequence: 0, parents } };
    try {
      const { found } = await findRelatives(this.#store, archiveContents, [own]);
      return found.flatMap(({ contents }) => contents.histories.map(endOf));
    } catch (error) {
      if (error instanceof BackupError) return [];
      throw error;
    }
  }
}

const withoutHold = (
  ancestry: JoinedAncestry | undefined,
  id: string,
): JoinedAncestry | undefined =>
  ancestry && {
    ...ancestry,
    retainedHistories: ancestry.retainedHistories.filter((it) => it !== id),
  };

/** What a new history descends from. `before` is the one that the archiver would have continued. */
function descentOf(
  { histories }: ArchiveContents,
  ancestry: JoinedAncestry | undefined,
  cause: HistoryRecord["cause"],
  before: ArchivedHistory | undefined,
): { readonly parents: string[] | undefined; readonly continues: string[] } {
  if (ancestry === undefined) return { parents: undefined, continues: [] };
  const stored = (id: string) => histories.find((it) => it.id === id);
  // An archiver that was killed while it began a history leaves a hold without a stored record. The
  // nearest parent must be a stored history, so those come first.
  const retainedHistories = ancestry.retainedHistories.toSorted(
    (a, b) => Number(!stored(a)) - Number(!stored(b)),
  );
  // Members forget a history once an archiver has released its hold. The next history's record
  // still names it, so the stored records add their own lists.
  const withTheirs = (ids: readonly string[], field: "parents" | "continues"): string[] =>
    ids.flatMap((id) => [id, ...(stored(id)?.origin?.[field] ?? [])]);
  const givenUp = ancestry.parentRefs.filter((id) => cause === "FellBehind" && id === before?.id);
  return {
    parents: withTheirs([...retainedHistories, ...ancestry.parentRefs], "parents"),
    continues:
      cause === "Replaced" ? [] : withTheirs([...retainedHistories, ...givenUp], "continues"),
  };
}

/** Undefined if the history is damaged, or if encryption was switched on or off. */
async function storedEnd(
  store: ArchiveStore,
  history: ArchivedHistory,
): Promise<OpenHistory | undefined> {
  const { record } = history;
  if (record === undefined || history.contradiction || !canContinue(store, history))
    return undefined;
  try {
    const header = await endOfHistory(store, history);
    const { last, revision, endMs } = header ?? startOfHistory(record);
    const { encryption } = header ?? record;
    return {
      record,
      end: { last, revision, endMs },
      isNew: false,
      ...(encryption && { encryption }),
    };
  } catch (error) {
    if (isOf(error, ["HashMismatch", "InvalidSnapshot", "ArtifactArchived"])) return undefined;
    throw error;
  }
}
