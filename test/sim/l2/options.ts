/** The options with which a simulated member starts. */
import { parseInitialCluster } from "../../../src/core/membership/index.ts";
import type { MemberOptions } from "../../../src/server/index.ts";
import { diskBudgetOf } from "../../../src/server/snapshots/disk-budget.ts";
import type { MemberSwarm } from "./swarm.ts";
import { urlOf } from "./transport.ts";

export const dataDir = "/data";
export const snapDir = `${dataDir}/member/snap`;
export const walDir = `${dataDir}/member/wal`;

/** --initial-cluster-state and --initial-cluster. */
export interface InitialCluster {
  readonly state: "new" | "existing";
  readonly cluster: string;
}

export function optionsOf(
  swarm: MemberSwarm,
  slot: number,
  initial: InitialCluster,
): MemberOptions {
  const parsed = parseInitialCluster(initial.cluster);
  if (!parsed.ok) throw new Error(parsed.error);
  return {
    name: `m${slot}`,
    dataDir,
    walDir: undefined,
    initialCluster: parsed.value,
    initialClusterToken: "sim",
    initialClusterState: initial.state,
    initialAdvertisePeerUrls: [urlOf(slot)],
    advertiseClientUrls: [`http://m${slot}:2379`],
    heartbeatMs: swarm.heartbeatMs,
    electionMs: swarm.electionMs,
    preVote: true,
    snapshotCount: swarm.snapshotCount,
    snapshotCatchupEntries: swarm.catchupEntries,
    maxLearners: 1,
    strictReconfigCheck: swarm.strict,
    maxRequestBytes: swarm.maxRequestBytes,
    maxTxnOps: 128,
    quotaBytes: 2 ** 31,
    tierBytes: swarm.tierBytes,
    stateBudgetBytes: swarm.stateBudgets?.get(slot),
    checkpointRows: swarm.checkpointRows,
    slabBytes: swarm.slabBytes,
    leaseCheckpoints: swarm.leaseCheckpoints,
    raftLogBytes: swarm.raftLogBytes,
    keptLogBytes: swarm.keptLogBytes,
    diskBudget: swarm.faults.has("small") ? diskBudgetOf(128 * swarm.walSegmentBytes) : undefined,
    v2: swarm.faults.has("v2") ? { compacts: true } : undefined,
    stepAside: swarm.faults.has("sick"),
    writeBehind: swarm.writeBehind,
    ...(swarm.keysOfTurn === undefined ? {} : { keysOfTurn: swarm.keysOfTurn }),
    bytesOfTurn: swarm.bytesOfTurn,
    shareMs: swarm.shareMs,
    ...(swarm.faults.has("slices") ? { compaction: swarm.compaction } : {}),
  };
}
