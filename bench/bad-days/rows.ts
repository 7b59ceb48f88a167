// The troubles of the benchmark, and the clients that live through them.

import type { WriteLimit } from "../../rigs/machine/cgroups.ts";

/** The roles are those at the trouble's beginning. */
export type Victims = "leader" | "follower" | "all";

/** The trouble is on and off in turns. */
export interface Stutter {
  readonly onMs: number;
  readonly offMs: number;
}

/** Puts of a further client, at the leader. */
export interface Puts {
  readonly count: number;
  readonly valueBytes: number;
  readonly keys: number;
  readonly compactEvery?: number;
}

export type Trouble =
  | { readonly kind: "slowDisk"; readonly delayMs: number }
  | { readonly kind: "hungDisk" | "pause"; readonly stutter?: Stutter }
  /** A healthy member takes large values meanwhile, at least `leastBytes` in all. */
  | { readonly kind: "hungDiskWithBacklog"; readonly leastBytes: number }
  /** The delay is for each direction. */
  | { readonly kind: "slowLinks"; readonly delayMs: number }
  | { readonly kind: "oneWayLinks"; readonly blocked: "inbound" | "outbound" }
  | { readonly kind: "throttle"; readonly coreShare: number }
  | {
      readonly kind: "flood";
      readonly of: "puts" | "logins";
      readonly atOnce: number;
      readonly connections: number;
    }
  | { readonly kind: "restart" }
  | { readonly kind: "limitedDisk"; readonly limit: WriteLimit }
  | { readonly kind: "fullDisk"; readonly puts: Puts }
  | { readonly kind: "narrowLink"; readonly bytesPerSecond: number; readonly missedBytes: number }
  /** The member restarts after the puts. */
  | { readonly kind: "littleMemory"; readonly limitBytes: number; readonly puts: Puts }
  /** Agents with TLS connect, list 60 kB to 900 kB and watch, all at once and through one link. */
  | {
      readonly kind: "fleet";
      readonly agents: number;
      readonly mbit: number;
      readonly limitBytes: number;
    }
  /** The victim's links have this delay in each direction until it has stopped. */
  | { readonly kind: "stopDuringWrites"; readonly delayMs: number };

/** By their names in e2e/tools/bench/steady.go. */
export const clientNames = {
  all: "Go, all endpoints",
  one: "Go, one endpoint",
  http: "HTTP",
} as const;
export type ClientKind = keyof typeof clientNames;

export interface Traffic {
  readonly members: 1 | 3;
  /** Each kind has one client for each member. The clients are numbered in this order. */
  readonly kinds: readonly ClientKind[];
  readonly putsPerSecond: number;
  readonly getsPerSecond: number;
  readonly valueBytes: number;
  readonly timeoutMs: number;
  /** Until the trouble has begun, the clients only watch and renew. */
  readonly isIdleBefore?: true;
}

export interface Row {
  readonly name: string;
  readonly victims: Victims;
  readonly trouble: Trouble;
  readonly seconds: number;
  readonly traffic: Traffic;
  /** Written before the clients start. */
  readonly preload?: Puts;
}

const usual: Traffic = {
  members: 3,
  kinds: ["all", "one", "http"],
  putsPerSecond: 2,
  getsPerSecond: 2,
  valueBytes: 256,
  timeoutMs: 5000,
};
/** This client waits longer than the members, which give a request 7 s. */
const lone: Traffic = {
  members: 1,
  kinds: ["one"],
  putsPerSecond: 15,
  getsPerSecond: 0,
  valueBytes: 10_000,
  timeoutMs: 10_000,
};
const large: Traffic = { ...usual, valueBytes: 10_000 };

/** Twice what Quoin applies ahead of its disk (`aheadBytesMax` in src/server/raft/raft-node.ts). */
const backlogBytes = 16 << 20;

const light: Traffic = { ...usual, members: 1, kinds: ["one"] };

/**
 * Quoin merges when it has four tables of 32 MiB (src/storage/backend/rocks-space.ts). The clients
 * write 300 kB a second, and so complete the fourth during the trouble.
 */
const nearlyMerging = { seconds: 50, preload: { count: 504, valueBytes: 250_000, keys: 504 } };
const loneWriter: Traffic = {
  ...light,
  putsPerSecond: 10,
  valueBytes: 30_000,
  isIdleBefore: true,
};
const threeWriters: Traffic = { ...loneWriter, members: 3, putsPerSecond: 4, valueBytes: 25_000 };
const tenMegabytes: Trouble = { kind: "limitedDisk", limit: { of: "bytes", perSecond: 10e6 } };

/** A row for each of `victims`. */
const each = (
  name: string,
  victims: readonly Victims[],
  trouble: Trouble,
  {
    seconds = 20,
    traffic = usual,
    preload,
  }: Partial<Pick<Row, "seconds" | "traffic" | "preload">> = {},
): Row[] =>
  victims.map((who) => ({
    name: `${name}: ${traffic.members === 1 ? "only member" : who}`,
    victims: who,
    trouble,
    seconds,
    traffic,
    ...(preload && { preload }),
  }));

const either = ["leader", "follower"] as const;

