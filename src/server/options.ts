/** The options and ports with which a member is started. */
import type { UrlsMap } from "../core/membership/index.ts";
import type { ClusterId, MemberId } from "../core/types.ts";
import type {
  Clock,
  Disk,
  Engine,
  Faults,
  LoadEngine,
  Logger,
  PeerSight,
  Random,
  ReceiveEngine,
} from "../ports/index.ts";
import type { BackendOptions } from "../storage/backend/index.ts";
import type { Tokens } from "./auth/index.ts";
import type { ServerConfig } from "./config/index.ts";
import type { DiskBudget } from "./disk-budget.ts";
import type { Measures } from "./measures.ts";
import type { AskPeer, Transport, TransportHandler } from "./transport.ts";

type RequiredOption =
  | "name"
  | "dataDir"
  | "walDir"
  | "initialCluster"
  | "initialClusterToken"
  | "initialClusterState"
  | "heartbeatMs"
  | "electionMs"
  | "preVote"
  | "snapshotCount"
  | "snapshotCatchupEntries"
  | "maxLearners"
  | "strictReconfigCheck"
  | "maxRequestBytes"
  | "maxTxnOps";

/** The server passes every flag of config/flag-table.ts. Tests and offline tools may omit most. */
type MemberFlags = Pick<ServerConfig, RequiredOption> &
  Partial<Omit<ServerConfig, "initialAdvertisePeerUrls" | "advertiseClientUrls">>;

/** The flags, and the options that src/assembly derives from them and from the machine. */
export interface MemberOptions extends MemberFlags {
  /** The cluster that the data must belong to. Undefined accepts any data, as etcd does. */
  readonly clusterId?: ClusterId | undefined;
  /** Returns why the initial cluster is invalid, or undefined. Called only if there is no data. */
  readonly initialProblem?: (initialCluster: UrlsMap) => Promise<string | undefined>;
  readonly initialAdvertisePeerUrls: readonly string[];
  readonly advertiseClientUrls: readonly string[];
  /** Gate PriorityRequest: lease revocations are allowed a larger backlog of unapplied entries. */
  readonly prioritizesRevocations?: boolean;
  /** Gate LeaseCheckpoint; undefined: off. etcd's interval is 300 s. */
  readonly leaseCheckpoints?: { readonly seconds: number } | undefined;
  /** Corruption checks. Undefined turns them off. */
  readonly checks?: CheckOptions;
  /** --compaction-batch-limit and -sleep-interval, if they are set. Without this field: whole turns, and no rests. */
  readonly compaction?: {
    readonly batch: number | undefined;
    readonly sleepMs: number | undefined;
  };
  readonly quotaBytes: number;
  /** Budget of the memory tier; undefined lets the backend choose. */
  readonly tierBytes: number | undefined;
  /** Budget of the key index and the leases, for the memory alarm. Undefined: no limit. */
  readonly stateBudgetBytes?: number | undefined;
  /** Memory for the events that wait for all watchers together. Default: 32 MiB. */
  readonly watchQueueBytes?: number | undefined;
  /** The part of V8's heap that leases may fill before that alarm. Undefined: no limit. */
  readonly leaseHeapBytes?: number | undefined;
  /** Size of the memory tier's slabs. Simulations use less than the default. */
  readonly slabBytes?: number | undefined;
  /** The key index is checkpointed when a start would read this many rows. Simulations use few. */
  readonly checkpointRows?: number | undefined;
  /** The WAL keeps this much of the log for a follower that returns. Default: 64 MiB. */
  readonly recentLogBytes?: number;
  /** Limit on applied entries in memory. Default: an eighth of `recentLogBytes`. */
  readonly memoryLogBytes?: number | undefined;
  /** Limit on the entries in flight to a follower, and a third of that on unapplied ones. Default: 64 MiB. */
  readonly backlogBytes?: number | undefined;
  /** A start holds this much of the committed log in memory, and replays the rest. Default: `backlogBytes`. */
  readonly replayAboveBytes?: number;
  /** Minimum limit on the log kept for a follower. Default: 256 MiB. Simulations use less. */
  readonly keptLogBytes?: number | undefined;
  /** Limits for the log on a small disk. Undefined on a large disk. */
  readonly diskBudget?: DiskBudget | undefined;
  /** The size of the engine's memtable, by which the rota plans cuts. If undefined, there is no rota. */
  readonly memtableBytes?: number | undefined;
  /** Limits on the rows that wait for the engine. Simulations use less than the defaults. */
  readonly writeBehind?:
    | Pick<BackendOptions, "dirtyBytesMax" | "batchBytes" | "lingerMs">
    | undefined;
  /** Keys that one turn of the loop visits; undefined: 1000. Fewer in simulations. */
  readonly keysOfTurn?: number;
  /** Bytes of keys and values that one turn handles; undefined: 4 MiB. Fewer in simulations. */
  readonly bytesOfTurn?: number | undefined;
  /** Clients' work in one turn, and in the log. Simulations use little, so that a few clients fill both. */
  readonly shareMs?: number | undefined;
  /** --client-cert-auth: without a token, the CN of the client's certificate names the user. */
  readonly usersByCertificate?: boolean;
  /**
   * Set with --enable-v2. `compacts` is true without auto-compaction: v2 then frees its old
   * versions itself.
   */
  readonly v2?: { readonly compacts: boolean } | undefined;
}

