// Decides whether a measured quantity has stopped growing.

/** The highest level that may follow `before`, by unit. */
const allowed = {
  MiB: (before: number) => before * 1.1 + 4,
  KiB: (before: number) => before + 0.25,
  descriptors: (before: number) => before + 4,
  threads: (before: number) => before + 1,
  objects: (before: number) => before * 1.1 + 2,
  // A member makes the series of an error code when it first occurs.
  series: (before: number) => before * 1.02,
};

export type Quantity = `${string} ${keyof typeof allowed}`;
export type Sample = Record<Quantity, number>;

export interface Level {
  readonly name: string;
  /** The lowest value in each third of the run. */
  readonly lows: readonly number[];
  readonly peak: number;
  readonly grows: boolean;
}

/**
 * Most quantities rise and fall with collections, merges and retention, so only their lowest values show a leak.
 * Caches and the window fill in the first third. The last third is therefore compared with the second.
 */
export function levelsOf(samples: readonly Sample[]): Level[] {
  const names = [...new Set(samples.flatMap(Object.keys))].sort() as Quantity[];
  return names.map((name) => {
    const values = samples.map((it) => it[name] ?? 0);
    const third = values.length / 3;
    const low = (i: number): number => Math.min(...values.slice(i * third, (i + 1) * third));
    const unit = name.split(" ").at(-1) as keyof typeof allowed;
    const grows = !(low(2) <= allowed[unit](low(1)));
    return { name, lows: [0, 1, 2].map(low), peak: Math.max(...values), grows };
  });
}
