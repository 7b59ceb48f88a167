// The segment files of a WAL that is open for writing: creates, switches and deletes them.

import { dirname } from "node:path";
import { messageOf } from "../../lib/caught.ts";
import type { Disk, File } from "../../ports/index.ts";
import { type SegmentName, segmentName, ZeroAhead } from "./segments.ts";
import type { WalOptions } from "./types.ts";

/** etcd's segment size (server/storage/wal/wal.go SegmentSizeBytes). */
const defaultSegmentBytes = 64_000_000;
const zeroStepBytes = 4 * 1024 * 1024;
/** From this mean size of an append on, growing the file costs less than writing zeros first. */
const bulkBytes = 512 * 1024;
const meanWeight = 1 / 8;
/** What a probe writes where the next record will begin. The file has zeros there already. */
export const probeBytes: Uint8Array = new Uint8Array(8);

interface Tail {
  readonly file: File;
  readonly zeros: ZeroAhead;
}

export class SegmentFiles {
  readonly dir: string;
  readonly segmentBytes: number;
  /** The syncs for zeros and new segments that have ended. */
  syncs = 0;
  readonly #options: WalOptions;
  readonly #segments: SegmentName[];
  #tail: Tail;
  /** The next segment's file, created in the background. */
  #nextFile: Promise<File> | undefined;
  /** That file with its first zeros. */
  #next: Promise<Tail> | undefined;
  #nextNumber = 0;
  #meanAppendBytes = 0;
  /** Set while segments are allocated ahead. It tells how much must be free for that. */
  #roomBytes: (() => number) | undefined;
  /** The last attempt to allocate. No file is closed before it has ended. */
  #allocating: Promise<void> | undefined;
  #isCutting = false;

  private constructor(
    options: WalOptions,
    dir: string,
    segments: SegmentName[],
    file: File,
    bytes: number,
  ) {
    this.dir = dir;
    this.segmentBytes = options.segmentBytes ?? defaultSegmentBytes;
    this.#options = options;
    this.#segments = segments;
    this.#tail = this.#tailOf(file, bytes);
  }

  /** Creates the first segment atomically, with `bytes` as its content. */
  static async create(options: WalOptions, dir: string, bytes: Uint8Array): Promise<SegmentFiles> {
    const { disk } = options;
    await disk.mkdir(dir);
    const building = preparedPath(dir, 0);
    await disk.remove(building);
    const segment = segmentName(0, 0);
    const head = await disk.open(building, { create: true });
    await head.writeDurably([bytes], 0);
    await head.close();
    await disk.rename(building, `${dir}/${segment.name}`);
    await syncWithParent(disk, dir);
    const file = await disk.open(`${dir}/${segment.name}`);
    return new SegmentFiles(options, dir, [segment], file, bytes.byteLength);
  }

  /** Opens the last segment for appending and truncates it to `end` bytes. */
  static async open(
    options: WalOptions,
    dir: string,
    segments: SegmentName[],
    end: number,
  ): Promise<SegmentFiles> {
    const { disk } = options;
    const path = `${dir}/${(segments.at(-1) as SegmentName).name}`;
    for (const name of await disk.list(dir)) {
      if (preparedPattern.test(name)) await disk.remove(`${dir}/${name}`);
    }
    // A killed process may have renamed a segment without syncing the folder. A power failure would
    // then lose that segment, including everything appended from now on.
    await syncWithParent(disk, dir);
    const file = await disk.open(path);
    await file.truncate(end);
    await file.sync();
    return new SegmentFiles(options, dir, segments, file, end);
  }

  /** The segments on disk, oldest first. */
  get segments(): readonly SegmentName[] {
    return this.#segments;
  }

  /** The last segment, to which records are appended. */
  get tail(): Tail {
    return this.#tail;
  }

