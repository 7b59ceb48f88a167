/**
 * Takes bases, merges segments and expires old ones, in a loop that never delays the archiving.
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import { messageOf } from "../../lib/caught.ts";
import {
  type ArchiveBase,
  type ArchiveContents,
  type ArchivedHistory,
  type ArchiveStore,
  coldText,
  dueMsOf,
  endOf,
  type HistoryEnd,
  type HistoryRecord,
  hasRestorableTime,
  idlePauseMsMax,
  KnownArchive,
  mergeSegments,
  readSealed,
  withStretches,
  writeSealed,
} from "../archive/index.ts";
import type { Gap } from "../archive-types.ts";
import type { StorageAfterWrite } from "../choice/advice.ts";
import { outlookOf } from "../choice/outlook.ts";
import { whereIs } from "../choice/sentences.ts";
import { completeMsOf, type TimeLine, timeLineOf } from "../choice/time-line.ts";
import {
  areConcurrent,
  divergedFrom,
  graphOf,
  historiesOfFamily,
  isSameLog,
  lineOf,
} from "../graph/index.ts";
import type { Job } from "../job.ts";
import { archivePrefix } from "../object-keys.ts";
import type { ArchiveOptions } from "../options.ts";
import { retention } from "../retention/housekeeping.ts";
import { Wake } from "../wake.ts";
import type { JobText } from "../wording.ts";
import {
  BaseTooSlow,
  baseReason,
  firstBaseDeadlineMs,
  sinceBase,
  siteReason,
  takeBase,
} from "./base.ts";
import { checkOtherWriter, rejectDivergedBases } from "./checks.ts";
import { forbidsPlainLog, newestOwn } from "./histories.ts";
import type { LogReader, UpkeepRequests } from "./log-reader.ts";
import { LogRecipients } from "./log-recipients.ts";
import type { Members } from "./members.ts";
import { basesFor, isForAll, isForAny } from "./recipients.ts";
import type { Clocks } from "./times.ts";
import type { SegmentWriter } from "./writer.ts";

/** The pause between two polls, in intervals: 5 minutes by default, and an hour on an idle cluster. */
const pauseIntervals = { busy: 30, idle: 360 };
const pauseMsMax = 3_600_000;
/** The pause before a poll that must follow at once, as after a new base. */
const againMs = 500;
const keysEveryMs = 10_000;
const retryMs = { first: 2000, max: 10 * 60_000 };

/** What the upkeep has learned about a writer's history. It begins anew with each writer. */
interface HistoryFindings {
  /** Up to here, what other programs have stored in the history was compared with the members' log. */
  checked: HistoryEnd;
  /** A new base is due unless one has this entry or a later one. */
  minBaseIndex: number;
  /** For which public keys the stored log is encrypted, as far as that is known. */
  readonly logRecipients: LogRecipients;
}

export class Upkeep implements UpkeepRequests {
  /** The writer's history, as of the last poll. */
  history: string | undefined;
  /** The times that can be restored, as of the last poll. */
  timeLine: TimeLine | undefined;
  /** Every write of this cluster before this time can be restored, as of the last poll. */
  completeMs: number | undefined;
  /** The time of the newest verified base of `history`. */
  verifiedBaseMs: number | undefined;
  /**
   * The writer's history, if its newest log can be restored. Until then the status says TakingBase.
   */
  restorableHistory: string | undefined;
  problem: string | undefined;
  /**
   * Set while a restore that is given only the storage and the name would not give this cluster's
   * newest state.
   */
  restoreWarning: JobText | undefined;
  /** Set while the record of one of this cluster's histories is in a cold tier. */
  coldWarning: string | undefined;
  /** The times that the storage could restore before it lost a whole history, as when it was emptied. */
  lost: Gap | undefined;
  /** Resolves when no child process is taking a base. It never rejects. */
  runningBase: Promise<unknown> = Promise.resolve();
  readonly #store: ArchiveStore;
  readonly #known: KnownArchive;
  readonly #options: ArchiveOptions;
  readonly #job: Job;
  readonly #wake = new Wake();
  /** A poll may outlast its writer, and must not change the findings of the next. */
  readonly #findings = new WeakMap<SegmentWriter, HistoryFindings>();
  /** `ask` was called, or the keys have changed, so the next poll does not wait for its pause. */
  #isAsked = false;
  /** By performance.now(), which begins at 0. Each base prunes too. */
  #prunedAt = 0;
  #pruneProblem: string | undefined;
  #keysReadAt = 0;
  /** The key of the base that the last poll took. */
  #takenKey: string | undefined;
  #baseDeadlineMs = firstBaseDeadlineMs;

