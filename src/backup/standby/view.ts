/**
 * What a standby knows of the archive, kept up to date with few requests.
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import {
  type ArchiveContents,
  type ArchivedHistory,
  type ArchiveStore,
  dueMsOf,
  historyIds,
  KnownArchive,
  noContents,
  pollSegments,
  type Segment,
  SegmentDeadlines,
} from "../archive/index.ts";
import type { ReachedPoint, StandbyStatus } from "../archive-types.ts";
import { choose } from "../choice/choose.ts";
import { isOf } from "../errors.ts";
import { type Graph, graphOf, isLater, liveHistories, liveLogs, select } from "../graph/index.ts";
import { hasArtifactName, parseRecordKey } from "../object-keys.ts";
import type { BackupChoice } from "../options.ts";
import type { StandbyPosition } from "./reach.ts";

/**
 * The longest pause between two readings of the backups and histories, in intervals: while
 * something is wrong, and otherwise.
 */
const roundsMax = { degraded: 32, healthy: 360 };

export class ArchiveView {
  readonly store: ArchiveStore;
  readonly known: KnownArchive;
  readonly #choice: BackupChoice;
  /** The followed lineage. */
  lineage: string | undefined;
  /** As of the last `refresh` that has read the storage. */
  graph: Graph;
  /** Those of the chosen schedule and lineage, in the order in which they began. */
  histories: readonly ArchivedHistory[] = [];
  readonly #deadlines = new SegmentDeadlines();
  /** For each history, the last segment that a poll or a refresh has shown. */
  #lastSegments = new Map<string, Segment | undefined>();
  #historyIds: readonly string[] = [];
  /** The rounds since the last reading, and how many a degraded standby waits for the next. */
  #rounds = { waited: 0, toWait: 0 };

  constructor(store: ArchiveStore, choice: BackupChoice) {
    this.store = store;
    this.known = new KnownArchive(store);
    this.#choice = choice;
    this.lineage = choice.lineage;
    this.graph = graphOf({ prefix: store.prefix, contents: noContents });
  }

  get archiveContents(): ArchiveContents {
    return this.graph.own.contents;
  }

  #take(contents: ArchiveContents): void {
    this.graph = graphOf({ prefix: this.store.prefix, contents });
    const { states } = select(this.graph, this.#choice);
    this.histories = contents.histories.filter((it) => states.has(it));
  }

  /**
   * Reads the backups and histories again. With "none", it does so if a new backup is stored, and
   * otherwise seldom. With "degraded", it also reads with growing pauses, and if a new history is
   * stored. With "must", it always reads. It lists the whole log only with "must", and once an
   * hour.
   */
  async refresh(need: "must" | "degraded" | "none"): Promise<void> {
    const rounds = this.#rounds;
    const isDue =
      this.known.fullReadInMs === 0 ||
      rounds.toWait === 0 ||
      ++rounds.waited >= (need === "degraded" ? rounds.toWait : roundsMax.healthy);
    // The check for a new backup lists only after the last key, which misses new ones if that key
    // is dated ahead. So a degraded standby also checks for new histories.
    const hasNews = async (): Promise<boolean> =>
      (await this.#hasNewBackup()) || (need === "degraded" && (await this.#hasNewHistory()));
    if (need !== "must" && !isDue && !(await hasNews())) return;
    const summaryOf = ({ backups, histories }: ArchiveContents): string =>
      `${backups.at(-1)?.key} ${histories.at(-1)?.id}`;
    const known = summaryOf(this.archiveContents);
    this.#take(await this.known.read(need === "must"));
    const isNews = need === "none" || known !== summaryOf(this.archiveContents);
    const toWait = isNews ? 1 : Math.min(roundsMax.degraded, 2 * rounds.toWait || 1);
    this.#rounds = { waited: 0, toWait };
    const { histories } = this.archiveContents;
    this.#lastSegments = new Map(histories.map(({ id, segments }) => [id, segments.at(-1)]));
    this.#deadlines.keepOnly(histories);
    for (const history of histories) this.#deadlines.note(history);
  }

  async #hasNewHistory(): Promise<boolean> {
    const known = this.#historyIds;
    this.#historyIds = await historyIds(this.store);
    return this.#historyIds.some((id) => !known.includes(id));
  }

