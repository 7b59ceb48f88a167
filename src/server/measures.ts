/**
 * Distributions and counters that the metrics page reads. Durations are in seconds unless the name
 * ends in Ms. Bucket bounds are etcd's.
 */
import type { Message } from "../core/raft/index.ts";
import type { MemberId } from "../core/types.ts";
import { Distribution, exponential, OutcomesByName } from "../lib/distribution.ts";
import type { Turns } from "../ports/index.ts";
import type { rpcpb } from "../proto/index.ts";
import { LogSampler } from "./log-sampler.ts";
import { Refusals } from "./refusals.ts";

const durations = exponential(0.001, 2, 14);
const shortDurations = exponential(0.0001, 2, 20);

/** Sees the Raft messages between this member and the others. */
interface TrafficObserver {
  /** Not called for the few messages that wait for a conf change. */
  sent(messages: readonly Message[]): void;
  received(messages: readonly Message[]): void;
  unreachable(id: MemberId): void;
}

export class Measures {
  /** Set only while the v2 API is served, for /v2/stats. */
  traffic: TrafficObserver | undefined;
  /** Set only in a real process, once it has started. */
  turns: Turns | undefined;
  /** Time to write a unit to the engine. */
  readonly backendCommit = new Distribution(durations);
  /** Views of the store that are open. */
  openViews = 0;
  /** Time to send a snapshot to a client or member. */
  readonly backendSnapshot = new Distribution(exponential(0.01, 2, 17));
  readonly snapMarshal = new Distribution(durations);
  readonly snapSync = new Distribution(durations);
  readonly snapSave = new Distribution(durations);
  readonly databaseSync = new Distribution(durations);
  readonly databaseSave = new Distribution(exponential(0.1, 2, 10));
  readonly defrag = new Distribution(exponential(0.1, 2, 13));
  readonly hash = new Distribution(exponential(0.01, 2, 15));
  readonly hashRevision = new Distribution(exponential(0.01, 2, 15));
  /** Time to apply an entry, by kind of request. */
  readonly apply = new OutcomesByName(shortDurations);
  /** Time from a request to its reply, by kind of request. */
  readonly requests = new OutcomesByName(durations);
  readonly rangeOk = new Distribution(shortDurations);
  readonly rangeFailed = new Distribution(shortDurations);
  readonly leaseTtl = new Distribution(exponential(1, 2, 24));
  readonly compactionPauseMs = new Distribution(exponential(1, 2, 13));
  readonly compactionTotalMs = new Distribution(exponential(100, 2, 14));
  readonly indexPauseMs = new Distribution(exponential(0.5, 2, 14));
  compactedKeys = 0;
  /** Unix seconds when a compaction was last finished; 0: never. */
  lastCompaction = 0;
  /** Events handed to watchers' connections. */
  events = 0;
  readonly watchSend = new Distribution(durations);
  readonly watchSendPerEvent = new Distribution(durations);
  readonly watchControl = new Distribution(durations);
  readonly watchProgress = new Distribution(durations);
  readonly refusals = new Refusals();
  lateHeartbeats = 0;
  /** Entries and reads that took longer than --warning-apply-duration. */
  slowApplies = 0;
  /** In an overload every request is slow, and a line for each would add to it. */
  readonly slowApplyLines = new LogSampler();
  readonly slowRequestLines = new LogSampler();
  /** Read index requests that were repeated, and rounds that failed. */
  slowReads = 0;
  failedReads = 0;
  promoted = 0;
  /** Failed promotions by error text. There are only a few such texts. */
  readonly promotionsFailed = new Map<string, number>();
}

/** The request's kind as etcd's label `op` and `type` name it (apply/uber_applier.go). */
export function kindOf(r: rpcpb.InternalRaftRequest): string {
  if (r.put !== undefined) return "Put";
  if (r.txn !== undefined) return "Txn";
  if (r.deleteRange !== undefined) return "DeleteRange";
  if (r.leaseGrant !== undefined) return "LeaseGrant";
  if (r.leaseRevoke !== undefined) return "LeaseRevoke";
  for (const [field, name] of rareKinds) if (r[field] !== undefined) return name;
  return "unknown";
}

const rareKinds: readonly (readonly [keyof rpcpb.InternalRaftRequest, string])[] = [
  ["compaction", "Compaction"],
  ["leaseCheckpoint", "LeaseCheckpoint"],
  ["alarm", "Alarm"],
  ["handover", "Handover"],
  ["quota", "QuotaSet"],
  ["clusterVersionSet", "ClusterVersionSet"],
  ["clusterMemberAttrSet", "ClusterMemberAttrSet"],
  ["downgradeInfoSet", "DowngradeInfoSet"],
  ["authenticate", "Authenticate"],
  ["authEnable", "AuthEnable"],
  ["authDisable", "AuthDisable"],
  ["authStatus", "AuthStatus"],
  ["authUserAdd", "AuthUserAdd"],
  ["authUserDelete", "AuthUserDelete"],
  ["authUserGet", "AuthUserGet"],
  ["authUserChangePassword", "AuthUserChangePassword"],
  ["authUserGrantRole", "AuthUserGrantRole"],
  ["authUserRevokeRole", "AuthUserRevokeRole"],
  ["authUserList", "AuthUserList"],
  ["authRoleList", "AuthRoleList"],
  ["authRoleAdd", "AuthRoleAdd"],
  ["authRoleDelete", "AuthRoleDelete"],
  ["authRoleGet", "AuthRoleGet"],
  ["authRoleGrantPermission", "AuthRoleGrantPermission"],
  ["authRoleRevokePermission", "AuthRoleRevokePermission"],
];
