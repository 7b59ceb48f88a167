// Names and lists WAL segments, and fills them with zeros ahead of the writer.

import type { Index } from "../../core/types.ts";
import { replaceMemberAdvice } from "../../lib/advice.ts";
import type { Disk, File } from "../../ports/index.ts";
import { WalError } from "./types.ts";

/** A segment by its name, `%016x-%016x.wal`: sequence number and first entry it may hold. */
export interface SegmentName {
  readonly name: string;
  readonly seq: number;
  readonly firstIndex: Index;
}

const pattern = /^([0-9a-f]{16})-([0-9a-f]{16})\.wal$/;

const hex16 = (n: number): string => n.toString(16).padStart(16, "0");

export function segmentName(seq: number, firstIndex: number): SegmentName {
  return {
    name: `${hex16(seq)}-${hex16(firstIndex)}.wal`,
    seq,
    firstIndex: firstIndex as Index,
  };
}

/** The segments in a folder, oldest first. Other files are ignored. Rejects with ENOENT. */
export async function listSegments(disk: Disk, dir: string): Promise<SegmentName[]> {
  const found: SegmentName[] = [];
  for (const name of await disk.list(dir)) {
    const match = pattern.exec(name);
    if (match === null) continue;
    const seq = Number.parseInt(match[1] as string, 16);
    found.push({ name, seq, firstIndex: Number.parseInt(match[2] as string, 16) as Index });
  }
  return found.sort((a, b) => a.seq - b.seq);
}

/** Throws WalError when there is no segment, or one is missing between the first and the last. */
export function checkSequence(dir: string, segments: readonly SegmentName[]): void {
  if (segments.length === 0) {
    throw new WalError("missing", dir, -1, "the folder holds no WAL segment", replaceMemberAdvice);
  }
  for (let i = 1; i < segments.length; i++) {
    const before = segments[i - 1] as SegmentName;
    const here = segments[i] as SegmentName;
    if (here.seq === before.seq + 1) continue;
    throw new WalError(
      "missing",
      `${dir}/${here.name}`,
      -1,
      `it follows ${before.name}, so at least one segment between them is missing`,
      `Bring the missing file back. If it is lost: ${replaceMemberAdvice}`,
    );
  }
}

/** A step costs a sync, so it writes the zeros for this many appends, and for at least these bytes. */
const appendsPerStep = 32;
const stepBytesMin = 128 * 1024;
const pageBytes = 4096;

/**
 * Writes zeros ahead of the append position (src/storage/wal/DESIGN.md#preallocation). An append
 * that would pass the zeroed area waits for the next step.
 */
export class ZeroAhead {
  readonly #file: File;
  readonly #limit: number;
  readonly #step: number;
  readonly #onStep: () => void;
  #frontier: number;
  #growing: Promise<void> | undefined;

  /** `frontier` is the current size of the file. The zeros stay half of the largest `step` ahead. */
  constructor(file: File, frontier: number, limit: number, step: number, onStep: () => void) {
    this.#onStep = onStep;
    this.#file = file;
    this.#frontier = frontier;
    this.#limit = limit;
    this.#step = step;
  }

  /**
   * To be called before bytes up to `end` are written; starts the next step in the background.
   * `appendBytes` is the usual size of an append.
   */
  async reserve(end: number, appendBytes: number = 0): Promise<void> {
    const lead = end + this.#step / 2;
    const goal = lead + Math.max(stepBytesMin, appendsPerStep * appendBytes);
    while (end > this.#frontier && this.#frontier < this.#limit) await this.#grow(goal);
    if (end > this.#frontier) this.#frontier = end;
    else if (lead > this.#frontier) void this.#grow(goal).catch(() => {});
  }

  /**
   * Like `reserve`, but begins no step. Returns true if `end` lies beyond the zeros. The caller must
   * then write all bytes up to there.
   */
  async pass(end: number): Promise<boolean> {
    while (end > this.#frontier && this.#growing !== undefined) await this.settle();
    if (end <= this.#frontier) return false;
    this.#frontier = end;
    return true;
  }

  /** Whether bytes up to `end` may be written without waiting for a step. */
  covers(end: number): boolean {
    return end <= this.#frontier;
  }

  /** Waits for a running step. If the step fails, the next append reports the problem. */
  async settle(): Promise<void> {
    await this.#growing?.catch(() => {});
  }

  /** Appends wait for the disk behind a step, so it ends at the first whole page after `goal`. */
  #grow(goal: number): Promise<void> {
    if (this.#growing === undefined) {
      const from = this.#frontier;
      const to = Math.min(this.#limit, from + this.#step, Math.ceil(goal / pageBytes) * pageBytes);
      if (to <= from) return Promise.resolve();
      this.#growing = writeZeros(this.#file, from, to)
        .then(() => {
          this.#frontier = to;
          this.#onStep();
        })
        .finally(() => {
          this.#growing = undefined;
        });
    }
    return this.#growing;
  }
}

const zeros = new Uint8Array(256 * 1024);

async function writeZeros(file: File, from: number, to: number): Promise<void> {
  for (let at = from; at < to; at += zeros.byteLength) {
    await file.write([zeros.subarray(0, Math.min(zeros.byteLength, to - at))], at);
  }
  await file.sync();
}
