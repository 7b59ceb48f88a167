/** Creates the Raft node from the member's options. */
import {
  asConfChangeV2,
  type BootState,
  type ConfChangeV2,
  RawNode,
} from "../../core/raft/index.ts";
import type { MemberId } from "../../core/types.ts";
import { raftpb } from "../../proto/index.ts";
import type { Wal } from "../../storage/wal/index.ts";
import { electionTicks, logBudgets, type MemberOptions, type MemberPorts } from "../options.ts";
import type { SlowDiskLimits } from "./raft-loop.ts";

/** A next leader has so many entries for a follower that is slightly behind, without reading its WAL. */
const tailEntries = 64;
/** A follower with a slow disk gets new entries while it syncs. Half of what a peer's queue holds. */
const aheadMessages = 2048;

/** A member that runs further ahead would only let its own clients write more than its disk can take. */
const aheadBytesMax = 8 << 20;

export function slowDiskLimits(options: MemberOptions): SlowDiskLimits | undefined {
  const { stepAside, diskBudget } = options;
  if (stepAside !== true) return undefined;
  return {
    aheadBytes: Math.min(aheadBytesMax, (diskBudget?.segmentBytes ?? Infinity) / 4),
    aheadMessages,
    logBytes: 3 * logBudgets(options).backlogBytes,
  };
}

export function createRaftNode(
  id: MemberId,
  { boot, wal }: { readonly boot: BootState; readonly wal: Pick<Wal, "termAt"> },
  options: MemberOptions,
  ports: MemberPorts,
): RawNode {
  const logger = ports.logger.child({ component: "raft" });
  const { memoryBytes, backlogBytes } = logBudgets(options);
  return new RawNode({
    id,
    random: ports.random,
    boot,
    electionTicks: electionTicks(options),
    heartbeatTicks: 1,
    preVote: options.preVote,
    readsLog: true,
    storedTerm: (index) => wal.termAt(index),
    logBytes: memoryBytes,
    tailEntries,
    // Assume that the followers' disks are as large as this one.
    maxInflightBytes: Math.min(backlogBytes, options.diskBudget?.inflightBytes ?? backlogBytes),
    ...(options.stepAside === true ? { maxInflightMessages: aheadMessages } : {}),
    decodeConfChange,
    log: (msg, fields) => logger.info(msg, fields),
  });
}

/** Returns undefined for invalid bytes, which Raft then refuses to propose. */
function decodeConfChange(type: number, data: Uint8Array): ConfChangeV2 | undefined {
  try {
    if (type === raftpb.EntryType.ConfChangeV2) return raftpb.decodeConfChangeV2(data);
    return asConfChangeV2(raftpb.decodeConfChange(data));
  } catch {
    return undefined;
  }
}