/** When a member compares its history with the others'. */
interface CheckOptions {
  /** Gate InitialCorruptCheck: a member with data checks it before serving clients. */
  readonly initial: boolean;
  /** --corrupt-check-time; 0: never. */
  readonly periodicMs: number;
  /** --compact-hash-check-time, or 0 without its gate. With 0, only small histories are hashed. */
  readonly compactionMs: number;
}

/**
 * Finds the initial cluster for a member without data. `srv` asks DNS before the cluster is
 * validated. `registry` registers `own` (`name=url,...`) and waits for the other members. Both
 * reject with Error.
 */
export type Discovery =
  | { readonly kind: "srv"; find(): Promise<UrlsMap> }
  | { readonly kind: "registry"; join(self: MemberId, own: string): Promise<UrlsMap> };

/** All of a member's access to the outside. The simulator provides its own implementations. */
export interface MemberPorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly disk: Disk;
  readonly logger: Logger;
  readonly faults: Faults;
  /** Opens the engine in a folder and takes its lock. */
  readonly openEngine: (dir: string) => Promise<Engine>;
  readonly loadEngine: LoadEngine;
  /** Without it, the member gets only etcd's form of snapshots. */
  readonly receiveEngine?: ReceiveEngine | undefined;
  /** Makes a durable copy of a closed engine in `to`, which must not exist. The two may share files. */
  readonly cloneEngine: (from: string, to: string) => Promise<void>;
  /** Binds the paths of the member's existing folders to those folders. Throws if another member has the log. */
  readonly holdFolders?: () => void;
  readonly sha1: (bytes: Uint8Array) => Uint8Array;
  readonly crc32c: (bytes: Uint8Array, seed: number) => number;
  /** Called once the IDs are known. */
  readonly createTransport: (
    ids: { readonly memberId: MemberId; readonly clusterId: ClusterId },
    handler: TransportHandler,
  ) => Transport;
  readonly askPeer: AskPeer;
  /** Shared with the metrics page, if there is one. */
  readonly measures?: Measures;
  /** A random secret, for a cluster that has no label key. A member without a metrics page needs none. */
  readonly newLabelKey?: string;
  readonly walObserver?: { synced(seconds: number, bytes: number): void };
  /** Size of a WAL segment. Default: etcd's 64 MB. Small disks use less. */
  readonly walSegmentBytes?: number | undefined;
  /** The provider chosen by --auth-token. Default: simple tokens. */
  readonly tokens?: Tokens;
  /** Undefined: options.initialCluster is the cluster. */
  readonly discovery?: Discovery | undefined;
  /** Yields the /members of those peer URLs that answer in time. Throws when the process is stopping. */
  readonly fetchMembers: (
    urls: readonly string[],
    timeoutMs: number,
  ) => AsyncIterable<{
    readonly url: string;
    readonly clusterId: ClusterId;
    readonly body: Uint8Array;
  }>;
  /** Aborted when the process should stop. That ends the waits during boot. */
  readonly stopping?: AbortSignal;
  /** Probes a peer URL before --force-new-cluster removes its member. Never rejects. */
  readonly lookAt: (url: string) => Promise<PeerSight>;
  /** Ends the process, for example after a disk failure or a broken invariant. */
  readonly onFatal: (error: Error) => void;
  /** The member was removed from the cluster. */
  readonly onRemoved: () => void;
}

/** Ticks of an election timeout. */
export const electionTicks = (o: MemberOptions): number =>
  Math.max(2, Math.floor(o.electionMs / o.heartbeatMs));

/** How long a request may take: etcd's ReqTimeout. */
export const requestTimeoutMs = (o: MemberOptions): number => 5000 + 2 * o.electionMs;

/** Shortest lease, in seconds: etcd's minTTL. */
export const minLeaseTtlSeconds = (o: MemberOptions): number =>
  Math.ceil((3 * electionTicks(o) * o.heartbeatMs) / 2 / 1000);

/**
 * How long a first start waits to hear of a cluster that already runs. Usually none does, and a proxy in
 * front of a peer that has not started stays silent. etcd waits a second for each URL.
 */
export const runningAnswerMs = 3000;

interface LogBudgets {
  readonly recentBytes: number;
  readonly memoryBytes: number;
  readonly backlogBytes: number;
}

/** The options that limit the log, with their defaults. */
export function logBudgets(o: MemberOptions): LogBudgets {
  const { recentLogBytes: recentBytes = 64 << 20, backlogBytes = 64 << 20 } = o;
  return { recentBytes, memoryBytes: o.memoryLogBytes ?? recentBytes / 8, backlogBytes };
}
