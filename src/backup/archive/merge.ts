/**
 * Merges small segments, and deletes those that another one has made redundant. It needs no key.
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import { isOf } from "../errors.ts";
import { type FrameHeader, SegmentDamage } from "./frames.ts";
import type { HistoryOwner } from "./history-record.ts";
import { type ListedLog, relist } from "./listing.ts";
import { type ArchivePlace, idlePauseMsMax, newSegmentKey, type Segment } from "./names.ts";
import {
  areDifferent,
  contradiction,
  DamagedSegment,
  type EntryName,
  framesOf,
  pollSegments,
} from "./read.ts";
import { writeRejection } from "./rejections.ts";
import { contradictionIn, runsOf } from "./runs.ts";
import { storeObject } from "./write.ts";

export interface MergeOptions {
  readonly nowMs: number;
  /**
   * The period of the storage's object lock on new segments. A locked segment cannot be deleted, so
   * it is not merged until then.
   */
  readonly lockMs?: number | undefined;
  /** An earlier listing to plan with. Without it, the whole log is listed. */
  readonly log?: ListedLog | undefined;
  /** Called for each frame that is read, also for those of a merged segment. */
  readonly onHeader?: ((segment: Segment, header: FrameHeader) => void) | undefined;
}

export interface MergeReport {
  readonly written: number;
  readonly deleted: number;
  /** The first damage or refusal. The other segments were still merged, if deleting is allowed. */
  readonly problem?: string;
  /**
   * Set if the merge has found a damaged segment, and has stored a rejection for it. The caller's
   * listing is then out of date.
   */
  readonly hasFoundDamage?: true;
}

/** The segments that end within one such period become one. So a byte is rewritten once for each. */
const periodsMs = [5 * 60_000, 3_600_000];
/** A reader may have to download this much before its first entry. */
const mergedBytesMax = 64 << 20;
/** Most segments that one call reads or deletes. The next call continues. */
const segmentsMax = 2000;
/** A lock may end a little later than computed, because it is rounded and the storage has its own clock. */
const lockMarginMs = 60_000;

/** How long before its end a segment may have begun, if its archiver ran all the time. */
export const spanMsOf = ({ level, endMs, dueMs }: Segment): number =>
  (periodsMs[level - 1] ?? 0) +
  Math.min(Math.max(dueMs - endMs, idlePauseMsMax), 3_600_000) +
  60_000;

/** Merged segments have no lock, because the locks of their parts have ended. */
export const isLocked = (
  { level, modifiedMs }: Segment,
  { nowMs, lockMs }: MergeOptions,
): boolean => lockMs !== undefined && level === 0 && modifiedMs + lockMs + lockMarginMs > nowMs;

/** Call it every few minutes. With a `log` and nothing to do, it makes no request. Rejects if the storage fails. */
export async function mergeSegments(
  place: ArchivePlace,
  history: HistoryOwner & { readonly damagedSegments?: readonly Segment[] },
  options: MergeOptions,
): Promise<MergeReport> {
  const damagedSegments = new Set(history.damagedSegments?.map(({ key }) => key));
  const log = options.log ?? { segments: await pollSegments(place, history.id) };
  const segments = log.segments.filter(({ key }) => !damagedSegments.has(key));
  const conflict = contradictionIn(segments);
  if (conflict !== undefined)
    return { written: 0, deleted: 0, problem: contradiction(conflict, history.id).message };
  const merger = new Merger(place, history, log, options.onHeader);
  const { kept, redundant } = splitRedundant(segments);
  try {
    // Deleting comes first. So where that is refused, at most one merged segment is left beside its parts.
    for (const [replacement, parts] of redundant)
      await merger.drop(
        parts.filter((it) => !isLocked(it, options)),
        replacement,
      );
    for (const { parts, level } of groupsOf(kept, options)) await merger.merge(parts, level);
  } catch (error) {
    if (!isOf(error, ["ObjectLocked", "AccessDenied", "DestinationFull"])) throw error;
    merger.problem ??= `Segments are not merged: ${error.message}`;
  }
  for (const segment of segments.filter(({ key }) => merger.damaged.has(key)))
    await writeRejection(place, history.id, segment);
  const { written, deleted, problem } = merger;
  const hasFoundDamage = segments.some(({ key }) => merger.damaged.has(key));
  return {
    written,
    deleted,
    ...(problem && { problem }),
    ...(hasFoundDamage && { hasFoundDamage }),
  };
}

/**
 * Splits the segments into those to keep, and those that another one covers.
 * A segment is redundant if one with a later key begins no later. For example, two archivers have
 * both stored the entries 11 to 20. If each deleted the other's segment as a duplicate, those
 * entries would be lost. With this rule, both keep the segment whose key sorts last.
 */
function splitRedundant(segments: readonly Segment[]): {
  kept: Segment[];
  redundant: [Segment, Segment[]][];
} {
  const covered = new Map<Segment, Segment[]>();
  let widest: Segment | undefined;
  for (const segment of segments.toReversed()) {
    if (widest !== undefined && widest.after <= segment.after) covered.get(widest)?.push(segment);
    else {
      widest = segment;
      covered.set(segment, []);
    }
  }
  return { kept: [...covered.keys()].reverse(), redundant: [...covered].reverse() };
}

