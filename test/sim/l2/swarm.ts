// Derives the settings and fault classes of a full-member run from its seed (swarm testing).

import type { MemberOptions } from "../../../src/server/index.ts";
import type { NetworkFaults } from "../ports/network.ts";
import { SimRandom } from "../random.ts";
import { familyNames } from "./families.ts";
import { type ClusterAge, drawAge } from "./old-age.ts";

/** Each seed enables some of these at random. Shrinking disables them one by one. */
const drawn = [
  "loss",
  "partition",
  "crash",
  "crashAtFault",
  "stop",
  "pause",
  "drift",
  "membership",
  "transfer",
  "compaction",
  "lease",
  "watch",
] as const;
/**
 * Enabled only by a seed's name ("disk/7", "disk/slices/7"), so other seeds keep their histories.
 *
 * - disk: WAL writes and syncs fail.
 * - slices: compaction is slow, so crashes and snapshots happen in the middle of it.
 * - turns: a turn visits a key or two and takes a millisecond, so operations interleave.
 * - behind: returning members need a snapshot, and installing it is slow.
 * - small: disks are small, so the log is cut by size and writes wait for cuts.
 * - v2: v2 clients run alongside the v3 clients.
 * - scenes: "tokens" and "budgets" end with the scripted faults of scenes.ts.
 * - bare: the member has only its required options, sends no copies, and its clients bypass admission.
 *   A new default then does not change what a regression seed or a mutant's seed does.
 * - The others are described in families.ts.
 */
const marks = [
  "bare",
  "disk",
  "slices",
  "turns",
  "behind",
  "small",
  "v2",
  "scenes",
  ...familyNames,
] as const;
export const memberFaults = [...drawn, ...marks] as const;
export type MemberFault = (typeof memberFaults)[number];

/** Faults that the name of a seed adds to those it draws. */
function markedFaults(seed: string): MemberFault[] {
  const named: MemberFault[] = marks.filter((mark) => seed.split("/").includes(mark));
  if (named.includes("slices")) named.push("compaction", "crash");
  if (named.includes("archive")) named.push("partition", "crash");
  if (named.includes("tokens")) named.push("auth");
  if (named.includes("queues")) named.push("watch", "compaction");
  if (named.includes("budgets")) named.push("compaction");
  if (named.includes("copies")) named.push("behind", "index");
  if (named.includes("behind") || named.includes("slow")) named.push("partition", "crash");
  return named;
}

/** The text from which a seed's numbers come. "bare/7" draws the same settings as "7". */
export const sourceOf = (seed: string): string => seed.replace("bare/", "");

/** The swarm that a seed draws, with what its name adds. */
export function namedSwarm(seed: string, drawn: MemberSwarm): MemberSwarm {
  const faults = new Set([...drawn.faults, ...markedFaults(seed)]);
  const random = new SimRandom(`families/${sourceOf(seed)}`);
  let swarm: MemberSwarm = { ...drawn, ...(faults.has("behind") ? fallingBehind : {}), faults };
  swarm = { ...swarm, isOperated: random.fork("operated").chance(50) };
  if (faults.has("turns")) {
    const sizes = new SimRandom(`turns/${sourceOf(seed)}`);
    const keysOfTurn = sizes.pick([1, 2, 2, 5]);
    swarm = { ...swarm, keysOfTurn, bytesOfTurn: sizes.pick([1, 100, 10_000, 4 << 20]) };
  }
  for (const name of familyNames) {
    if (faults.has(name)) swarm = { ...swarm, ...settings[name]?.(swarm, random.fork(name)) };
  }
  if (faults.has("scenes")) swarm = { ...swarm, ...forScenes(swarm) };
  return isOverloaded(faults) ? { ...swarm, walSegmentBytes: 50_000 } : swarm;
}

/**
 * With slow syncs and a new segment for almost every write, the added clients would take all that a
 * disk can do. A member that is behind then stays behind, as in any cluster.
 */
const isOverloaded = (faults: ReadonlySet<MemberFault>): boolean =>
  faults.has("behind") &&
  (faults.has("v2") || faults.has("tokens")) &&
  (faults.has("busy") || faults.has("budgets"));

type FamilySettings = (swarm: MemberSwarm, random: SimRandom) => Partial<MemberSwarm>;

