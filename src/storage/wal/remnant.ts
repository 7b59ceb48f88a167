// The bytes that follow a gap in the last segment (src/storage/wal/DESIGN.md#torn-writes).

import { asBuffer } from "../../lib/bytes/bytes.ts";
import { messageOf } from "../../lib/caught.ts";
import type { Disk } from "../../ports/index.ts";
import { ProtoError, raftpb, walpb } from "../../proto/index.ts";
import { decodeFrameHeader, frameHeaderBytes, RecordType } from "./format.ts";
import type { ReadLog } from "./read.ts";
import type { WalOptions } from "./types.ts";

/** Where the valid log ends. */
export interface LogGap {
  readonly path: string;
  readonly offset: number;
}

/** Undefined if only zeros follow the log's end. */
export function gapOf(dir: string, { segments, end }: ReadLog): LogGap | undefined {
  const path = `${dir}/${segments.at(-1)?.name}`;
  return end.hasRemnant ? { path, offset: end.offset } : undefined;
}

/** etcd ignores files with this ending too. */
const remnantName = "cut-off.broken";
const chunkBytes = 1024 * 1024;
/** A Record with three numbers of 64 bits. */
const hardStateBytesMax = 44;

/** From the gap to the first chunk of zeros. */
async function* chunksFrom(disk: Disk, { path, offset }: LogGap): AsyncGenerator<Buffer> {
  const file = await disk.open(path, { readOnly: true });
  try {
    for (let at = offset; ; at += chunkBytes) {
      const chunk = asBuffer(await file.read(at, chunkBytes));
      if (chunk.equals(Buffer.alloc(chunk.length))) return;
      yield chunk;
    }
  } finally {
    await file.close();
  }
}

/**
 * The highest commit index that the member has saved after a gap while it had its own vote, or 0. A hard
 * state counts only if another record follows it, because a recovery saves entries together with their commit.
 */
export async function commitAfterGap(disk: Disk, dir: string, log: ReadLog): Promise<number> {
  const gap = gapOf(dir, log);
  if (gap === undefined) return 0;
  let commit = 0;
  for await (const chunk of chunksFrom(disk, gap)) {
    // The gap hides where frames begin, but each begins at a multiple of eight.
    for (let at = 0; at + frameHeaderBytes <= chunk.length; at += frameHeaderBytes) {
      const { size, pad } = decodeFrameHeader(chunk, at);
      if (size === 0 || size > hardStateBytesMax) continue;
      const from = at + frameHeaderBytes;
      const next = from + size + pad;
      if (next + frameHeaderBytes > chunk.length || decodeFrameHeader(chunk, next).size === 0)
        continue;
      const state = hardStateIn(chunk.subarray(from, from + size));
      if (state?.vote === log.contents.metadata.nodeId) commit = Math.max(commit, state.commit);
    }
  }
  return commit;
}

function hardStateIn(bytes: Uint8Array): ReturnType<typeof raftpb.decodeHardState> | undefined {
  try {
    const { type, data } = walpb.decodeRecord(bytes);
    return type === RecordType.hardState ? raftpb.decodeHardState(data) : undefined;
  } catch (error) {
    if (error instanceof ProtoError) return undefined;
    throw error;
  }
}

/** Copies the bytes from the gap on, in place of an earlier copy. Never rejects: a full disk must not stop the start. */
export async function keepRemnant(
  { disk, logger }: WalOptions,
  dir: string,
  gap: LogGap,
): Promise<void> {
  const path = `${dir}/${remnantName}`;
  try {
    await disk.remove(path);
    const file = await disk.open(path, { create: true });
    try {
      let at = 0;
      for await (const chunk of chunksFrom(disk, gap)) {
        await file.writeDurably([chunk], at);
        at += chunk.length;
      }
    } finally {
      await file.close();
    }
    logger.info("kept a copy of the WAL's bytes after the torn write", { path });
  } catch (error) {
    logger.warn("cannot keep the WAL's bytes after the torn write", { error: messageOf(error) });
    await disk.remove(path).catch(() => undefined);
  }
}