/** The groups to merge. A period is merged once it is over, straight into the longest such period. */
function* groupsOf(
  kept: readonly Segment[],
  options: MergeOptions,
): Generator<{ parts: Segment[]; level: number }> {
  const sinceMs =
    options.nowMs - (options.lockMs === undefined ? 0 : options.lockMs + lockMarginMs);
  const periodOf = ({ endMs }: Segment): { level: number; startMs: number } => {
    const at = periodsMs.findLastIndex((ms) => endMs - (endMs % ms) + ms <= sinceMs);
    return { level: at + 1, startMs: endMs - (endMs % (periodsMs[at] ?? 1)) };
  };
  for (const run of runsOf(kept)) {
    let group = { parts: [] as Segment[], level: 0, startMs: 0, bytes: 0 };
    // The newest segment stays, since archivers and standbys are about to read it.
    for (const segment of run.segments.filter((it) => it !== kept.at(-1))) {
      const { level, startMs } = periodOf(segment);
      const isSmall =
        level > segment.level &&
        segment.sizeBytes < mergedBytesMax / 2 &&
        !isLocked(segment, options);
      const fits = group.bytes + segment.sizeBytes <= mergedBytesMax;
      if (!isSmall || !fits || level !== group.level || startMs !== group.startMs) {
        if (group.parts.length > 1) yield group;
        group = { parts: [], level, startMs, bytes: 0 };
      }
      if (!isSmall) continue;
      group.parts.push(segment);
      group.bytes += segment.sizeBytes;
    }
    if (group.parts.length > 1) yield group;
  }
}

class Merger {
  written = 0;
  deleted = 0;
  problem: string | undefined;
  /** The keys of damaged segments. If one was merged, its parts stay. */
  readonly damaged = new Set<string>();
  readonly #place: ArchivePlace;
  readonly #history: HistoryOwner;
  readonly #log: ListedLog;
  readonly #onHeader: MergeOptions["onHeader"];

  constructor(
    place: ArchivePlace,
    history: HistoryOwner,
    log: ListedLog,
    onHeader: MergeOptions["onHeader"],
  ) {
    this.#onHeader = onHeader;
    this.#place = place;
    this.#history = history;
    this.#log = log;
  }

  /** Deletes `parts`, which `replacement` has made redundant. */
  async drop(parts: readonly Segment[], replacement: Segment): Promise<void> {
    if (parts.length > 0)
      await this.#change([...parts, replacement], () => this.#drop(parts, replacement));
  }

  async merge(parts: readonly Segment[], level: number): Promise<void> {
    if (parts.some(({ key }) => this.damaged.has(key))) return;
    await this.#change(parts, () => this.#merge(parts, level));
  }

  /**
   * Runs `work` only if a new listing confirms the segments, because the plan may rest on an old
   * one. Otherwise the next call of `mergeSegments` plans anew.
   * It lists again afterwards, even after a failure, so that the next call knows which segments are
   * left.
   */
  async #change(segments: readonly Segment[], work: () => Promise<void>): Promise<void> {
    const isAsListed = (): Promise<boolean> =>
      relist(this.#place, this.#history.id, this.#log, segments);
    if (this.deleted >= segmentsMax || !(await isAsListed())) return;
    try {
      await work();
    } finally {
      await isAsListed();
    }
  }

  /**
   * Deletes `parts` once `replacement` has been read back. If all parts are empty, no entry can be
   * lost, so it is not read.
   */
  async #drop(parts: readonly Segment[], replacement: Segment): Promise<void> {
    const readBack = async (): Promise<void> => {
      for await (const _ of this.#frames([replacement]));
    };
    if (parts.some(({ after, last }) => after < last) && !(await this.#attempt(readBack))) return;
    for (const { key } of parts) {
      await this.#place.destination.delete(key);
      this.deleted++;
    }
  }

  async #merge(parts: readonly Segment[], level: number): Promise<void> {
    const first = parts[0] as Segment;
    const last = parts.at(-1) as Segment;
    const name = { ...last, after: first.after, level };
    const key = newSegmentKey(this.#place.prefix, this.#history.id, name);
    const sizeBytes = parts.reduce((sum, it) => sum + it.sizeBytes, 0);
    const write = () => storeObject(this.#place.destination, key, sizeBytes, this.#frames(parts));
    if (!(await this.#attempt(write))) return;
    this.written++;
    await this.#drop(parts, { ...name, key });
  }

  /** False if a segment is damaged, or if another archiver or expiry has deleted it. */
  async #attempt(work: () => Promise<void>): Promise<boolean> {
    try {
      await work();
      return true;
    } catch (error) {
      if (isOf(error, ["HashMismatch", "InvalidSnapshot", "ArtifactArchived"]))
        this.problem ??= error.message;
      else if (!isOf(error, ["ArtifactMissing"])) throw error;
      return false;
    }
  }

  /** The checked frames of consecutive segments, without those that add nothing. */
  async *#frames(parts: readonly Segment[]): AsyncGenerator<Uint8Array> {
    let reached: EntryName | undefined;
    for (const segment of parts) {
      try {
        for await (const { header, bytes } of framesOf(this.#place, this.#history, segment)) {
          this.#onHeader?.(segment, header);
          const { after, last } = header;
          if (reached && (areDifferent(reached, after) || areDifferent(reached, last))) {
            const what = `${segment.key} contradicts what precedes it about entry ${reached.index}`;
            throw contradiction(what, this.#history.id);
          }
          if (last.index < (reached?.index ?? 0)) continue;
          reached = last;
          yield bytes;
        }
      } catch (error) {
        if (!(error instanceof SegmentDamage)) throw error;
        this.damaged.add(segment.key);
        throw new DamagedSegment(
          segment,
          error,
          "The times from there to the next base cannot be restored.",
        );
      }
    }
  }
}