/** The settings that a family changes. */
const settings: Partial<Record<MemberFault, FamilySettings>> = {
  dup: ({ voters, network }, random) => ({
    voters: Math.max(3, voters),
    network: {
      ...network,
      duplicatePercent: random.pick([2, 10, 30]),
      duplicateLateUs: random.pick([1_000, 100_000, 3_000_000]),
    },
  }),
  large: (_, random) => ({ maxRequestBytes: random.pick([1_572_864, 2 << 20]) }),
  queues: (_, random) => ({ watchQueueBytes: random.pick([1, 2_000, 20_000]) }),
  busy: () => ({ calmThinkUs: 15_000 }),
  budgets: ({ keysOfTurn = 4, bytesOfTurn = 100_000, keptLogBytes = 10_000 }) => ({
    keysOfTurn,
    bytesOfTurn,
    keptLogBytes,
  }),
  // Members need snapshots often, and the others write quickly meanwhile.
  slow: () => ({ voters: 3, snapshotCount: 5, catchupEntries: 1, recentLogBytes: 1, keys: 5 }),
  // Everything is slower, so that a long pause fits into a short run. Other pauses would end it.
  time: ({ faults, clients }) => ({
    faults: new Set([...faults, "lease" as const].filter((fault) => fault !== "pause")),
    heartbeatMs: 100,
    electionMs: 1_000,
    clients: Math.min(clients, 5),
    thinkUs: 200_000,
    nemesisUs: 8_000_000,
    safetyUs: 42_000_000,
    safetyEvents: 100_000,
  }),
  // The damage needs three voters that are all known, and replaces members without delay.
  damage: ({ faults, livenessUs }) => ({
    faults: new Set([...faults].filter((fault) => fault !== "membership")),
    voters: 3,
    strict: false,
    livenessUs: 2 * livenessUs,
  }),
  tokens: (_, random) => ({ hasJwt: random.chance(30) }),
  // With slow syncs and a new segment for almost every write, a thawed member has no time to catch up.
  sick: ({ voters, faults, valueBytes }) => ({
    voters: Math.max(3, voters),
    ...(faults.has("behind") && {
      walSegmentBytes: 50_000,
      valueBytes: Math.min(valueBytes, 1_000),
    }),
  }),
  shares: ({ clients, thinkUs }, random) => ({
    shareMs: random.pick([0.001, 0.03]),
    clients: Math.max(clients, 8),
    thinkUs: Math.min(thinkUs, 20_000),
  }),
  quotas: ({ thinkUs, safetyUs }) => ({
    thinkUs: Math.max(thinkUs, 20_000),
    safetyUs: Math.max(safetyUs, 5_000_000),
  }),
  copies: ({ voters }) => ({ voters: Math.max(3, voters) }),
  off: (_, random) => ({ isMixed: random.chance(50) }),
  old: (_, random) => ({ age: drawAge(random) }),
  replay: ({ faults }, random) => ({
    faults: new Set([...faults, "crash"] as const),
    replayAboveBytes: random.pick([1, 2_000]),
  }),
  reread: ({ faults, voters }, random) => ({
    faults: new Set([...faults, "crash", "partition"] as const),
    voters: Math.max(3, voters),
    memoryLogBytes: random.pick([0, 300, 5_000]),
    recentLogBytes: random.pick([3_000, 30_000, 64 << 20]),
  }),
  // Only a large segment gets its zeros in steps of different sizes. The damage needs fixed members.
  rota: ({ faults, voters, walSegmentBytes }, random) => ({
    faults: faults.has("damage") ? faults : new Set([...faults, "membership"] as const),
    voters: Math.max(3, voters),
    memtableBytes: random.pick([500, 5_000, 200_000]),
    walSegmentBytes: random.chance(50) && !faults.has("small") ? 2 << 20 : walSegmentBytes,
  }),
  peer: ({ voters }) => ({ voters: Math.max(3, voters) }),
  // The tier's hash table alone takes 196,608 bytes.
  slabs: (_, random) => ({
    slabBytes: random.pick([64, 256, 4_096, 80_000]),
    tierBytes: random.pick([1, 198_000, 220_000]),
  }),
  index: ({ faults }, random) => ({
    faults: new Set([...faults, "crash", "compaction", "lease"] as const),
    checkpointRows: random.pick([1, 5, 30]),
  }),
  checkpoints: ({ voters, thinkUs, safetyUs, safetyEvents }, random) => ({
    voters: Math.max(3, voters),
    thinkUs: Math.max(thinkUs, 100_000),
    safetyUs: Math.max(safetyUs, 10_000_000),
    safetyEvents: Math.max(safetyEvents, 40_000),
    leaseCheckpoints: { seconds: random.pick([1, 2]) },
  }),
  limits: ({ engineUs }, random) => {
    const keptLogBytes = random.pick([1, 5_000, 100_000]);
    const writeBehind = {
      dirtyBytesMax: random.pick([1, 1_000, 50_000]),
      batchBytes: random.pick([1, 1_000, 50_000]),
      lingerMs: random.pick([1, 10, 200]),
    };
    // With a tiny limit, each entry gets its own write. The clients would saturate the slowest engine
    // on every member, and a follower that is behind could never be faster than its leader.
    const isTiny = Math.min(writeBehind.dirtyBytesMax, writeBehind.batchBytes) === 1;
    return { keptLogBytes, writeBehind, engineUs: isTiny ? Math.min(engineUs, 1_000) : engineUs };
  },
};

const fallingBehind = {
  voters: 3,
  heartbeatMs: 20,
  electionMs: 200,
  snapshotCount: 5,
  catchupEntries: 1,
  recentLogBytes: 1,
  keptLogBytes: 1,
  syncUs: 40_000,
  engineUs: 20_000,
  thinkUs: 2_000,
  nemesisUs: 200_000,
} satisfies Partial<MemberSwarm>;

