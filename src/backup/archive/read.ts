/**
 * Reads a history's log.
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import { utcText } from "../../lib/text/moment.ts";
import { entryChecksum, quoinpb, unpackEntries } from "../../proto/index.ts";
import { BackupError, isOf } from "../errors.ts";
import {
  decodeFrame,
  type FrameHeader,
  framesIn,
  type HistoryEnd,
  SegmentDamage,
  type SegmentFrame,
} from "./frames.ts";
import type { HistoryOwner, HistoryRecord } from "./history-record.ts";
import {
  type ArchivePlace,
  type ArchiveStore,
  logPrefix,
  parseSegment,
  type Segment,
  segmentKeyStart,
} from "./names.ts";
import { type OpenSegment, readAhead } from "./read-ahead.ts";

/** A history, with the segments that are known so far in order of their keys. */
export interface HistoryLog extends HistoryOwner {
  readonly segments: readonly Segment[];
}

/** Identifies an entry of the log. A checksum that is absent or 0 is unknown. */
export type EntryName = Pick<quoinpb.Position, "index" | "term"> & Partial<quoinpb.Position>;

/**
 * The segments that end after `known`, in order of their keys. Only those are listed.
 * Without `endMs`, that includes the ones that end with the entry `last`.
 */
export async function pollSegments(
  { destination, prefix }: ArchivePlace,
  history: string,
  { last, endMs = -1 }: { readonly last: number; readonly endMs?: number } = { last: 0 },
): Promise<Segment[]> {
  const after = segmentKeyStart(prefix, history, last, endMs + 1);
  const segments: Segment[] = [];
  for await (const object of destination.list(logPrefix(prefix, history), { after })) {
    const segment = parseSegment(object);
    if (segment !== undefined) segments.push(segment);
  }
  return segments;
}

const differ = (a = 0, b = 0): boolean => a !== 0 && b !== 0 && a !== b;

/** Whether these are two different entries at the same index. An unknown checksum proves no difference. */
export const areDifferent = (a: EntryName, b: EntryName): boolean =>
  a.index === b.index &&
  (a.term !== b.term || differ(a.checksum, b.checksum) || differ(a.prior, b.prior));

/** Undefined if the batch does not have the entry. Older members send no checksum for an empty one. */
export function entryIn(batch: quoinpb.LogBatch, index: number): EntryName | undefined {
  const named = [batch.last, ...batch.blanks].find((it) => it?.index === index);
  if (named !== undefined || index < batch.firstIndex) return named;
  const { term, data } = unpackEntries(batch)[index - batch.firstIndex] ?? {};
  if (term === undefined || data === undefined) return undefined;
  return { index, term, checksum: data.length === 0 ? 0 : entryChecksum(data) || 1 };
}

/** Checks the frames against their checksums, the history and the segment's name. Needs no key. Throws SegmentDamage. */
export async function* framesOf(
  { destination, onFrame }: ArchivePlace,
  history: HistoryOwner,
  segment: Segment,
  stored: AsyncIterable<Uint8Array> = destination.read(segment.key),
): AsyncGenerator<SegmentFrame> {
  let end: HistoryEnd | undefined;
  for await (const frame of framesIn(segment.key, stored)) {
    const { header } = frame;
    if (header.history !== history.id)
      throw new SegmentDamage("a frame belongs to another history");
    if (history.encryption !== undefined && header.encryption === undefined)
      throw new SegmentDamage("a frame is not encrypted, although its history is");
    if (header.after.index > (end?.last.index ?? segment.after))
      throw new SegmentDamage("a frame is missing");
    end = header;
    yield frame;
    onFrame?.(frame.bytes.length);
  }
  if (end?.last.index !== segment.last || end.endMs !== segment.endMs)
    throw new SegmentDamage("it does not end where its name says");
}

export class DamagedSegment extends BackupError {
  readonly segment: Segment;

  constructor(segment: Segment, { message }: SegmentDamage, advice: string) {
    super("HashMismatch", `The segment ${segment.key} is damaged: ${message}. ${advice}`);
    this.segment = segment;
  }
}

export const contradiction = (what: string, history: string): BackupError =>
  new BackupError(
    "InvalidSnapshot",
    `${what}. So history ${history} holds the logs of two clusters, and its log is not used. ` +
      "Restore a backup by its key, and find out who else writes there.",
  );

/** The end of a history that has no segment yet. */
export const startOfHistory = ({ start }: Pick<HistoryRecord, "start">): HistoryEnd => ({
  last: quoinpb.newPosition(start),
  revision: 0,
  endMs: 0,
});

/**
 * The header of the newest segment's last frame. It needs no key. Undefined if the history has none.
 * Rejects with HashMismatch if it is damaged.
 */
export async function endOfHistory(
  place: ArchivePlace,
  history: HistoryLog,
): Promise<FrameHeader | undefined> {
  for (let segment = history.segments.at(-1); segment !== undefined;) {
    try {
      let end: FrameHeader | undefined;
      for await (const { header } of framesOf(place, history, segment)) end = header;
      return end && { ...end, last: quoinpb.newPosition(end.last) };
    } catch (error) {
      if (error instanceof SegmentDamage)
        throw new DamagedSegment(segment, error, "The history cannot be continued.");
      if (!isOf(error, ["ArtifactMissing"])) throw error;
      const newer: Segment | undefined = (
        await pollSegments(place, history.id, { last: segment.last })
      ).at(-1);
      if (newer === undefined || newer.key === segment.key) throw error;
      segment = newer;
    }
  }
  return undefined;
}

