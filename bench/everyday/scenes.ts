// What `npm run bench -- everyday` measures, and the threshold of each figure.

import type { MemberCount, Row } from "../matrix.ts";
import { type Measurement, mean } from "../report.ts";

/** The highest value that holds. */
export interface Threshold {
  readonly value?: number;
  readonly timesEtcd?: number;
  /** Above the first other build of the run, if there is one. */
  readonly growth?: number;
}

export interface Figure {
  readonly work: string;
  readonly name: string;
  /** Undefined if this machine cannot measure it. */
  readonly value: number | undefined;
  readonly threshold?: Threshold | undefined;
}

export type Work = Pick<Row, "workload" | "clients" | "conns" | "isLight" | "flags">;

export interface Stage {
  /** Windows, rests and numbers of bursts shrink in proportion to it. */
  readonly seconds: number;
  readonly measure: (work: Work, seconds: number, warmupSeconds: number) => Promise<Measurement>;
  /** Of the first member, now. The working set is known only in a scene with a memory limit. */
  readonly memory: () => { readonly residentBytes: number; readonly workingSetBytes?: number };
}

/** Each scene gets a new cluster with TLS. */
export interface Scene {
  readonly name: string;
  readonly members: MemberCount;
  /** For a scene with one member. */
  readonly limitBytes?: number;
  readonly run: (stage: Stage) => AsyncIterable<Figure>;
}

export const fullSeconds = 60;
/** A warm window follows so many writes, also in a short run. Until then, V8 compiles the path of a write. */
const warmWrites = 20_000;
/** Bursts would be quicker, but have no watchers, and would warm the code for large batches instead. */
const warmUpRate = 500;
const objects = { "key-space": 5000, "value-size": 1024, "stale-every": 0 };

type Flags = Readonly<Record<string, string | number | boolean>>;

const flagsOf = (flags: Flags) => (): string[] =>
  Object.entries({ ...objects, ...flags }).map(([name, value]) => `-${name}=${value}`);

const paced = (rate: number, own: Flags = {}): Work => ({
  workload: "paced",
  clients: 1000,
  conns: 3,
  flags: flagsOf({ rate, ...own }),
});

function bursts({ seconds, measure }: Stage, count: number, own: Flags): Promise<Measurement> {
  const flags = flagsOf({
    bursts: Math.ceil((count * seconds) / fullSeconds),
    writes: 5000,
    ...own,
  });
  return measure(
    { workload: "bursts", clients: 1000, conns: 100, isLight: true, flags },
    seconds,
    0,
  );
}

const divided = (value: number | undefined, by: number | undefined): number | undefined =>
  value === undefined || by === undefined ? undefined : value / by;

const figureOf =
  (work: string) =>
  (name: string, value: number | undefined, threshold?: Threshold): Figure => ({
    work,
    name,
    value,
    threshold,
  });

/** Completes the writes that make a cluster warm. Returns the seconds that it needs at `rate` before a window. */
async function warmUp({ seconds, measure }: Stage, rate: number): Promise<number> {
  const lacking = warmWrites - rate * seconds;
  if (lacking > 0) await measure(paced(warmUpRate), Math.ceil(lacking / warmUpRate), 0);
  // When its load falls, Quoin collects garbage for up to 40 s (src/assembly/memory/memory-return.ts).
  return rate < warmUpRate ? (3 * seconds) / 4 : seconds / 20;
}

async function* atRate(stage: Stage, rate: number, cpuTimesEtcd: number): AsyncIterable<Figure> {
  for (const isCold of [true, false]) {
    const leadSeconds = isCold ? 0 : await warmUp(stage, rate);
    const window = await stage.measure(paced(rate), stage.seconds, leadSeconds);
    const figure = figureOf(`${rate} writes a second${isCold ? " (cold)" : ""}`);
    const ratio = (timesEtcd: number): Threshold => (isCold ? {} : { timesEtcd });
    yield figure("CPU, % of a core", divided(window.cpuShare, 0.01), ratio(cpuTimesEtcd));
    yield figure("p99 of a write, ms", window.p99Ms, ratio(1));
    yield figure("p99 of its event, ms", window.extra?.eventP99Ms, ratio(1));
    if (!isCold) yield figure("kB a write at the device", divided(window.deviceBytesPerOp, 1000));
  }
}

async function* atRest({ seconds, measure }: Stage, work: string): AsyncIterable<Figure> {
  const { cpuShare, rssBytes } = await measure(paced(0), seconds / 2, seconds / 2);
  const figure = figureOf(work);
  yield figure("CPU, % of a core", divided(cpuShare, 0.01), { timesEtcd: 1 });
  // The operator requests 256 MiB by default.
  yield figure("MiB a member", divided(rssBytes, 3 * 2 ** 20), { value: 256, growth: 15 });
}

async function* inBursts(stage: Stage): AsyncIterable<Figure> {
  const cpu = async (count: number, rest: string): Promise<number | undefined> =>
    (await bursts(stage, count, { rest })).extra?.burstCpuMicrosPerOp;
  const name = "CPU a write, us";
  // V8 compiles throughout the first 65,000 writes.
  yield figureOf("bursts without rest (cold)")(name, await cpu(14, "0s"));
  const steady = await cpu(8, "0s");
  yield figureOf("bursts without rest")(name, steady);
  // A short run keeps this rest, because V8 discards code only after some quiet seconds.
  const rested = await cpu(4, "15s");
  const figure = figureOf("bursts after 15 s of rest");
  yield figure(name, rested);
  yield figure("times the CPU without rest", divided(rested, steady), { value: 1.2 });
  yield* atRest(stage, "idle after the bursts");
}

async function* overwriting(stage: Stage): AsyncIterable<Figure> {
  const flags = { "key-space": 10_240, "value-size": 4096, writes: 7500, compact: true };
  const { extra, deviceBytesPerOp } = await bursts(stage, 24, flags);
  const figure = figureOf("overwrite of 40 MiB, one member");
  yield figure("MiB", divided(extra?.highestRssBytes, 2 ** 20), { value: 300 });
  yield figure("kB a write at the device", divided(deviceBytesPerOp, 1000));
}

async function* controlPlane({ seconds, measure, memory }: Stage): AsyncIterable<Figure> {
  const flags = { "key-space": 10_000, "value-size": 4096, "compact-every": 8000 };
  const samples: ReturnType<Stage["memory"]>[] = [];
  using _sampling = setInterval(() => samples.push(memory()), 1000);
  await measure({ ...paced(500, flags), conns: 1 }, seconds, seconds);
  const meanMiB = (of: "residentBytes" | "workingSetBytes"): number | undefined => {
    const values = samples.slice(-Math.ceil(seconds)).flatMap((sample) => sample[of] ?? []);
    return values.length === 0 ? undefined : mean(values) / 2 ** 20;
  };
  const figure = figureOf("control plane with 40 MiB, one member");
  yield figure("resident MiB", meanMiB("residentBytes"), { timesEtcd: 1 });
  yield figure("working set, MiB", meanMiB("workingSetBytes"));
}

export const scenes: readonly Scene[] = [
  {
    name: "50 writes a second, then idle",
    members: 3,
    async *run(stage) {
      yield* atRate(stage, 50, 0.85);
      yield* atRest(stage, "idle");
    },
  },
  { name: "500 writes a second", members: 3, run: (stage) => atRate(stage, 500, 0.9) },
  { name: "bursts", members: 3, run: inBursts },
  { name: "overwrite", members: 1, run: overwriting },
  // The operator's default limit for a volume of 5Gi.
  { name: "control plane", members: 1, limitBytes: 3 * 2 ** 30, run: controlPlane },
];
