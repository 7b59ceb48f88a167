/**
 * The seed families that add one kind of trouble each. A seed names its families, as in "dup/7" or
 * "dup/behind/7". CI runs the fixed seeds listed here. `npm run sim` also draws fresh ones.
 */
import { crossings } from "./old-age.ts";

export interface Family {
  /** What the family adds, for the command's help. */
  readonly adds: string;
  /** The seeds that always run. They are chosen so that the troubles happen without a search. */
  readonly seeds: readonly string[];
  /** Troubles that must each happen in one of those seeds, or in one of `seedsToSearch`. */
  readonly troubles: readonly string[];
}

export const families = {
  dup: {
    adds: "Raft messages other than proposals arrive twice, the copy up to seconds later",
    seeds: ["dup/1", "dup/2", "dup/behind/3"],
    troubles: ["duplicated message"],
  },
  engine: {
    adds: "engines stall for seconds, and their writes, flushes and reads fail",
    seeds: ["engine/1", "engine/7", "engine/behind/3"],
    troubles: ["engine: stall", "engine: failure"],
  },
  space: {
    adds: "disks fill up under any file",
    seeds: ["space/20", "space/43", ...[6, 18, 31].map((n) => `space/behind/${n}`)],
    troubles: ["no space: log", "no space: engine", "the log allocates ahead"],
  },
  limits: {
    adds: "the engine's batches and dirty rows have small limits, so that applying waits",
    seeds: ["limits/1", "limits/turns/2", "engine/limits/3"],
    troubles: ["applying waits for the engine"],
  },
  slabs: {
    adds: "the memory tier has slabs of 64 bytes to 80 kB, so that rows are evicted and fetched often",
    seeds: ["slabs/1", "slabs/turns/3", "slabs/budgets/4"],
    troubles: ["values are fetched"],
  },
  queues: {
    adds: "the watch streams' queues share a few bytes, so that their events are dropped and read again",
    seeds: ["queues/1", "queues/2", "queues/turns/3"],
    troubles: ["a watch stream's events are dropped"],
  },
  index: {
    adds: "the key index is checkpointed every few writes, and members crash and compact",
    seeds: ["index/1", "index/2", "index/turns/3", "index/behind/4"],
    troubles: ["start from a checkpoint", "checkpoint of no use"],
  },
  checkpoints: {
    adds: "the remaining TTLs of leases are written to the log every second or two",
    seeds: ["checkpoints/2"],
    troubles: ["lease checkpoint", "renewal clears a checkpoint", "leader is cut off at a renewal"],
  },
  backup: {
    adds: "clients take snapshots, stall and leave",
    seeds: [
      "backup/1",
      "backup/behind/9",
      "backup/behind/29",
      "backup/behind/1022",
      "v2/backup/24",
    ],
    troubles: [
      "snapshot read to its end",
      "snapshot client leaves",
      "install behind a stalled client",
    ],
  },
  large: {
    adds: "values have 0 bytes to 2 MiB",
    seeds: ["large/6", "large/behind/7"],
    troubles: ["empty value", "value above 1 MiB", "request too large"],
  },
  busy: {
    adds: "clients go on at a high rate until all members keep up",
    seeds: ["busy/1", "busy/behind/4", "busy/behind/3"],
    troubles: ["member catches up under load"],
  },
  slow: {
    adds: "snapshots between members stall for seconds",
    seeds: ["slow/1", "slow/2", "budgets/slow/busy/small/3"],
    troubles: ["snapshot transfer stalls", "writes outrun a snapshot"],
  },
  budgets: {
    adds: "memory, disk, log, catch-up and the work of a turn are held to budgets",
    seeds: [
      ...[7, 10, 34].map((n) => `budgets/behind/slow/${n}`),
      ...[2, 8].map((n) => `budgets/large/behind/${n}`),
      "v2/budgets/79",
      "v2/budgets/1005",
    ],
    troubles: ["sorted txn", "large delete", "large revocation", "log kept for a follower"],
  },
  time: {
    adds: "wall clocks jump by up to a year, and processes pause for half a minute",
    seeds: ["time/3", "time/9", "time/13", "v2/time/12"],
    troubles: ["wall clock jumps", "long pause of a leader", "long pause of a follower"],
  },
  damage: {
    adds: "bits flip, writes are lost or misdirected, files vanish, and old disks are put back",
    seeds: [9, 14, 15, 16, 19, 25, 28, 30, 34, 37, 49, 1004].map((n) => `damage/${n}`),
    troubles: [
      "flipped bit in the log: refused",
      "misdirected write in the log: refused",
      "lost write in the log: refused",
      "lost CURRENT: survived",
      "rotten engine: refused",
      "old disk: refused",
      "old disk: survived",
      "old engine: survived",
    ],
  },
  auth: {
    adds: "users and permissions change while clients write as those users",
    seeds: ["auth/3", "auth/5", "auth/behind/4", "v2/auth/14"],
    troubles: ["refused: PermissionDenied", "refused: AuthOldRevision"],
  },
  tokens: {
    adds: "passwords change too, and clients log in, read and write with new and old tokens",
    seeds: ["tokens/1", "tokens/3"],
    troubles: [
      "simple token issued",
      "JWT issued",
      "read with a token",
      "write with a token",
      "login refused: AuthFailed",
      "get refused: PermissionDenied",
      "get refused: InvalidAuthToken",
      "get refused: AuthOldRevision",
    ],
  },
  threads: {
    adds: "watchers and token clients call through a client thread, whose batches are delayed",
    seeds: ["threads/1", "threads/behind/2", "threads/tokens/3"],
    troubles: ["events through a thread", "call through a thread", "a thread is a window behind"],
  },
  peer: {
    adds: "the real transport runs over connections that break after delivery",
    seeds: ["peer/1", "peer/3", "peer/behind/2", "v2/peer/16"],
    troubles: ["connection breaks after delivery", "request to /raft", "request to /raft/snapshot"],
  },
  archive: {
    adds: "an archiver follows the log, holds it on all members, and is away at times",
    seeds: ["archive/1", "archive/2", "archive/behind/3", "archive/tokens/4"],
    troubles: ["held log", "held log after a restart", "exact time", "uncertain time"],
  },
  sick: {
    adds: "disks are slow or hang, at last without an end",
    seeds: ["sick/1", "sick/behind/2", "small/sick/3", "threads/sick/1013", "archive/sick/5"],
    troubles: [
      "applied ahead",
      "watcher is sent away",
      "leader hangs for good",
      "follower hangs for good",
    ],
  },
  shares: {
    adds: "a few clients fill a turn and the log's window",
    seeds: ["shares/1", "shares/2", "shares/turns/3", "shares/behind/4", "shares/auth/5"],
    troubles: ["write waits for its share", "read waits for its share"],
  },
  quotas: {
    adds: "quotas by prefix change, tenants write at their limits, and members crash there",
    seeds: ["quotas/1", "quotas/turns/2", "quotas/behind/3", "quotas/index/4", "quotas/archive/5"],
    troubles: ["quota refuses a write", "crash at the limit"],
  },
  copies: {
    adds: "copied snapshots carry the sender's checkpoint, and some get a flipped bit",
    seeds: [
      "copies/1",
      "copies/2",
      "copies/1000",
      "copies/slices/3",
      "copies/quotas/4",
      "copies/peer/5",
    ],
    troubles: ["copy with a checkpoint", "copy is damaged on its way"],
  },
  off: {
    adds: "some or all members neither step aside nor share fairly, and snapshots are etcd's files",
    seeds: ["off/1", "off/behind/2", "off/sick/3", "off/peer/behind/4"],
    troubles: ["snapshot as bolt"],
  },
  old: {
    adds: "the revision, the log index, the term and the clocks cross 2^31 or 2^32",
    seeds: ["old/6", "old/10", "old/copies/2", "old/archive/tokens/3"],
    troubles: crossings,
  },
  replay: {
    adds: "a start holds almost no committed entry in memory, and reads the others from the log again",
    seeds: ["replay/1", "replay/2", "replay/behind/3", "replay/archive/4"],
    troubles: ["start with a replay"],
  },
  reread: {
    adds: "followers and archivers get applied entries from a WAL that is slow, damaged or cut meanwhile",
    seeds: ["reread/1", "reread/2", "reread/archive/3", "reread/archive/small/4"],
    troubles: [
      "log read for a follower",
      "log read for an archiver",
      "log read is slow",
      "log read is damaged",
      "log is cut during a read",
    ],
  },
  rota: {
    adds: "memtables are tiny, so that the voters cut their logs one after the other, and the voters change",
    seeds: ["rota/11", "rota/33", "rota/budgets/1"],
    troubles: ["cut in a slot", "cut in a slot, after the voters have changed"],
  },
} as const satisfies Record<string, Family>;

export type FamilyName = keyof typeof families;
export const familyNames = Object.keys(families) as FamilyName[];

/**
 * The rarest troubles of damage, backup and budgets happen in about one seed of ten. The bound leaves
 * room for a change that makes them a few times rarer.
 */
const searchedSeeds = 200;

/**
 * Further seeds with the prefixes of the family's own. Any change of timing changes what happens in
 * a seed, so a trouble can leave the fixed seeds without any fault in the change.
 */
export function seedsToSearch({ seeds }: Family): string[] {
  const prefixes = [...new Set(seeds.map((seed) => seed.replace(/\d+$/, "")))];
  return Array.from(
    { length: searchedSeeds },
    (_, i) => `${prefixes[i % prefixes.length]}${1000 + i}`,
  );
}
