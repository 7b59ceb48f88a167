/**
 * Brings a standby's state up to the end of the archive.
 *
 * To move is to drop the loaded state, and to load a base of another history.
 *
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import { utcText } from "../../lib/text/moment.ts";
import {
  type ArchiveBase,
  type ArchivedHistory,
  checkBase,
  readBatches,
  timeOfMark,
} from "../archive/index.ts";
import { sequenceOf } from "../catalog/manifests.ts";
import { resolvePoint } from "../choice/targets.ts";
import { readEpochs } from "../epochs/read.ts";
import { BackupError, isOf, WrongContent } from "../errors.ts";
import { nameOf, withFamily } from "../graph/index.ts";
import type { Job } from "../job.ts";
import type { StandbyOptions } from "../options.ts";
import {
  asArchiveError,
  compareWith,
  isBaseUnusable,
  isLogBroken,
} from "../restore/replay/open.ts";
import { type JobText, listCommand, option, say } from "../wording.ts";
import {
  beforeEpoch,
  chooseHistory,
  type FollowedLog,
  type HistoryChoice,
  noticeOf,
} from "./history-choice.ts";
import type { PromotionFile } from "./promotion.ts";
import type { LoadedState, Replica } from "./replica.ts";
import type { ArchiveView } from "./view.ts";

/** The log of a history cannot be followed beyond the entry `index`. */
interface Barrier {
  readonly history: string;
  readonly index: number;
  readonly error: BackupError;
}

export class Follower {
  readonly #job: Job;
  readonly #view: ArchiveView;
  readonly #replica: Replica;
  readonly #file: PromotionFile;
  /** Where a replay gave wrong data. A missing or damaged segment is no barrier, because it may be repaired. */
  #barrier: Barrier | undefined;
  /** Bases that failed to load, by key. Loading them again would cost a download in every interval. */
  readonly #unusable = new Map<string, BackupError>();
  /** The sequence of the last base that differed. It is not compared again. */
  #differedSequence = 0;
  /** The last difference from a base, until a later base matches. */
  mismatch: string | undefined;

  /** As of the last round. */
  historyChoice: HistoryChoice = { next: undefined, diverged: [], unrelated: [] };
  /** Why the standby does not follow another history. */
  notice: JobText | undefined;
  /** The value of `--history`. */
  readonly #requestedHistory: string | undefined;
  /** It is kept when a wrong state is dropped, so that the next state is loaded from the same source. */
  #followed: FollowedLog | undefined;

  /**
   * The standby's own name, if it is one side of a pair: two clusters that alternate as primary.
   */
  readonly #side: string | undefined;
  /**
   * In a pair, each new set of members claims a numbered epoch before it serves. This is the first
   * revision of the source's epoch, if that was the pair's newest at the last poll. Otherwise 0.
   */
  #epochRevision = 0;

  constructor(
    job: Job,
    view: ArchiveView,
    replica: Replica,
    file: PromotionFile,
    options: Pick<StandbyOptions, "history" | "side">,
  ) {
    this.#job = job;
    this.#view = view;
    this.#replica = replica;
    this.#file = file;
    this.#requestedHistory = options.history;
    this.#side = options.side;
  }

