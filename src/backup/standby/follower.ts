/** Brings a standby's state up to the end of the archive. */

import { utcText } from "../../lib/moment.ts";
import { type ArchiveBase, type ArchivedHistory, readBatches } from "../archive/index.ts";
import { BackupError, WrongContent } from "../errors.ts";
import type { Job } from "../job.ts";
import { dueMsOf, reported } from "../look-up/target.ts";
import {
  asArchiveError,
  compareWith,
  isBaseUnusable,
  isLogBroken,
} from "../restore/replay/open.ts";
import type { PromotionFile } from "./promotion.ts";
import type { HeldState, Replica } from "./replica.ts";
import type { ArchiveView } from "./view.ts";

/** The log of a history cannot be followed beyond the entry `index`. */
interface Barrier {
  readonly history: string;
  readonly index: number;
  readonly error: BackupError;
}

const completedMs = ({ manifest }: ArchiveBase): number => Date.parse(manifest.completionTime);

export class Follower {
  readonly #job: Job;
  readonly #view: ArchiveView;
  readonly #replica: Replica;
  readonly #file: PromotionFile;
  /** Where a replay went wrong. A missing or damaged segment may be put back, so it is no barrier. */
  #barrier: Barrier | undefined;
  /** Bases that failed to load, by key. Loading them again would cost a download in every interval. */
  readonly #unusable = new Map<string, BackupError>();
  /** When the last base was completed that differed. It is not compared again. */
  #differedMs = 0;
  /** The last difference from a base, until a later base matches. */
  mismatch: string | undefined;

  constructor(job: Job, view: ArchiveView, replica: Replica, file: PromotionFile) {
    this.#job = job;
    this.#view = view;
    this.#replica = replica;
    this.#file = file;
  }

  /** Resolves when it has all that the view shows, which may be nothing. Rejects with BackupError. */
  async catchUp(): Promise<void> {
    if (this.#isSuperseded()) await this.#load(-1);
    for (let held = this.#replica.held; held !== undefined; held = this.#replica.held) {
      try {
        return await this.#follow(held);
      } catch (caught) {
        const error = asArchiveError(caught, this.#job.signal);
        if (!isLogBroken(error)) throw error;
        const { history } = held.note;
        const isWrong = error instanceof WrongContent && error !== this.#barrier?.error;
        if (isWrong) await this.#giveUp(error);
        const after = this.#barrier?.history === history ? this.#barrier.index : -1;
        const stuckAt = isWrong ? after : Math.max(after, held.replay.position.index);
        if (await this.#load(this.#view.newest()?.history.id === history ? stuckAt : -1)) continue;
        // Without a later base, the state before the barrier is the best that can be promoted.
        if (!isWrong || !(await this.#load(-1))) throw error;
      }
    }
  }

  async #giveUp(error: BackupError): Promise<void> {
    this.mismatch = error.message;
    this.#job.logger.error("the standby's state is wrong; loading a base", {
      problem: error.message,
    });
    await this.#replica.drop();
  }

  /** Two archivers may write two histories at once. An older one is taken only when its own has ended. */
  #isSuperseded(): boolean {
    const { held } = this.#replica;
    if (held === undefined) return true;
    const newest = this.#view.newest();
    const { history, timeMs } = held.note;
    if (newest === undefined || newest.history.id === history || newest.toMs <= timeMs)
      return false;
    const own = this.#view.histories.find(({ id }) => id === history);
    return (
      own === undefined ||
      Date.parse(newest.history.beginTime) > Date.parse(own.beginTime) ||
      dueMsOf(own) < newest.toMs
    );
  }

  /** Loads a base of the newest window beyond the entry `after`. Resolves to false if there is none. */
  async #load(after: number): Promise<boolean> {
    const view = this.#view;
    const newest = view.newest();
    const { held } = this.#replica;
    if (newest === undefined || newest.toMs < (held?.note.timeMs ?? 0)) return false;
    const { history } = newest;
    let problem: BackupError | undefined;
    for (const base of newest.bases.filter(({ index }) => index > after)) {
      const known = this.#unusable.get(base.manifest.key);
      problem ??= known;
      if (known !== undefined) continue;
      const manifest = reported(base.manifest, view.catalog);
      const times = {
        timeMs: base.timeMs,
        comparedMs: Math.max(completedMs(base), this.#differedMs),
      };
      try {
        await this.#replica.load(base, { history: history.id, manifest, ...times });
        view.lineage = history.lineage;
        view.noteFamily();
        return true;
      } catch (error) {
        if (!isBaseUnusable(error)) throw error;
        this.#unusable.set(base.manifest.key, error);
        problem ??= error;
      }
    }
    if (problem !== undefined) throw problem;
    return false;
  }

  async #follow(held: HeldState): Promise<void> {
    const { replay, note } = held;
    const known = this.#view.histories.find(({ id }) => id === note.history);
    if (known === undefined) {
      throw new BackupError(
        "TargetUnavailable",
        `The storage no longer has history ${note.history}. The standby has the state of ${utcText(note.timeMs)}.`,
      );
    }
    const segments = await this.#view.poll(known.id, replay.position.index, note.timeMs);
    const history = { ...known, segments };
    const last = Math.max(replay.position.index, segments.at(-1)?.last ?? 0);
    const { index = last, error } =
      this.#barrier?.history === known.id && this.#barrier.index >= replay.position.index
        ? this.#barrier
        : {};
    for (const base of known.bases) {
      if (this.#file.asked !== undefined || base.index > Math.min(index, last)) break;
      if (completedMs(base) <= note.comparedMs) continue;
      await this.#advance(held, history, base.index);
      await this.#compare(held, base);
    }
    await this.#advance(held, history, Math.min(index, last));
    if (error !== undefined) throw error;
  }

  async #advance({ replay, note }: HeldState, log: ArchivedHistory, index: number): Promise<void> {
    for await (const batch of readBatches(this.#view.store, log, replay.position, index)) {
      const before = replay.position.index;
      await replay.apply(batch, { index }).catch((caught: unknown) => {
        const error = asArchiveError(caught, this.#job.signal);
        if (!(error instanceof WrongContent)) throw error;
        this.#barrier = { history: log.id, index: before, error: new WrongContent(error.message) };
        throw error;
      });
      const mark = batch.marks.findLast((it) => it.index <= index);
      note.timeMs = Math.max(note.timeMs, mark?.latestMs ?? 0);
      if (this.#file.asked === undefined) await this.#replica.checkpoint();
    }
    const whole = log.segments.findLast(({ last }) => last <= replay.position.index);
    note.timeMs = Math.max(note.timeMs, whole?.endMs ?? 0);
  }

  /** It reads all rows, so a promotion ends it. */
  async #compare({ replay, note }: HeldState, base: ArchiveBase): Promise<void> {
    const { asked, changed } = this.#file;
    if (asked !== undefined) return;
    const found = await compareWith(replay, base.manifest, changed).catch((error: unknown) => {
      if (!changed.aborted) throw error;
    });
    if (found === undefined) return;
    note.comparedMs = completedMs(base);
    if (found === "Incomparable") return;
    if (found === "Equal") {
      note.provenTime = base.manifest.completionTime;
      this.mismatch = undefined;
      return;
    }
    this.#differedMs = completedMs(base);
    // From now on, only this base or a later one leads on.
    const index = base.index - 1;
    this.#barrier = { history: note.history, index, error: new WrongContent(found.problem) };
    throw new WrongContent(found.problem);
  }
}
