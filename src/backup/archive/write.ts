/**
 * Appends a segment to a history.
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import { assert } from "../../lib/assert.ts";
import { quoinpb } from "../../proto/index.ts";
import type { Destination, Lock, Manifest } from "../types.ts";
import { encodeFrame, type HistoryEnd } from "./frames.ts";
import type { HistoryOwner } from "./history-record.ts";
import { type ArchiveStore, newSegmentKey, type Segment } from "./names.ts";

export interface NewSegment {
  /** From `endOfHistory`, `startOfHistory` or the previous write. */
  readonly after: HistoryEnd;
  /** As the members sent them. They continue `after`. Without any entry, the segment is empty. */
  readonly batches: readonly quoinpb.LogBatch[];
  /** The deadline of the next segment. */
  readonly dueMs: number;
  readonly compression: Manifest["compression"];
  readonly lock?: Lock | undefined;
}

/** Readers hold one frame at a time. */
const frameBytes = 2 << 20;
/** An upload holds two parts. */
const partBytes = 5 << 20;

/** A history cannot switch its encryption on or off. The recipients may change. */
export const canContinue = ({ keys }: ArchiveStore, history: HistoryOwner): boolean =>
  (keys.encryption === undefined) === (history.encryption === undefined);

/** If it fails, call it again with the same `after`. A segment that is stored twice is harmless. */
export async function writeSegment(
  store: ArchiveStore,
  history: HistoryOwner,
  { after, batches, dueMs, compression, lock }: NewSegment,
): Promise<{ readonly segment: Segment; readonly end: HistoryEnd }> {
  assert(canContinue(store, history), "a history keeps its encryption");
  const frames: Buffer[] = [];
  let end = after;
  for (const frameBatches of cutIntoFrames(batches)) {
    const before = end;
    const ordered = frameBatches.map((batch) => {
      const timed = withRaisedTimes(batch, end.endMs, after.endMs + 1);
      end = endAfter(timed, end);
      return timed;
    });
    const fields = {
      history: history.id,
      after: before.last,
      ...end,
      dueMs: Math.ceil(dueMs),
      compression,
    };
    frames.push(await encodeFrame(fields, ordered, store.keys));
  }
  const { last, endMs, revision } = end;
  const name = {
    after: after.last.index,
    last: last.index,
    endMs,
    revision,
    dueMs: Math.ceil(dueMs),
    level: 0,
  };
  const key = newSegmentKey(store.prefix, history.id, name);
  const sizeBytes = frames.reduce((sum, it) => sum + it.length, 0);
  await storeObject(store.destination, key, sizeBytes, frames, lock);
  store.onFrame?.(batches.reduce((sum, it) => sum + it.entries.length, 0));
  return { segment: { ...name, key, sizeBytes, modifiedMs: endMs }, end };
}

/** Stores all of `chunks`, or nothing. */
export async function storeObject(
  destination: Destination,
  key: string,
  sizeBytes: number,
  chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
  lock?: Lock,
): Promise<void> {
  const object = { sizeBytes, lock, isKeyRandom: true, isShortLived: true, partBytes };
  const writer = await destination.create(key, object);
  try {
    for await (const chunk of chunks) await writer.write(chunk);
    await writer.commit();
  } catch (error) {
    await writer.abort();
    throw error;
  }
}

/** Always gives a frame. Of several batches without entries in a row, only the latest time is kept. */
function cutIntoFrames(batches: readonly quoinpb.LogBatch[]): quoinpb.LogBatch[][] {
  let frame: quoinpb.LogBatch[] = [];
  const frames = [frame];
  let bytes = 0;
  for (const batch of batches) {
    const previous = frame.at(-1);
    if (previous?.entries.length === 0 && batch.entries.length === 0) {
      frame[frame.length - 1] = {
        ...batch,
        completeMs: Math.max(previous.completeMs, batch.completeMs),
      };
      continue;
    }
    if (bytes > 0 && bytes + batch.entries.length > frameBytes) {
      frame = [];
      bytes = 0;
      frames.push(frame);
    }
    frame.push(batch);
    bytes += batch.entries.length;
  }
  return frames;
}

/**
 * Raises the times of the batch's marks to what the stored log allows. The log was complete until
 * `sinceMs`, so these entries came later. No mark may end before `newMs`: stored segments already
 * define the state until then, and a restore to such a time must always give the same result.
 */
function withRaisedTimes(
  batch: quoinpb.LogBatch,
  sinceMs: number,
  newMs: number,
): quoinpb.LogBatch {
  let earliestMs = sinceMs;
  const marks = batch.marks.map((mark) => {
    earliestMs = Math.max(earliestMs, mark.earliestMs);
    return { ...mark, earliestMs, latestMs: Math.max(mark.latestMs, earliestMs, newMs) };
  });
  return { ...batch, marks };
}

function endAfter(batch: quoinpb.LogBatch, end: HistoryEnd): HistoryEnd {
  const { last, firstIndex, entries, marks, completeMs } = batch;
  const mark = marks.at(-1);
  assert(last !== undefined, "a batch names its last entry");
  const isNext =
    entries.length === 0
      ? last.index === end.last.index
      : firstIndex === end.last.index + 1 && mark?.index === last.index;
  assert(isNext, "a batch continues the log, and its marks cover it");
  return {
    last: quoinpb.newPosition(last),
    revision: mark?.revision ?? end.revision,
    // Only the start of a mark bounds the time. Other entries of the same mark may be in the next
    // segment.
    endMs: Math.max(end.endMs, mark?.earliestMs ?? 0, completeMs),
  };
}
