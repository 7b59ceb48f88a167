/**
 * Downloads the next segments while one is being replayed. Segments under an object lock cannot be
 * merged, so a day may have 8,640 small ones: one every 10 s.
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import type { Destination } from "../types.ts";
import type { Segment } from "./names.ts";

/** With the segment that is being read, these use the 16 connections that a storage has. */
const segmentsMax = 15;
/** The most bytes in memory, by the listed sizes. A larger segment is streamed when the reader reaches it. */
export const readAheadBytesMax = 16 << 20;

export interface OpenSegment {
  readonly segment: Segment;
  /** As from `Destination.read`, with its errors. */
  readonly stored: AsyncIterable<Uint8Array>;
}

/**
 * The chunks that have arrived, and the error that ended the download. Undefined if the object is
 * larger than it was listed.
 */
type Download = { readonly chunks: Uint8Array[]; readonly error?: unknown } | undefined;

/** Yields the segments in order. Read each before asking for the next. The downloads end when the caller leaves. */
export function* readAhead(
  destination: Destination,
  segments: readonly Segment[],
): Generator<OpenSegment> {
  const leaving = new AbortController();
  /** Their segments add up to `bufferedBytes`, and lie before `next`. */
  const downloads = new Map<Segment, Promise<Download>>();
  let bufferedBytes = 0;
  let next = 0;
  try {
    for (const [at, segment] of segments.entries()) {
      for (next = Math.max(next, at + 1); next <= at + segmentsMax; next++) {
        const ahead = segments[next];
        if (ahead === undefined || bufferedBytes + ahead.sizeBytes > readAheadBytesMax) break;
        downloads.set(ahead, download(destination, ahead, leaving.signal));
        bufferedBytes += ahead.sizeBytes;
      }
      yield { segment, stored: chunksOf(destination, segment, downloads.get(segment)) };
      if (downloads.delete(segment)) bufferedBytes -= segment.sizeBytes;
    }
  } finally {
    leaving.abort();
  }
}

/** It never rejects, because the reader may not come this far. */
async function download(
  destination: Destination,
  { key, sizeBytes }: Segment,
  signal: AbortSignal,
): Promise<Download> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  try {
    for await (const chunk of destination.read(key, undefined, signal)) {
      bytes += chunk.length;
      if (bytes > sizeBytes || signal.aborted) return undefined;
      // A chunk may be a small part of a large buffer.
      chunks.push(new Uint8Array(chunk));
    }
    return { chunks };
  } catch (error) {
    return { chunks, error };
  }
}

async function* chunksOf(
  destination: Destination,
  { key }: Segment,
  begun: Promise<Download> | undefined,
): AsyncGenerator<Uint8Array> {
  const done = await begun;
  if (done === undefined) return yield* destination.read(key);
  yield* done.chunks;
  if ("error" in done) throw done.error;
}