/** A scene needs a follower that the quorum can spare, and a log that is soon out of reach. */
const forScenes = ({ faults }: MemberSwarm): Partial<MemberSwarm> => ({
  faults: new Set([...faults].filter((fault) => fault !== "membership")),
  voters: 3,
  snapshotCount: 20,
  catchupEntries: 1,
  recentLogBytes: 1,
  walSegmentBytes: 1_000,
  safetyEvents: 5_000,
});

/** The seed's prefix, such as "disk/", for making more seeds of the same kind. */
export const markOf = (seed: string): string =>
  marks.map((mark) => (seed.split("/").includes(mark) ? `${mark}/` : "")).join("");

/** Everything that a seed decides about a world of full members. */
export interface MemberSwarm {
  /** The budget of keys and leases, by slot. A member without one has no memory limit. */
  readonly stateBudgets?: ReadonlyMap<number, number>;
  /** Whether members have the flags that the operator adds. */
  readonly isOperated?: boolean;
  /** With "off", every second member keeps its defaults, as during a change of the flags. */
  readonly isMixed?: boolean;
  /** Where the counters and clocks start. Without it, the cluster is new. */
  readonly age?: ClusterAge;
  readonly voters: number;
  readonly faults: ReadonlySet<MemberFault>;
  readonly network: NetworkFaults;
  readonly heartbeatMs: number;
  readonly electionMs: number;
  readonly snapshotCount: number;
  readonly catchupEntries: number;
  readonly tierBytes: number;
  readonly slabBytes?: number;
  readonly checkpointRows?: number;
  readonly leaseCheckpoints?: MemberOptions["leaseCheckpoints"];
  readonly walSegmentBytes: number;
  readonly recentLogBytes: number;
  readonly memoryLogBytes?: number;
  readonly backlogBytes?: number;
  readonly replayAboveBytes?: number;
  readonly keptLogBytes?: number;
  readonly memtableBytes?: number;
  readonly writeBehind?: MemberOptions["writeBehind"];
  readonly keysOfTurn?: number;
  readonly bytesOfTurn?: number;
  readonly watchQueueBytes?: number;
  readonly shareMs?: number;
  readonly syncUs: number;
  readonly engineUs: number;
  /** Used only with "slices". */
  readonly compaction: { readonly batch: number; readonly sleepMs: number };
  readonly strict: boolean;
  /** Whether tokens are JWTs instead of simple tokens. */
  readonly hasJwt?: boolean;
  readonly clients: number;
  readonly keys: number;
  readonly valueBytes: number;
  readonly maxRequestBytes: number;
  /** A client's mean pause between calls, during and after the faults. */
  readonly thinkUs: number;
  readonly calmThinkUs: number;
  readonly nemesisUs: number;
  readonly safetyUs: number;
  /** The safety phase ends early after this many events, to keep every seed short. */
  readonly safetyEvents: number;
  readonly livenessUs: number;
}

export function memberSwarmOf(random: SimRandom): MemberSwarm {
  const density = random.pick([25, 50, 80]);
  const faults = new Set<MemberFault>(drawn.filter(() => random.chance(density)));
  const heartbeatMs = random.pick([20, 50, 100]);
  const slices = random.fork("slices");
  return {
    voters: random.pick([1, 1, 2, 3, 3, 3, 5]),
    faults,
    network: {
      lossPercent: faults.has("loss") ? random.between(1, 15) : 0,
      duplicatePercent: 0,
      delayMinUs: random.pick([50, 200, 1_000]),
      delayMeanUs: random.pick([50, 500, 5_000]),
      clogPercent: random.pick([0, 0, 1]),
      clogUs: random.pick([50_000, 500_000]),
      // The real transport's streams keep the order. Its POST requests do not.
      fifo: random.chance(75),
    },
    heartbeatMs,
    electionMs: heartbeatMs * random.pick([5, 10]),
    snapshotCount: random.pick([5, 20, 100]),
    catchupEntries: random.pick([1, 5, 20]),
    tierBytes: random.pick([1, 300_000, 1 << 20]),
    walSegmentBytes: random.pick([1_000, 5_000, 50_000]),
    // With a small budget, even a short absence makes a member need a snapshot.
    recentLogBytes: random.pick([1, 2_000, 64 << 20]),
    syncUs: random.pick([100, 1_000, 10_000]),
    engineUs: random.pick([50, 1_000, 20_000]),
    compaction: { batch: slices.pick([1, 2]), sleepMs: slices.pick([20, 50]) },
    strict: random.chance(50),
    clients: random.between(2, 10),
    keys: random.pick([2, 5, 20]),
    valueBytes: random.pick([10, 10, 1_000, 20_000]),
    thinkUs: random.pick([2_000, 20_000, 100_000]),
    calmThinkUs: 50_000,
    maxRequestBytes: 1_572_864,
    nemesisUs: random.pick([200_000, 500_000, 1_500_000]),
    safetyUs: random.between(2, 8) * 1_000_000,
    safetyEvents: 20_000,
    livenessUs: 90_000_000,
  };
}
