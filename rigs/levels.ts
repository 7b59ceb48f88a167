// Decides whether a measured quantity has stopped growing.

/**
 * By how much each quantity may rise from one fifth of the run to the next.
 *
 * The margins follow from the design, and not from a run's samples. In a fifth of 20 minutes, the load
 * writes about 80 MiB, and there are 20 backups, 7 changes of leader, 4 renewals and 2 backups by hand.
 */
const margins = {
  // V8 compiles functions and enlarges its heap for as long as it meets new work.
  "memory, MiB": 8,
  // The block cache of 32 MiB also fills during the first hour.
  "memory with RocksDB, MiB": 16,
  // These three may free 64 MiB at once, so their lowest values cannot rise twice by half of that.
  "WAL, MiB": 32,
  "RocksDB's files, MiB": 32,
  "bucket, MiB": 32,
  "other files, MiB": 1,
  // A merge can be 90 s late in the samples, which is 45 segments.
  segments: 25,
  // The log compresses too well for the bucket's size to show whether it expires. If not, this rises by 20.
  "age of the oldest segment, minutes": 10,
  // Retention keeps a base more or less, depending on where the window begins.
  "objects in the bucket": 8,
  // These two notice one more item for each change of leader.
  "metric series": 5,
  "largest with status, KiB": 0.125,
  // This notices one more for each renewal.
  descriptors: 3,
  // This notices one more for each backup by hand.
  objects: 1,
  threads: 0,
};

export type Quantity = keyof typeof margins;
export type Sample = Record<`${string}: ${Quantity}`, number>;

export interface Level {
  readonly name: string;
  /** The lowest value in each fifth of the run. */
  readonly lows: readonly number[];
  readonly peak: number;
  readonly grows: boolean;
}

/**
 * Most quantities rise and fall with collections, merges and retention, so only their lowest values
 * show a leak. Those can also take a single step at any time, as when V8 doubles its young generation,
 * or a client moves to another member. A leak goes on, so it must show in both of the last two fifths.
 *
 * For example, with a margin of 8, the lows 90, 95, 95, 127, 128 pass, and 90, 95, 95, 104, 113 do not.
 */
export function levelsOf(samples: readonly Sample[]): Level[] {
  const names = [...new Set(samples.flatMap(Object.keys))].sort() as (keyof Sample)[];
  return names.map((name) => {
    const values = samples.map((it) => it[name] ?? 0);
    const margin = margins[name.split(": ").at(-1) as Quantity];
    const length = values.length / 5;
    const low = (i: number): number => Math.min(...values.slice(i * length, (i + 1) * length));
    const steadyRise = Math.min(low(3) - low(2), low(4) - low(3));
    // A value that could not be measured is NaN, and fails too.
    const grows = !(steadyRise <= margin);
    return { name, lows: [0, 1, 2, 3, 4].map(low), peak: Math.max(...values), grows };
  });
}