/** How far a reader has come. */
interface ReadCursor {
  last: EntryName;
  /** 0 until a frame has been read. */
  endMs: number;
}

/**
 * Yields the batches that have the entries after `after`, at least through the index `through`. The first
 * may begin earlier, the last may end later, and two may overlap. Each has entries that are new.
 * Rejects with TargetUnavailable at a hole, with HashMismatch at damage, and with KeyMissing.
 */
export async function* readBatches(
  store: ArchiveStore,
  history: HistoryLog,
  after: EntryName,
  through: number,
): AsyncGenerator<quoinpb.LogBatch> {
  const cursor: ReadCursor = { last: after, endMs: 0 };
  /**
   * Segments that are gone, damaged, or encrypted for another key. An overlapping one may have the
   * same entries.
   */
  const failed = new Set<string>();
  let damage: { readonly segment: Segment; readonly error: SegmentDamage } | undefined;
  let missingKey: { readonly segment: Segment; readonly error: BackupError } | undefined;
  let { segments } = history;
  let isListingFresh = false;
  while (cursor.last.index < through) {
    const { index } = cursor.last;
    const path = pathOf(segments, index, through, failed);
    if (path.length === 0) {
      if (isListingFresh)
        throw missingKey && missingKey.segment.last > index
          ? missingKey.error
          : brokenLogError(history, cursor, damage);
      segments = await pollSegments(store, history.id, { last: index + 1 });
      isListingFresh = true;
      continue;
    }
    for (const open of readAhead(store.destination, path)) {
      const { segment } = open;
      try {
        yield* batchesOf(store, history, open, cursor, through);
        isListingFresh = false;
      } catch (error) {
        if (error instanceof SegmentDamage) damage = { segment, error };
        else if (isOf(error, ["ArtifactMissing"])) isListingFresh = false;
        else if (!isOf(error, ["KeyMissing"])) throw error;
        else if (segment.last > (missingKey?.segment.last ?? 0)) missingKey = { segment, error };
        failed.add(segment.key);
        break;
      }
    }
  }
}

/** The segments to read after the entry `after`, until `through` or a hole. Each is the one that leads furthest. */
function pathOf(
  segments: readonly Segment[],
  after: number,
  through: number,
  failed: ReadonlySet<string>,
): Segment[] {
  const waiting = segments.filter(({ key }) => !failed.has(key)).sort((a, b) => b.after - a.after);
  const path: Segment[] = [];
  for (let index = after; index < through;) {
    let furthest: Segment | undefined;
    while ((waiting.at(-1)?.after ?? Number.POSITIVE_INFINITY) <= index) {
      const segment = waiting.pop() as Segment;
      if (segment.last > (furthest?.last ?? index)) furthest = segment;
    }
    if (furthest === undefined) break;
    path.push(furthest);
    index = furthest.last;
  }
  return path;
}

async function* batchesOf(
  store: ArchiveStore,
  history: HistoryOwner,
  { segment, stored }: OpenSegment,
  cursor: ReadCursor,
  through: number,
): AsyncGenerator<quoinpb.LogBatch> {
  const assertSame = (entry: EntryName | undefined): void => {
    if (entry === undefined || !areDifferent(entry, cursor.last)) return;
    throw contradiction(
      `${segment.key} contradicts what precedes it about entry ${entry.index}`,
      history.id,
    );
  };
  for await (const frame of framesOf(store, history, segment, stored)) {
    const { after, last, endMs } = frame.header;
    assertSame(after);
    assertSame(last);
    if (last.index === cursor.last.index) cursor.last = last;
    if (last.index <= cursor.last.index) continue;
    for (const batch of await decodeFrame(segment.key, frame, store.keys)) {
      assertSame(batch.last);
      if (batch.last === undefined || batch.last.index <= cursor.last.index) continue;
      const overlap = cursor.last.index - batch.firstIndex;
      if (overlap < -1) throw new SegmentDamage("a batch is missing");
      if (overlap >= 0) assertSame(entryIn(batch, cursor.last.index));
      cursor.last = batch.last;
      yield batch;
      if (cursor.last.index >= through) return;
    }
    if (cursor.last.index !== last.index) throw new SegmentDamage("a frame lacks entries");
    cursor.endMs = endMs;
  }
}

function brokenLogError(
  history: HistoryOwner,
  { last, endMs }: ReadCursor,
  damage: { readonly segment: Segment; readonly error: SegmentDamage } | undefined,
): BackupError {
  const fix = "Later times need a later backup. If the cluster still runs, take one now.";
  const advice =
    endMs === 0 ? fix : `The last time before it that can be restored is ${utcText(endMs)}. ${fix}`;
  if (damage !== undefined && damage.segment.last >= last.index)
    return new DamagedSegment(damage.segment, damage.error, advice);
  return new BackupError(
    "TargetUnavailable",
    `History ${history.id} lacks the segment after entry ${last.index}. ${advice}`,
  );
}
