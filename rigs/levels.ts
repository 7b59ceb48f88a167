// Decides whether a measured quantity has stopped growing.

/** For each unit: into how many parts the run is cut, and by how much the last may exceed the one before. */
const rules = {
  // RocksDB's block cache of 32 MiB takes an hour to fill under the long run's load.
  MiB: { parts: 5, factor: 1.1, plus: 4 },
  // A member makes a histogram when it first serves that kind of request, and clients rarely change members.
  series: { parts: 5, factor: 1.02, plus: 0 },
  KiB: { parts: 3, factor: 1, plus: 0.25 },
  descriptors: { parts: 3, factor: 1, plus: 4 },
  threads: { parts: 3, factor: 1, plus: 1 },
  objects: { parts: 3, factor: 1.1, plus: 2 },
};

export type Quantity = `${string} ${keyof typeof rules}`;
export type Sample = Record<Quantity, number>;

export interface Level {
  readonly name: string;
  /** The lowest value in each part of the run. */
  readonly lows: readonly number[];
  readonly peak: number;
  readonly grows: boolean;
}

/** Most quantities rise and fall with collections, merges and retention, so only their lowest values show a leak. */
export function levelsOf(samples: readonly Sample[]): Level[] {
  const names = [...new Set(samples.flatMap(Object.keys))].sort() as Quantity[];
  return names.map((name) => {
    const values = samples.map((it) => it[name] ?? 0);
    const { parts, factor, plus } = rules[name.split(" ").at(-1) as keyof typeof rules];
    const length = values.length / parts;
    const low = (i: number): number => Math.min(...values.slice(i * length, (i + 1) * length));
    const grows = !(low(parts - 1) <= low(parts - 2) * factor + plus);
    const lows = Array.from({ length: parts }, (_, i) => low(i));
    return { name, lows, peak: Math.max(...values), grows };
  });
}