  constructor(store: ArchiveStore, options: ArchiveOptions, job: Job) {
    this.#store = store;
    this.#known = new KnownArchive(store);
    this.#options = options;
    this.#job = job;
  }

  /** Starts a poll soon. */
  ask(): void {
    this.#isAsked = true;
    this.#wake.ring();
  }

  requireBaseFrom(writer: SegmentWriter, index: number): void {
    const findings = this.#findingsOf(writer);
    findings.minBaseIndex = Math.max(findings.minBaseIndex, index);
    this.ask();
  }

  #findingsOf(writer: SegmentWriter): HistoryFindings {
    const known = this.#findings.get(writer);
    if (known !== undefined) return known;
    const { opened } = writer;
    const findings = { checked: opened.end, minBaseIndex: 0, logRecipients: new LogRecipients() };
    findings.logRecipients.note({ ...opened, index: opened.end.last.index });
    this.#findings.set(writer, findings);
    return findings;
  }

  /** Runs until the job's signal aborts. It never rejects. */
  async run(reader: LogReader, members: Members): Promise<void> {
    const { intervalMs, windowMs } = this.#options;
    const { signal } = this.#job;
    const pauseOf = (intervals: number): number =>
      Math.min(intervals * intervalMs, windowMs / 8, pauseMsMax);
    let last = { at: 0, index: 0, soonMs: Number.POSITIVE_INFINITY, hasFailed: false };
    let failurePauseMs = retryMs.first;
    for (; !signal.aborted; await this.#wake.wait(1000, signal)) {
      const { writer } = reader;
      if (writer === undefined || !reader.isConfirmed) continue;
      await this.#readKeys(writer);
      const { index } = writer.progress.stored.last;
      const usualMs = pauseOf(pauseIntervals[index === last.index ? "idle" : "busy"]);
      const pauseMs = last.hasFailed ? last.soonMs : Math.min(last.soonMs, usualMs);
      if (!this.#isAsked && performance.now() < last.at + pauseMs) continue;
      this.#isAsked = false;
      let soonMs = 0;
      let hasFailed = false;
      try {
        soonMs = await this.#poll(reader, writer, members);
        if (soonMs > againMs) failurePauseMs = retryMs.first;
      } catch (error) {
        this.problem = messageOf(error);
        soonMs = failurePauseMs;
        hasFailed = true;
        failurePauseMs = Math.min(2 * failurePauseMs, retryMs.max);
      }
      if (!hasFailed) soonMs = Math.min(soonMs, this.#known.fullReadInMs);
      last = { at: performance.now(), index, soonMs, hasFailed };
    }
  }

  /**
   * Reloads the key files. Each base is a new process that reads them, and the log must have the
   * same recipients.
   */
  async #readKeys(writer: SegmentWriter): Promise<void> {
    if (performance.now() < this.#keysReadAt + keysEveryMs) return;
    this.#keysReadAt = performance.now();
    const { keys } = this.#store;
    const { encryption } = keys;
    if (!(await keys.reload()) || encryption === undefined) return;
    this.#findingsOf(writer).logRecipients.note({
      encryption,
      index: writer.progress.received.index,
    });
    this.#isAsked = true;
  }

  /**
   * Reads the archive, updates the status, and then takes a base or merges and prunes.
   * Resolves to the pause before the next poll. Infinity stands for the usual one.
   */
  async #poll(reader: LogReader, writer: SegmentWriter, members: Members): Promise<number> {
    const options = this.#options;
    const { id, clusterID } = writer.history;
    const { stored } = writer.progress;
    const archiveContents = await this.#known.read();
    const history = archiveContents.histories.find((it) => it.id === id);
    if (history?.record === undefined) this.#noteLoss(writer);
    const retainedHistories = reader.retainedHistories && [...reader.retainedHistories, id];
    if (
      history?.record === undefined ||
      forbidsPlainLog(this.#store, archiveContents) !== undefined ||
      newestOwn(archiveContents, options, clusterID, retainedHistories) !== history
    ) {
      reader.supersede();
      return Number.POSITIVE_INFINITY;
    }
    if (await this.#check(history, writer, reader)) return againMs;
    this.#findingsOf(writer).checked = stored;
    await this.#readRecipients(history, writer);
    const graph = graphOf({ prefix: this.#store.prefix, contents: archiveContents });
    const family = { ...archiveContents, histories: historiesOfFamily(graph, options) };
    const isRestorable = await this.#updateStatus(family, writer, members.clocks);
    // A cluster whose log grows has not been succeeded by one with another name, so no other name
    // is read here.
    const { site } = this.#job;
    const written = { graph, uri: this.#store.destination.uri, nowMs: Date.now(), site };
    this.restoreWarning =
      splitBrainProblem(history, written, options.windowMs) ??
      outlookOf(written, isRestorable ? history : undefined).warning;
    this.coldWarning = aboutColdRecord(family, this.#store.prefix);
    const bases = this.#basesForAll(history, writer);
    const { memberMs, lowMs } = members.clocks.now();
    const since = sinceBase({ ...history, bases }, writer.progress.received.index, memberMs);
    const reason = baseReason(since, options.windowMs) ?? siteReason(history, options.site);
    const takenKey = this.#takenKey;
    this.#takenKey = undefined;
    if (reason !== undefined) {
      const isUsable = since && history.bases.some(({ manifest }) => manifest.key === takenKey);
      if (takenKey !== undefined && !isUsable) {
        throw new Error(
          `${takenKey} does not lead to the end of history ${id} with the present keys. Another base follows.`,
        );
      }
      try {
        await this.#takeBase(reason, history.record, members);
      } catch (error) {
        if (this.#job.signal.aborted) throw error;
        // Segments must not pile up while bases fail.
        const problem = await this.#mergeAndPrune(family.histories, writer, members.clocks).then(
          (it) => it.problem,
          messageOf,
        );
        throw problem === undefined ? error : new Error(`${messageOf(error)} Also: ${problem}`);
      }
      writer.hurry();
      return againMs;
    }
    if (!isRestorable) {
      // The base is ahead of the stored log.
      writer.hurry();
      if (writer.problem === undefined && reader.problem === undefined) return againMs;
      throw new Error(`The stored log of history ${id} does not reach its base yet.`);
    }
    const { problem, hasFoundDamage } = await this.#mergeAndPrune(
      family.histories,
      writer,
      members.clocks,
    );
    this.problem = problem;
    return hasFoundDamage ? againMs : untilOthersAreDue(history, archiveContents, lowMs);
  }

  /** Nothing in the storage shows such a loss afterwards, so only this process can report it. */
  #noteLoss({ history, progress }: SegmentWriter): void {
    const from = this.lost?.from ?? this.timeLine?.firstRestorableTime;
    if (from === undefined || this.history !== history.id) return;
    const toMs = Math.max(progress.stored.endMs, Date.parse(from));
    this.lost = { from, to: new Date(toMs).toISOString(), cause: "Missing" };
  }

  /** Compares what others have stored with the members' log. Resolves to true if the poll must start over. */
  async #check(
    history: ArchivedHistory,
    writer: SegmentWriter,
    reader: LogReader,
  ): Promise<boolean> {
    if (history.contradiction !== undefined) reader.endHistory(writer, "Missing");
    const { checked } = this.#findingsOf(writer);
    await checkOtherWriter(this.#store, history, checked, writer, reader);
    if (!reader.isConfirmed) return true;
    const rejected = await rejectDivergedBases(this.#store, history, checked.last.index, reader);
    for (const key of rejected)
      this.#job.logger.warn("a base is of another log, and is not used", { key });
    return rejected.length > 0;
  }

  /** The bases from which every present encryption key can restore the end of the log. */
  #basesForAll(history: ArchivedHistory, writer: SegmentWriter): ArchiveBase[] {
    const { logRecipients, minBaseIndex } = this.#findingsOf(writer);
    const bases = basesFor(history, isForAll(this.#store.keys), logRecipients.logs);
    return bases.filter(({ index }) => index >= minBaseIndex);
  }

  /** Another archiver may have written for other recipients, also before this one started. */
  async #readRecipients(history: ArchivedHistory, writer: SegmentWriter): Promise<void> {
    if (history.encryption === undefined) return;
    const store = this.#store;
    const findings = this.#findingsOf(writer);
    const { logRecipients } = findings;
    const stored = await readSealed(store, history);
    for (const log of stored) logRecipients.note(log);
    const baseIndex = this.#basesForAll(history, writer).at(-1)?.index;
    const unread = await logRecipients.read(store, history, baseIndex, (it) =>
      writer.hasStored(it),
    );
    // No base counts from before log whose recipients are unknown.
    findings.minBaseIndex = Math.max(findings.minBaseIndex, unread);
    for (const log of logRecipients.unstored(store.keys, history, stored)) {
      // A full storage must not stop the poll, whose expiry frees space. The next poll tries again.
      await writeSealed(store, history.id, log).catch((error: unknown) =>
        this.#job.logger.warn("cannot note the log's recipients", { error: messageOf(error) }),
      );
    }
  }

  /** The status counts only what the present keys can restore. Resolves to whether that includes the newest log. */
  async #updateStatus(
    family: ArchiveContents,
    writer: SegmentWriter,
    clocks: Clocks,
  ): Promise<boolean> {
    const { id } = writer.history;
    const { logRecipients } = this.#findingsOf(writer);
    const histories: ArchivedHistory[] = [];
    for (const history of family.histories) {
      const sealed =
        history.id === id ? logRecipients.logs : await readSealed(this.#store, history);
      const bases = basesFor(history, isForAny(this.#store.keys), sealed);
      histories.push(withStretches({ ...history, bases }));
    }
    this.timeLine = timeLineOf({ histories });
    this.lost = stillLost(this.lost, this.timeLine, Date.now() - this.#options.windowMs);
    const own = histories.find((it) => it.id === id);
    this.history = id;
    this.completeMs = own && completeMsOf(own, histories);
    this.verifiedBaseMs = own?.bases.findLast(({ manifest }) => manifest.verified)?.timeMs;
    const stretch = own?.stretches.find(({ run }) => run.last === endOf(own).last);
    // While clocks disagree, the log may take long to reach the base's time.
    const isRestorable =
      stretch !== undefined && (hasRestorableTime(stretch) || clocks.problem !== undefined);
    this.restorableHistory = isRestorable ? id : undefined;
    return isRestorable;
  }

  async #takeBase(
    reason: string,
    { clusterID, origin }: HistoryRecord,
    members: Members,
  ): Promise<void> {
    const endpoints = members.endpoints.filter((it) => !members.unsupported.includes(it));
    const { logger, signal } = this.#job;
    logger.info("taking a base", { reason });
    // A default lineage is that of one cluster, and an emptied one keeps the cluster ID.
    const isBound = this.#options.beforeHistory !== undefined && !origin?.identity?.isLate;
    const source = { endpoints, clusterID, dataId: isBound ? origin?.identity?.id : undefined };
    const taking = takeBase(this.#options, source, this.#baseDeadlineMs, signal);
    this.runningBase = taking.catch(() => undefined);
    const { key, revision } = await taking.catch((error: unknown) => {
      // The data may be too large for that time.
      if (error instanceof BaseTooSlow) this.#baseDeadlineMs += firstBaseDeadlineMs;
      throw new Error(`Cannot take a base: ${messageOf(error)}`);
    });
    this.#takenKey = key;
    logger.info("took a base", { key, revision });
  }

  /**
   * Returns the first problem. Expiry runs even after a failed merge, because a full storage may be
   * the cause.
   */
  async #mergeAndPrune(
    histories: readonly ArchivedHistory[],
    writer: SegmentWriter,
    clocks: Clocks,
  ): Promise<{ readonly problem: string | undefined; readonly hasFoundDamage: boolean }> {
    const { logRecipients } = this.#findingsOf(writer);
    const lockMs = this.#options.lock?.periodMs;
    let problem: string | undefined;
    let hasFoundDamage = false;
    try {
      for (const history of histories) {
        const onHeader = history.id === writer.history.id ? logRecipients.noteFrame : undefined;
        const options = { nowMs: Date.now(), lockMs, onHeader, log: this.#known.logOf(history.id) };
        const merged = await mergeSegments(this.#store, history, options);
        problem ??= merged.problem;
        hasFoundDamage ||= merged.hasFoundDamage === true;
        if (merged.hasFoundDamage)
          this.#job.logger.warn("a segment is damaged", { problem: merged.problem });
      }
    } finally {
      if (performance.now() - this.#prunedAt >= Math.min(this.#options.windowMs / 8, pauseMsMax)) {
        // The archiver's own clock may be the wrong one.
        const nowMs = (): number => Math.min(Date.now(), Math.floor(clocks.now().lowMs));
        const job = { ...this.#job, nowMs };
        this.#known.forget();
        await retention(this.#options, job, { history: writer.history.id });
        this.#pruneProblem = job.pruned?.problem;
        this.#prunedAt = performance.now();
      }
    }
    return { problem: problem ?? this.#pruneProblem, hasFoundDamage };
  }
}

/** The gap ends once its objects are back, or would have expired. */
function stillLost(
  lost: Gap | undefined,
  { firstRestorableTime: first }: TimeLine,
  windowStartMs: number,
): Gap | undefined {
  if (lost === undefined || Date.parse(lost.to) < windowStartMs) return undefined;
  if (first === undefined) return lost;
  return Date.parse(first) > Date.parse(lost.to) ? lost : undefined;
}

function aboutColdRecord(
  { histories, coldRecords }: ArchiveContents,
  prefix: string,
): string | undefined {
  const [record] = histories.flatMap(({ id }) => coldRecords?.get(id) ?? []);
  const result = "no archiver can continue that history";
  return record && coldText(record.key, result, [archivePrefix(prefix)]);
}

function splitBrainProblem(
  history: ArchivedHistory,
  { graph, site }: StorageAfterWrite,
  windowMs: number,
): string | undefined {
  const { histories } = graph.own.contents;
  // Report only log within the window. A diverged history of another lineage or schedule may never
  // be expired.
  const sinceMs = endOf(history).endMs - windowMs;
  const other = divergedFrom(history, histories).findLast(({ stretches }) =>
    stretches.some(({ toMs }) => toMs > sinceMs),
  );
  if (other === undefined) return undefined;
  return (
    `Another cluster (${other.clusterID}) has archived under this name at the same time, in history ${other.id}${whereIs(lineOf(graph, other), site)}. ` +
    `A restore must name its history while the storage has both. This cluster's is ${history.id}. ` +
    "Give each cluster a name or a prefix of its own."
  );
}

/**
 * The time until the next deadline of a history that this one seems to have replaced. If a segment
 * has arrived by then, that cluster is still running, and the status should report the split brain
 * soon.
 */
function untilOthersAreDue(
  own: ArchivedHistory,
  { histories }: ArchiveContents,
  nowMs: number,
): number {
  const waits = histories
    .filter((it) => !isSameLog(it, own) && !areConcurrent(it, own))
    .map((it) => dueMsOf(it) - nowMs)
    .filter((ms) => ms > 0 && ms <= 2 * idlePauseMsMax);
  return Math.min(...waits) + 2 * againMs;
}