  async #hasNewBackup(): Promise<boolean> {
    const { destination, prefix } = this.store;
    const newest = this.archiveContents.backups.findLast(
      ({ key }) => !key.includes("/", prefix.length),
    );
    const known = new Set([newest?.artifact, ...(newest?.records ?? [])].map((it) => it?.key));
    // Without its last letter, the key itself is listed too.
    const range = { after: newest?.key.slice(0, -1), isShallow: true };
    for await (const { key } of destination.list(prefix, range)) {
      if (!known.has(key) && hasArtifactName(parseRecordKey(key)?.artifact ?? key)) return true;
    }
    return false;
  }

  /** The segments that end with the entry `last` or later. Of those that were seen, it may list only the last. */
  async poll(history: ArchivedHistory, last: number): Promise<Segment[]> {
    const seen = this.#lastSegments.get(history.id);
    const from = seen && seen.last <= last ? { last: seen.last, endMs: seen.endMs - 1 } : { last };
    const segments = await pollSegments(this.store, history.id, from);
    this.#lastSegments.set(history.id, segments.at(-1) ?? seen);
    this.#deadlines.note({ ...history, segments });
    return segments;
  }

  /** The deadline of this history's next segment, by performance.now(). */
  dueAt(id: string): number {
    return this.#deadlines.untilAt([{ id }]);
  }

  /** The followed history, and those of the family that may be growing. */
  #watched(id: string): ArchivedHistory[] {
    const { histories } = this;
    const heads = liveHistories(histories);
    const isLive = (history: ArchivedHistory): boolean =>
      heads.every((head) => isLater(history, head));
    return histories.filter((it) => it.id === id || heads.includes(it) || isLive(it));
  }

  /** Until then, by performance.now(), a cluster of the source's name counts as alive. */
  aliveUntilAt(id: string): number {
    return this.#deadlines.untilAt(this.#watched(id));
  }

  /** The last stored time of each history that `aliveUntilAt` counts. */
  endsOf(id: string): Map<string, number> {
    return new Map(this.#watched(id).map((it) => [it.id, this.endMs([it.id])]));
  }

  /** The latest deadline for the next segment of these histories, by their own clocks. */
  deadlineMs(ids: readonly string[]): number {
    return Math.max(0, ...ids.map((id) => this.#lastSegments.get(id)?.dueMs ?? 0));
  }

  /** The latest time that one of these histories has stored. */
  endMs(ids: readonly string[]): number {
    return Math.max(0, ...ids.map((id) => this.#lastSegments.get(id)?.endMs ?? 0));
  }

  /**
   * Whether the source is Live or Silent. A deadline counts as missed only if it had passed when
   * the poll began, at `polledAt` by performance.now(). Undefined if no deadline is missed, no
   * growth has been seen, and only the wall clocks suggest that the source has stopped.
   */
  sourceOf(ids: readonly string[], nowMs: number, polledAt: number): StandbyStatus["source"] {
    const open = this.histories.filter(({ id }) => ids.includes(id) && this.dueAt(id) >= polledAt);
    if (open.length === 0) return "Silent";
    return open.some((it) => this.#deadlines.hasSeenGrow(it) || dueMsOf(it) >= nowMs)
      ? "Live"
      : undefined;
  }

  /** The history that a standby without data begins with. Throws AmbiguousSource if there are several. */
  newest(): ArchivedHistory | undefined {
    let comparedHistories = this.histories;
    try {
      // An original that still runs shows that by its log, which the standby keeps reading.
      ({ comparedHistories } = choose(this.graph, {}, { ...this.#choice, acceptsCopy: true }));
    } catch (error) {
      // The state before a hole is better than none.
      if (!isOf(error, ["TargetUnavailable"])) throw error;
    }
    return liveLogs(comparedHistories).at(-1);
  }

  positionAt(reached: ReachedPoint): StandbyPosition {
    const { lineage = "", histories } = this;
    return { reached, lineage, schedule: this.#choice.schedule, histories };
  }
}