  /** Writes records durably to the last segment (src/storage/wal/DESIGN.md#preallocation). */
  async append(bytes: Uint8Array, at: number): Promise<void> {
    const { file, zeros } = this.#tail;
    const end = at + bytes.byteLength;
    const parts = [bytes];
    this.#meanAppendBytes += meanWeight * (bytes.byteLength - this.#meanAppendBytes);
    if (this.#meanAppendBytes < bulkBytes) await zeros.reserve(end, this.#meanAppendBytes);
    else if (await zeros.pass(end + probeBytes.byteLength)) parts.push(probeBytes);
    await file.writeDurably(parts, at);
  }

  /** See `Wal.allocateAhead`. */
  async allocateAhead(roomBytes: () => number): Promise<void> {
    if (this.#tail.file.allocate === undefined) return;
    this.#roomBytes = roomBytes;
    // A cut ends with an attempt of its own.
    if (!this.#isCutting) this.#beginAllocation();
    await this.#allocating;
  }

  removeOldest(): Promise<void> {
    const oldest = this.#segments.shift() as SegmentName;
    return this.#options.disk.remove(`${this.dir}/${oldest.name}`);
  }

  async close(): Promise<void> {
    if (this.#allocating !== undefined) await this.#allocating;
    await this.#tail.zeros.settle();
    await this.#tail.file.close();
    await this.#next?.catch(() => undefined);
    const next = await this.#nextFile?.catch(() => undefined);
    await next?.close();
  }

  /**
   * Switches to a new segment. The previous one must be durable. `head` is made durable before the
   * file gets its final name.
   */
  async cut(name: SegmentName, head: Uint8Array): Promise<void> {
    const { disk, logger } = this.#options;
    this.#isCutting = true;
    if (this.#allocating !== undefined) await this.#allocating;
    this.prepareNext();
    const next = await (this.#next as Promise<Tail>);
    this.#nextFile = undefined;
    this.#next = undefined;
    // `head` includes the rest of its batch. Zeros for all of it would take a sync for each step.
    const grows = await next.zeros.pass(head.byteLength + probeBytes.byteLength);
    await next.file.writeDurably(grows ? [head, probeBytes] : [head], 0);
    this.syncs++;
    const path = `${this.dir}/${name.name}`;
    await disk.rename(next.file.path, path);
    await disk.syncDir(this.dir);
    this.syncs++;
    await this.#tail.zeros.settle();
    if (this.#allocating !== undefined) await freeBeyondEnd(this.#tail.file);
    await this.#tail.file.close();
    this.#tail = next;
    this.#segments.push(name);
    this.#isCutting = false;
    this.#beginAllocation();
    logger.info("created a new WAL segment", { path });
  }

  prepareNext(): void {
    if (this.#next !== undefined) return;
    this.#next = this.#prepare();
    this.#next.catch(() => {});
  }

  async #prepare(): Promise<Tail> {
    // If an early attempt has failed, the disk may have room by now.
    this.#nextFile = this.#nextFile?.catch(() => this.#createNext()) ?? this.#createNext();
    const tail = this.#tailOf(await this.#nextFile, 0);
    await tail.zeros.reserve(1);
    return tail;
  }

  async #createNext(): Promise<File> {
    const { disk } = this.#options;
    const path = preparedPath(this.dir, this.#nextNumber++ % 2);
    await disk.remove(path);
    return await disk.open(path, { create: true });
  }

  #beginAllocation(): void {
    if (this.#roomBytes === undefined) return;
    this.#allocating = this.#allocate(this.#roomBytes()).catch((error: unknown) => {
      // Each further attempt could use up a user's quota for a moment, which the engine does not survive.
      this.#roomBytes = undefined;
      this.#options.logger.info("cannot allocate the WAL's space ahead", {
        error: messageOf(error),
      });
    });
  }

  async #allocate(roomBytes: number): Promise<void> {
    if ((await this.#options.disk.freeBytes(this.dir)) < roomBytes) return;
    // A segment's last save ends beyond `segmentBytes`.
    const bytes = this.segmentBytes + this.#stepBytes;
    this.#nextFile ??= this.#createNext();
    const next = await this.#nextFile;
    if ((await next.allocate?.(bytes)) && (await this.#tail.file.allocate?.(bytes))) return;
    // A user's quota may be used up now. The next file gives its part back, unless it is being written.
    if (this.#next === undefined) {
      this.#nextFile = freeBeyondEnd(next).then(() => next);
      await this.#nextFile;
    }
    throw new Error(`the file system has not allocated ${bytes} bytes`);
  }

  /** Small segments also get several steps, so that the simulator exercises them. */
  get #stepBytes(): number {
    return Math.min(zeroStepBytes, Math.ceil(this.segmentBytes / 8));
  }

  #tailOf(file: File, frontier: number): Tail {
    const onStep = (): number => this.syncs++;
    const zeros = new ZeroAhead(file, frontier, this.segmentBytes, this.#stepBytes, onStep);
    void zeros.reserve(frontier);
    return { file, zeros };
  }
}

/** etcd's name for a segment that is being prepared. */
const preparedPath = (dir: string, number: number): string => `${dir}/${number}.tmp`;
const preparedPattern = /^[01]\.tmp$/;

/** Frees the space that is allocated and was not written. No write may be under way. Never rejects. */
async function freeBeyondEnd(file: File): Promise<void> {
  try {
    await file.truncate(await file.size());
  } catch {
    // The space is then freed with the file.
  }
}

/** Makes the entries of `dir`, and `dir` itself, durable. */
async function syncWithParent(disk: Disk, dir: string): Promise<void> {
  await disk.syncDir(dir);
  try {
    await disk.syncDir(dirname(dir));
  } catch (error) {
    // If the parent is unreadable, this process did not create `dir`: it is a mount point.
    if ((error as { code?: unknown }).code !== "EACCES") throw error;
  }
}
