/** The options with which a simulated member starts. */
import { memberOptions } from "../../../src/assembly/member-options.ts";
import { parseInitialCluster } from "../../../src/core/membership/index.ts";
import { parseServerConfig } from "../../../src/server/config/index.ts";
import { diskBudgetOf } from "../../../src/server/disk-budget.ts";
import type { MemberOptions } from "../../../src/server/index.ts";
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

/** The real program's options under these flags, without those that ask the machine or its resolver. */
function optionsWith(...flags: string[]): Omit<MemberOptions, "initialProblem"> {
  const parsed = parseServerConfig(flags, {});
  if (parsed.kind !== "config") throw new Error(`the server refuses ${flags.join(" ")}`);
  const { initialProblem: _, ...options } = memberOptions(parsed.config);
  return { ...options, leaseHeapBytes: undefined };
}

const shipped = optionsWith();
const operated = optionsWith("--quoin-quick-learners", "--quoin-quota-compaction");
const off = optionsWith("--quoin-step-aside=false", "--quoin-fair-share=false");
const bare = { preVote: true, maxLearners: 1, maxTxnOps: 128, quotaBytes: 2 ** 31 };

/** The options that a seed does not draw. */
function baseOf({ faults, isMixed, isOperated }: MemberSwarm, slot: number): typeof bare {
  if (faults.has("bare")) return bare;
  if (faults.has("off") && !(isMixed && slot % 2 === 0)) return off;
  return isOperated ? operated : shipped;
}

/** Without copies, every snapshot is etcd's file, as between Quoin and etcd. */
export const copiesSnapshots = ({ faults }: MemberSwarm): boolean =>
  !faults.has("bare") && !faults.has("off");

export function optionsOf(
  swarm: MemberSwarm,
  slot: number,
  initial: InitialCluster,
): MemberOptions {
  const parsed = parseInitialCluster(initial.cluster);
  if (!parsed.ok) throw new Error(parsed.error);
  return {
    ...baseOf(swarm, slot),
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
    snapshotCount: swarm.snapshotCount,
    snapshotCatchupEntries: swarm.catchupEntries,
    strictReconfigCheck: swarm.strict,
    maxRequestBytes: swarm.maxRequestBytes,
    tierBytes: swarm.tierBytes,
    stateBudgetBytes: swarm.stateBudgets?.get(slot),
    checkpointRows: swarm.checkpointRows,
    slabBytes: swarm.slabBytes,
    leaseCheckpoints: swarm.leaseCheckpoints,
    recentLogBytes: swarm.recentLogBytes,
    memoryLogBytes: swarm.memoryLogBytes,
    backlogBytes: swarm.backlogBytes,
    replayAboveBytes: swarm.replayAboveBytes ?? 64 << 20,
    keptLogBytes: swarm.keptLogBytes,
    memtableBytes: swarm.memtableBytes,
    diskBudget: swarm.faults.has("small") ? diskBudgetOf(128 * swarm.walSegmentBytes) : undefined,
    v2: swarm.faults.has("v2") ? { compacts: true } : undefined,
    writeBehind: swarm.writeBehind,
    ...(swarm.keysOfTurn === undefined ? {} : { keysOfTurn: swarm.keysOfTurn }),
    bytesOfTurn: swarm.bytesOfTurn,
    watchQueueBytes: swarm.watchQueueBytes,
    shareMs: swarm.shareMs,
    ...(swarm.faults.has("slices") ? { compaction: swarm.compaction } : {}),
  };
}
