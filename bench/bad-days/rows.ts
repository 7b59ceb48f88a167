// The troubles of the benchmark, and the clients that live through them.

/** The roles are those at the trouble's beginning. */
export type Victims = "leader" | "follower" | "all";

/** The trouble is on and off in turns. */
export interface Stutter {
  readonly onMs: number;
  readonly offMs: number;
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
  | { readonly kind: "restart" };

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

/** A row for each of `victims`. */
const each = (
  name: string,
  victims: readonly Victims[],
  trouble: Trouble,
  { seconds = 20, traffic = usual } = {},
): Row[] =>
  victims.map((who) => ({
    name: `${name}: ${traffic.members === 1 ? "only member" : who}`,
    victims: who,
    trouble,
    seconds,
    traffic,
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
].flat();

/** Such a row would disturb other rows, or its figures depend on free processors. */
export const runsAlone = ({ trouble }: Row): boolean =>
  trouble.kind === "flood" || trouble.kind === "restart";
