/**
 * Limits the log on a small disk, so that the quota is reached before the disk is full
 * (src/server/space/DESIGN.md#small-disks).
 */
import { dirname } from "node:path";
import type { Disk } from "../ports/index.ts";

/** All in bytes. */
export interface DiskBudget {
  /** Size of the file system. */
  readonly sizeBytes: number;
  /** Size of a WAL segment. */
  readonly segmentBytes: number;
  /** Log size that triggers a cut. If as much is written again during the cut, writes wait. */
  readonly cutBytes: number;
  /** Limit for pending proposals, and for the entries in flight to each follower. */
  readonly inflightBytes: number;
}

const segmentsPerDisk = 128;
/** At this size segments reach etcd's 64 MB, and the budgets no longer depend on the disk. */
const largeDiskBytes = segmentsPerDisk * 64_000_000;
/** Raft's largest message must fit. */
const inflightBytesMin = 2 << 20;

/** Undefined if the disk is large or reports no size. */
export function diskBudgetOf(sizeBytes: number): DiskBudget | undefined {
  if (sizeBytes <= 0 || sizeBytes >= largeDiskBytes) return undefined;
  const segmentBytes = Math.ceil(sizeBytes / segmentsPerDisk);
  return {
    sizeBytes,
    segmentBytes,
    cutBytes: 3 * segmentBytes,
    inflightBytes: Math.max(inflightBytesMin, 4 * segmentBytes),
  };
}

/**
 * The free space from which the WAL allocates its segments ahead. That takes up to two segments, and the
 * reserve counts as free. On a small disk it must leave room for the engine's garbage and for a merge.
 */
export const roomToAllocate = (budget: DiskBudget | undefined, stateBytes: number): number =>
  budget === undefined ? 256 << 20 : budget.sizeBytes / 16 + 2 * stateBytes;

/** The budget for the file system of `dir`, which need not exist yet. Never rejects. */
export async function readDiskBudget(disk: Disk, dir: string): Promise<DiskBudget | undefined> {
  try {
    return diskBudgetOf(await disk.sizeBytes(dir));
  } catch (error) {
    const isMissing = (error as { code?: unknown }).code === "ENOENT" && dirname(dir) !== dir;
    return isMissing ? await readDiskBudget(disk, dirname(dir)) : undefined;
  }
}
