// Decides whether a measured quantity has stopped growing.

/** By how much a quantity of each unit may rise, besides `risePart`. */
const slack = { MiB: 4, KiB: 0.25, descriptors: 4, threads: 1, objects: 2, series: 0 };
const risePart = 0.1;

export type Quantity = `${string} ${keyof typeof slack}`;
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
    const unit = name.split(" ").at(-1) as keyof typeof slack;
    const grows = low(2) > low(1) * (1 + risePart) + slack[unit];
    return { name, lows: [0, 1, 2].map(low), peak: Math.max(...values), grows };
  });
}