export const rows: readonly Row[] = [
  each("syncs of 1.1 s", [...either, "all"], { kind: "slowDisk", delayMs: 1100 }),
  each(
    "syncs of 0.3 s, puts of 10 kB",
    ["all"],
    { kind: "slowDisk", delayMs: 300 },
    { traffic: large },
  ),
  each(
    "syncs of 1.1 s, 15 puts of 10 kB a second",
    ["all"],
    { kind: "slowDisk", delayMs: 1100 },
    { seconds: 45, traffic: { ...lone, isIdleBefore: true } },
  ),
  each(
    "syncs of 0.6 s, 20 puts of 50 kB a second",
    ["all"],
    { kind: "slowDisk", delayMs: 600 },
    { seconds: 30, traffic: { ...lone, putsPerSecond: 20, valueBytes: 50_000 } },
  ),
  each("hung disk", [...either, "all"], { kind: "hungDisk" }),
  // etcd's renewals wait for a commit of its database. After idle time, no commit is under way.
  each(
    "hung disk, idle before",
    ["follower"],
    { kind: "hungDisk" },
    { traffic: { ...usual, isIdleBefore: true } },
  ),
  each(
    "hung disk, large backlog",
    ["follower"],
    { kind: "hungDiskWithBacklog", leastBytes: backlogBytes },
    { seconds: 30 },
  ),
  each("disk hangs for 3 s in 5", [...either, "all"], {
    kind: "hungDisk",
    stutter: { onMs: 3000, offMs: 2000 },
  }),
  each(
    "links of 0.3 s, puts of 10 kB",
    ["leader", "all"],
    { kind: "slowLinks", delayMs: 300 },
    { traffic: large },
  ),
  each("hears no peer", either, { kind: "oneWayLinks", blocked: "inbound" }),
  each("is heard by no peer", either, { kind: "oneWayLinks", blocked: "outbound" }),
  each("paused", either, { kind: "pause" }),
  each("paused for 0.7 s in 2", ["leader"], { kind: "pause", stutter: { onMs: 700, offMs: 1300 } }),
  each("throttled to 10 % of a core", either, { kind: "throttle", coreShare: 0.1 }),
  each("throttled to 2 % of a core", either, { kind: "throttle", coreShare: 0.02 }),
  each("overload by 12,000 puts at once", ["all"], {
    kind: "flood",
    of: "puts",
    atOnce: 12_000,
    connections: 600,
  }),
  each("storm of 300 logins at once", ["all"], {
    kind: "flood",
    of: "logins",
    atOnce: 300,
    connections: 6,
  }),
  each("rolling restart", ["all"], { kind: "restart" }, { seconds: 10 }),
  each("disk of 10 MB/s", ["all"], tenMegabytes, { ...nearlyMerging, traffic: loneWriter }),
  each("disk of 10 MB/s", ["all"], tenMegabytes, { ...nearlyMerging, traffic: threeWriters }),
  // Each member flushes at least four tables, and merges them.
  each(
    "disk of 20 MB/s, 100 puts of 8 kB a second",
    ["all"],
    { kind: "limitedDisk", limit: { of: "bytes", perSecond: 20e6 } },
    { seconds: 190, traffic: { ...threeWriters, putsPerSecond: 33, valueBytes: 8000 } },
  ),
  each(
    "disk of 100 writes a second",
    ["all"],
    { kind: "limitedDisk", limit: { of: "operations", perSecond: 100 } },
    { ...nearlyMerging, traffic: { ...loneWriter, putsPerSecond: 3, valueBytes: 100_000 } },
  ),
  each(
    "another program fills the disk",
    ["all"],
    { kind: "fullDisk", puts: { count: 200, valueBytes: 50_000, keys: 20, compactEvery: 25 } },
    // The compaction leaves free pages in etcd's database, as in any store that has run for a while.
    { traffic: light, preload: { count: 150, valueBytes: 50_000, keys: 20, compactEvery: 150 } },
  ),
  each(
    "10 MB behind on a link of 4 Mbit/s",
    ["follower"],
    { kind: "narrowLink", bytesPerSecond: 500_000, missedBytes: 10e6 },
    { seconds: 100 },
  ),
  each(
    "restart in 192 MiB",
    ["all"],
    {
      kind: "littleMemory",
      limitBytes: 192 << 20,
      puts: { count: 1000, valueBytes: 200_000, keys: 10, compactEvery: 200 },
    },
    { traffic: light },
  ),
  each(
    "SIGTERM during slow writes",
    ["follower"],
    { kind: "stopDuringWrites", delayMs: 300 },
    // These clients send new requests to the other members, so only those under way can fail.
    { seconds: 5, traffic: { ...usual, kinds: ["all"], putsPerSecond: 10 } },
  ),
  each(
    "5,000 agents list at once, in 1 GiB",
    ["all"],
    { kind: "fleet", agents: 5000, mbit: 200, limitBytes: 2 ** 30 },
    { seconds: 100, traffic: light },
  ),
].flat();

/** In the rows about limits, a member that ends counts against its store. In the others, it fails the trial. */
export const isAboutLimits = ({ trouble }: Row): boolean =>
  ["limitedDisk", "fullDisk", "narrowLink", "littleMemory", "stopDuringWrites", "fleet"].includes(
    trouble.kind,
  );

/** Such a row would disturb other rows, or its figures depend on free processors. */
export const runsAlone = ({ trouble }: Row): boolean =>
  ["flood", "restart", "fleet"].includes(trouble.kind);
