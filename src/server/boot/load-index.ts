/**
 * The file with a checkpoint of the key index, in the engine's folder
 * (src/server/DESIGN.md#index-checkpoints). It is a sequence of frames:
 *
 *     | length u32 LE | CRC-32C u32 LE, continued from the previous frame | payload |
 *
 * The first payload is `IndexHead` as JSON. The blocks of core/mvcc/key-index/checkpoint.ts follow, then an empty
 * payload, and then `IndexTail` as JSON.
 */
import { CheckpointDecoder, type CheckpointEncoder, type History } from "../../core/mvcc/index.ts";
import { asBuffer, emptyBytes } from "../../lib/bytes.ts";
import { messageOf } from "../../lib/caught.ts";
import type { File } from "../../ports/index.ts";
import type { Backend } from "../../storage/backend/index.ts";
import { addRows } from "../apply/history.ts";
import type { MemberPorts } from "../options.ts";

type Ports = Pick<MemberPorts, "disk" | "crc32c" | "logger">;

const format = 1;
const frameHeadBytes = 8;
/** The file is read and written in pieces of about this size. */
const pieceBytes = 1 << 20;

interface IndexHead {
  readonly format: number;
  readonly revision: number;
  readonly compactRevision: number;
}

interface IndexTail {
  readonly neededRevision: number;
}

/** RocksDB ignores a file of this name. */
export const indexPathOf = (engineDir: string): string => `${engineDir}/quoin-index`;
export const unfinishedPathOf = (engineDir: string): string => `${indexPathOf(engineDir)}.tmp`;

/** Writes and syncs the whole checkpoint. `nextTurn` is awaited after each block, and may reject. */
export async function writeIndex(
  file: File,
  encoder: CheckpointEncoder,
  how: Pick<Ports, "crc32c"> & { readonly keysOfTurn: number; nextTurn(): Promise<void> },
): Promise<number> {
  let frames: Uint8Array[] = [];
  let [crc, size, written] = [0, 0, 0];
  const add = (payload: Uint8Array): void => {
    const frame = Buffer.allocUnsafe(frameHeadBytes + payload.length);
    crc = how.crc32c(payload, crc);
    frame.writeUInt32LE(payload.length, 0);
    frame.writeUInt32LE(crc, 4);
    frame.set(payload, frameHeadBytes);
    frames.push(frame);
    size += frame.length;
  };
  const addJson = (value: IndexHead | IndexTail): void => add(Buffer.from(JSON.stringify(value)));
  addJson({ format, revision: encoder.revision, compactRevision: encoder.compactRevision });
  for (;;) {
    const block = encoder.nextBlock(how.keysOfTurn);
    if (block === undefined) break;
    if (block.length > 0) add(block);
    if (size - written >= pieceBytes) {
      // Syncing piece by piece keeps the log's own syncs from waiting behind the whole file.
      await file.writeDurably(frames, written);
      [frames, written] = [[], size];
    }
    await how.nextTurn();
  }
  add(emptyBytes);
  addJson({ neededRevision: encoder.neededRevision });
  await file.writeDurably(frames, written);
  return size;
}

export interface LoadedIndex {
  /** The index of all rows of the backend. */
  readonly history: History;
  readonly revision: number;
  /** The rows after `revision`, which were read from the backend. */
  readonly replayed: { readonly count: number; readonly bytes: number };
}

/** Undefined if there is no checkpoint, or one that cannot be used. That one is logged and deleted. */
export async function loadIndex(
  engineDir: string,
  backend: Backend,
  ports: Ports,
): Promise<LoadedIndex | undefined> {
  const { disk, logger } = ports;
  const path = indexPathOf(engineDir);
  await disk.remove(unfinishedPathOf(engineDir));
  if (!(await disk.exists(path))) return undefined;
  let file: File | undefined;
  try {
    file = await disk.open(path, { readOnly: true });
    const loaded = await load(new FrameReader(file, await file.size(), ports.crc32c), backend);
    const fields = { revision: loaded.revision, "later-rows": loaded.replayed.count };
    logger.info("loaded the key index from its checkpoint", fields);
    return loaded;
  } catch (error) {
    const reason = messageOf(error);
    logger.info("rebuilding the key index, because its checkpoint is of no use", { path, reason });
    await disk.remove(path);
    return undefined;
  } finally {
    await file?.close();
  }
}

async function load(frames: FrameReader, backend: Backend): Promise<LoadedIndex> {
  const { meta } = backend;
  const head = await frames.json<IndexHead>();
  if (head.format !== format) throw new Error(`its format ${head.format} is unknown`);
  // Such a compaction may have removed the tombstone of a key that the checkpoint has.
  if (Math.max(meta.scheduledCompactRevision, meta.finishedCompactRevision) > head.revision) {
    throw new Error(`the history is compacted beyond its revision ${head.revision}`);
  }
  // The row count would tell too, but the decoded index then stays in memory beside the rebuilt one.
  const compactRevision = Math.max(head.compactRevision, meta.scheduledCompactRevision);
  if (meta.finishedCompactRevision < compactRevision) {
    throw new Error(`the database has not finished the compaction at ${compactRevision}`);
  }
  const decoder = new CheckpointDecoder();
  for (let block = await frames.next(); block.length > 0; block = await frames.next()) {
    decoder.add(block);
  }
  const { neededRevision } = await frames.json<IndexTail>();
  if (meta.revision < neededRevision) {
    throw new Error(`the database has not reached revision ${neededRevision}`);
  }
  const history = decoder.end();
  const replayed = await addRows(history, backend, head.revision + 1);
  if (meta.finishedCompactRevision > Math.max(0, head.compactRevision)) {
    history.compact(meta.finishedCompactRevision);
  }
  // The counts differ after a release that keeps no count.
  if (history.rowCount !== meta.rows) {
    throw new Error(`it leads to ${history.rowCount} rows, but the database counts ${meta.rows}`);
  }
  return { history, revision: head.revision, replayed };
}

class FrameReader {
  readonly #file: File;
  readonly #size: number;
  readonly #crc32c: Ports["crc32c"];
  /** The bytes from `#at` on that have been read already. */
  #ahead: Uint8Array = emptyBytes;
  #at = 0;
  #crc = 0;

  constructor(file: File, size: number, crc32c: Ports["crc32c"]) {
    this.#file = file;
    this.#size = size;
    this.#crc32c = crc32c;
  }

  /** The next payload. Throws if it is damaged. */
  async next(): Promise<Uint8Array> {
    const head = asBuffer(await this.#take(frameHeadBytes));
    const payload = await this.#take(head.readUInt32LE(0));
    this.#crc = this.#crc32c(payload, this.#crc);
    if (this.#crc !== head.readUInt32LE(4))
      throw new Error(`it is damaged before byte ${this.#at}`);
    return payload;
  }

  async json<T>(): Promise<T> {
    return JSON.parse(asBuffer(await this.next()).toString()) as T;
  }

  async #take(length: number): Promise<Uint8Array> {
    if (this.#at + length > this.#size) throw new Error("it is cut off");
    if (this.#ahead.length < length) {
      this.#ahead = await this.#file.read(this.#at, Math.max(length, pieceBytes));
    }
    const taken = this.#ahead.subarray(0, length);
    this.#ahead = this.#ahead.subarray(length);
    this.#at += length;
    return taken;
  }
}
