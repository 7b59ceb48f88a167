/**
 * Converts between a cluster's revisions and times by the archive's marks, without a replay.
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import type { quoinpb } from "../../proto/index.ts";
import type { ArchivedHistory, ArchiveStretch } from "../archive/contents.ts";
import { decodeFrame, SegmentDamage } from "../archive/frames.ts";
import type { ArchiveStore, Segment } from "../archive/names.ts";
import { DamagedSegment, framesOf } from "../archive/read.ts";

/** The revisions after the previous step, through `revision`, were made in this second. 0: not known. */
interface ClockStep {
  readonly revision: number;
  readonly secondMs: number;
}

/** A mark that spans more than this gives no time. */
const exactMs = 1000;

/** Its methods reject with BackupError. */
export class ArchiveClock {
  readonly #store: ArchiveStore;
  /** Oldest first. */
  readonly #stretches: readonly (readonly [ArchivedHistory, ArchiveStretch])[];
  /** By the segment's key. They have at most two steps for each second of the archive. */
  readonly #steps = new Map<string, readonly ClockStep[]>();

  /** `histories` are those of one cluster, oldest first. */
  constructor(store: ArchiveStore, histories: readonly ArchivedHistory[]) {
    this.#store = store;
    this.#stretches = histories.flatMap((history) =>
      history.stretches.map((stretch) => [history, stretch] as const),
    );
  }

  /** The second in which the revision was made, in milliseconds. 0 if it is not known. */
  async timeOf(revision: number): Promise<number> {
    const found = this.#stretches.findLast(
      ([, { bases, run }]) =>
        (bases[0]?.manifest.revision ?? Infinity) < revision && revision <= run.revision,
    );
    const segment = found?.[1].run.segments.find((it) => it.revision >= revision);
    if (found === undefined || segment === undefined) return 0;
    const steps = this.#steps.get(segment.key) ?? (await this.#readSteps(...found, segment));
    this.#steps.set(segment.key, steps);
    return steps.find((step) => step.revision >= revision)?.secondMs ?? 0;
  }

  /**
   * The revision at that time. Undefined if the marks do not show it. Also undefined for a time
   * before the newest stretch, because a restore since then may have used the revisions again.
   */
  async revisionAt(timeMs: number): Promise<number | undefined> {
    const [history, stretch] = this.#stretches.at(-1) ?? [];
    const segment = stretch?.run.segments.find(({ endMs }) => endMs >= timeMs);
    if (!history || !stretch || !segment || timeMs < stretch.fromMs) return undefined;
    let revision: number | undefined;
    for await (const mark of this.#marks(history, segment)) {
      if (mark.latestMs <= timeMs) revision = mark.revision;
      else if (mark.earliestMs <= timeMs && mark.latestMs - mark.earliestMs > 50) return undefined;
      else break;
    }
    if (revision !== undefined) return revision || undefined;
    // While clocks disagree, the entries of a segment may be later than its end.
    const earlier = stretch.run.segments.findLast(
      ({ after, last, key }) => after < last && key < segment.key,
    );
    if (earlier !== undefined) {
      const marks = await Array.fromAsync(this.#marks(history, earlier));
      if (marks.some(({ latestMs }) => latestMs > timeMs)) return undefined;
    }
    return revisionBefore(stretch, segment) || undefined;
  }

  async #readSteps(
    history: ArchivedHistory,
    stretch: ArchiveStretch,
    segment: Segment,
  ): Promise<ClockStep[]> {
    const steps: ClockStep[] = [];
    // A base within the segment bounds its revisions too, because `timeOf` asks only for later ones.
    const hasBase = (stretch.bases[0]?.index ?? 0) >= segment.after;
    let isBounded = hasBase || revisionBefore(stretch, segment) > 0;
    for await (const { revision, earliestMs, latestMs } of this.#marks(history, segment)) {
      // A mark dates the revisions after the previous mark's. So that revision must be known
      // (`isBounded`).
      const isExact = isBounded && latestMs - earliestMs <= exactMs;
      const secondMs = isExact ? latestMs - (latestMs % 1000) : 0;
      isBounded = revision > 0;
      if (revision <= (steps.at(-1)?.revision ?? 0)) continue;
      if (steps.at(-1)?.secondMs === secondMs) steps.pop();
      steps.push({ revision, secondMs });
    }
    return steps;
  }

  async *#marks(history: ArchivedHistory, segment: Segment): AsyncGenerator<quoinpb.Mark> {
    try {
      for await (const frame of framesOf(this.#store, history, segment)) {
        for (const { marks } of await decodeFrame(segment.key, frame, this.#store.keys))
          yield* marks;
      }
    } catch (error) {
      throw error instanceof SegmentDamage
        ? new DamagedSegment(segment, error, "Name a revision.")
        : error;
    }
  }
}

/** 0 if it is not known. */
const revisionBefore = ({ run, bases }: ArchiveStretch, { after }: Segment): number =>
  run.segments.find(({ last, revision }) => last === after && revision > 0)?.revision ??
  bases.find(({ index }) => index === after)?.manifest.revision ??
  0;