  /**
   * Replays all that the view shows, which may be nothing. Rejects with BackupError. The round's
   * poll of the storage began at `polledAt`, by performance.now().
   *
   * If the log is broken or the state proves wrong, it loads a base beyond that point and
   * continues. A wrong state is dropped first, because it must never be promoted.
   */
  async catchUp(polledAt: number): Promise<void> {
    const next = await this.#nextHistory(polledAt);
    if (next !== undefined && (await this.#load(next, -1))) this.#updateHistoryChoice(polledAt);
    for (let loaded = this.#replica.loaded; loaded !== undefined; loaded = this.#replica.loaded) {
      try {
        return await this.#follow(loaded);
      } catch (caught) {
        const error = asArchiveError(caught, this.#job.signal);
        if (!isLogBroken(error) && !isOf(error, ["KeyMissing"])) throw error;
        const { history } = loaded.metadata;
        const isWrong = error instanceof WrongContent && error !== this.#barrier?.error;
        if (isWrong) await this.#giveUp(error);
        const after = this.#barrier?.history === history ? this.#barrier.index : -1;
        const stuckAt = isWrong ? after : Math.max(after, loaded.replay.position.index);
        const own = this.#view.histories.find(({ id }) => id === history);
        if (own !== undefined && (await this.#load(own, stuckAt))) continue;
        // Without a later base, the state before the barrier is the best that can be promoted.
        if (!isWrong || own === undefined || !(await this.#load(own, -1))) throw error;
      }
    }
  }

  /**
   * The history to load a base of. Undefined if the loaded state can continue, or if there is no
   * history.
   */
  async #nextHistory(polledAt: number): Promise<ArchivedHistory | undefined> {
    const view = this.#view;
    const requested = this.#requestedHistory;
    const { loaded } = this.#replica;
    // `told` is the value of `--history` that was already obeyed. The flag moves the standby once,
    // and does not pin it to that history.
    if (loaded !== undefined && loaded.metadata.history === requested)
      loaded.metadata.told = requested;
    this.#followed = loaded?.metadata ?? this.#followed;
    const followed = this.#followed;
    if (requested !== undefined && followed?.told !== requested) {
      const named = view.archiveContents.histories.find(({ id }) => id === requested);
      if (named?.stretches[0] !== undefined) return named;
      const missing = say`${option("history", requested)} names no history with a base. ${listCommand} shows the histories.`;
      if (followed === undefined) throw new BackupError("TargetUnavailable", missing);
      this.#updateHistoryChoice(polledAt);
      this.notice = missing;
      return undefined;
    }
    if (followed === undefined) return view.newest();
    await this.#readEpoch(followed);
    // A move drops the loaded data, so it must not rest on an old listing.
    if (this.#updateHistoryChoice(polledAt).next !== undefined) await view.refresh("must");
    const { next } = this.#updateHistoryChoice(polledAt);
    return next ?? (loaded ? undefined : view.histories.find(({ id }) => id === followed.history));
  }

  /**
   * Reads the source's newest epoch, but only while a move waits for a deadline. That wait can take
   * five minutes, and a newer epoch ends it at once.
   */
  async #readEpoch(followed: FollowedLog): Promise<void> {
    const { store, histories } = this.#view;
    const side = this.#side;
    this.#epochRevision = 0;
    if (side === undefined || chooseHistory(histories, followed, () => true).next === undefined)
      return;
    const otherSide = nameOf(store);
    const newest = (await readEpochs({ destination: store.destination, side, otherSide })).all.at(
      -1,
    );
    if (newest?.side === otherSide) this.#epochRevision = newest.claim?.revision ?? 0;
  }

  #updateHistoryChoice(polledAt: number): HistoryChoice {
    const followed = this.#followed as FollowedLog;
    const ended = beforeEpoch(this.#view.histories, this.#epochRevision);
    const isOverdue = (history: string): boolean =>
      ended.includes(history) || polledAt > this.#view.dueAt(history);
    const historyChoice = chooseHistory(this.#view.histories, followed, isOverdue);
    // With `--history`, the user has already chosen between this history and the diverged ones.
    const isChosen = this.#requestedHistory === followed.history;
    this.historyChoice = isChosen ? { ...historyChoice, diverged: [] } : historyChoice;
    this.notice =
      isChosen && !isOverdue(followed.history)
        ? undefined
        : noticeOf(this.historyChoice, followed.history);
    return this.historyChoice;
  }

  /** Drops a state that has proved wrong. */
  async #giveUp(error: BackupError): Promise<void> {
    this.mismatch = error.message;
    this.#job.logger.error("the standby's state is wrong; loading a base", {
      problem: error.message,
    });
    await this.#replica.drop();
  }

  /** Loads a base of the history's last stretch beyond the entry `after`. Resolves to false if there is none. */
  async #load(history: ArchivedHistory, after: number): Promise<boolean> {
    const view = this.#view;
    const stretch = history.stretches.at(-1);
    if (stretch === undefined) return false;
    const end = { history: history.id, targetIndex: stretch.run.last };
    const { bases } = resolvePoint(view.archiveContents, end);
    let problem: BackupError | undefined;
    for (const base of bases.filter(({ index }) => index > after)) {
      const known = this.#unusable.get(base.manifest.key);
      problem ??= known;
      if (known !== undefined) continue;
      try {
        const isProven = await checkBase(view.store, history, base);
        const metadata = {
          history: history.id,
          manifest: withFamily(view.graph, base.manifest),
          timeMs: Math.min(base.timeMs, stretch.toMs),
          comparedMs: Math.max(sequenceOf(base.manifest), this.#differedSequence),
          told:
            history.id === this.#requestedHistory ? this.#requestedHistory : this.#followed?.told,
          // The random ID of this data directory. It must survive a new base, because the standby's
          // answer to a handover carries it.
          folder: this.#followed?.folder,
          ...(!isProven && { isUnproven: true as const }),
        };
        await this.#replica.load(base, metadata);
        this.#followed = metadata;
        view.lineage = history.lineage;
        return true;
      } catch (error) {
        if (!isBaseUnusable(error)) throw error;
        // A missing key is tried again: the user may add it, and the check needs no download.
        if (error.code !== "KeyMissing") this.#unusable.set(base.manifest.key, error);
        problem ??= error;
      }
    }
    if (problem !== undefined) throw problem;
    return false;
  }

  async #follow(loaded: LoadedState): Promise<void> {
    const { replay, metadata } = loaded;
    const known = this.#view.histories.find(({ id }) => id === metadata.history);
    if (known === undefined) {
      throw new BackupError(
        "TargetUnavailable",
        `The storage no longer has history ${metadata.history}. The standby has the state of ${utcText(metadata.timeMs)}.`,
      );
    }
    const segments = await this.#view.poll(known, replay.position.index);
    const history = { ...known, segments };
    const last = Math.max(replay.position.index, segments.at(-1)?.last ?? 0);
    const isBarred =
      this.#barrier?.history === known.id && this.#barrier.index >= replay.position.index;
    const barrier = isBarred ? this.#barrier : undefined;
    const endIndex = Math.min(barrier?.index ?? last, last);
    for (const base of known.bases) {
      if (this.#file.asked !== undefined || base.index > endIndex) break;
      if (sequenceOf(base.manifest) <= metadata.comparedMs) continue;
      await this.#advance(loaded, history, base.index);
      // A base of another log would make an intact state seem wrong.
      if (await this.#fits(known, base)) await this.#compare(loaded, base);
      else metadata.comparedMs = sequenceOf(base.manifest);
    }
    await this.#advance(loaded, history, endIndex);
    if (barrier !== undefined) throw barrier.error;
  }

  async #advance(
    { replay, metadata }: LoadedState,
    log: ArchivedHistory,
    index: number,
  ): Promise<void> {
    for await (const batch of readBatches(this.#view.store, log, replay.position, index)) {
      const before = replay.position.index;
      await replay.apply(batch, { index }).catch((caught: unknown) => {
        const error = asArchiveError(caught, this.#job.signal);
        if (!(error instanceof WrongContent)) throw error;
        this.#barrier = { history: log.id, index: before, error: new WrongContent(error.message) };
        throw error;
      });
      const mark = batch.marks.findLast((it) => it.index <= index);
      metadata.timeMs = Math.max(metadata.timeMs, mark ? timeOfMark(mark) : 0);
      if (this.#file.asked === undefined) await this.#replica.checkpoint();
    }
    const whole = log.segments.findLast(({ last }) => last <= replay.position.index);
    metadata.timeMs = Math.max(metadata.timeMs, whole?.endMs ?? 0);
  }

  /** Whether the base belongs to this history's log. */
  async #fits(history: ArchivedHistory, base: ArchiveBase): Promise<boolean> {
    try {
      await checkBase(this.#view.store, history, base);
      return true;
    } catch (error) {
      if (!isOf(error, ["InvalidSnapshot"])) throw error;
      return false;
    }
  }

  /** Compares the state with a base. That reads all rows, so a request for a promotion aborts it. */
  async #compare({ replay, metadata }: LoadedState, base: ArchiveBase): Promise<void> {
    const { asked, changed } = this.#file;
    if (asked !== undefined) return;
    const found = await compareWith(replay, base.manifest, changed).catch((error: unknown) => {
      if (!changed.aborted) throw error;
    });
    if (found === undefined) return;
    metadata.comparedMs = sequenceOf(base.manifest);
    if (found === "Incomparable") return;
    if (found === "Equal") {
      metadata.provenTime = base.manifest.completionTime;
      this.mismatch = undefined;
      return;
    }
    this.#differedSequence = sequenceOf(base.manifest);
    // The log before this base has led to a wrong state. Only this base or a later one gets the
    // standby past it.
    const index = base.index - 1;
    this.#barrier = { history: metadata.history, index, error: new WrongContent(found.problem) };
    throw new WrongContent(found.problem);
  }
}
