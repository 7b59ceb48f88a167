/** Creates the Raft node from the member's options. */
import {
  asConfChangeV2,
  type BootState,
  type ConfChangeV2,
  RawNode,
} from "../../core/raft/index.ts";
import type { MemberId } from "../../core/types.ts";
import { raftpb } from "../../proto/index.ts";
import { electionTicks, type MemberOptions, type MemberPorts } from "../options.ts";
import type { SlowDiskLimits } from "./raft-loop.ts";

/** Allows several messages in flight, however small the log in memory is. */
const leastInflightBytes = 8 << 20;
/** A follower with a slow disk gets new entries while it syncs. Half of what a peer's queue holds. */
const aheadMessages = 2048;
export const defaultLogBytes = 64 << 20;

/** A member that runs further ahead would only let its own clients write more than its disk can take. */
const aheadBytesMax = 8 << 20;

export function slowDiskLimits(options: MemberOptions): SlowDiskLimits | undefined {
  const { stepAside, diskBudget, raftLogBytes = defaultLogBytes } = options;
  if (stepAside !== true) return undefined;
  return {
    aheadBytes: Math.min(aheadBytesMax, (diskBudget?.segmentBytes ?? Infinity) / 4),
    aheadMessages,
    logBytes: 3 * Math.max(raftLogBytes, leastInflightBytes),
  };
}

export function createRaftNode(
  id: MemberId,
  boot: BootState,
  options: MemberOptions,
  ports: MemberPorts,
): RawNode {
  const logger = ports.logger.child({ component: "raft" });
  const { raftLogBytes = defaultLogBytes, diskBudget } = options;
  // Entries in flight to a follower use memory in addition to the log.
  const inflightBytes = Math.max(raftLogBytes, leastInflightBytes);
  return new RawNode({
    id,
    random: ports.random,
    boot,
    electionTicks: electionTicks(options),
    heartbeatTicks: 1,
    preVote: options.preVote,
    readsLog: true,
    logBytes: raftLogBytes,
    // Assume that the followers' disks are as large as this one.
    maxInflightBytes: Math.min(inflightBytes, diskBudget?.inflightBytes ?? inflightBytes),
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
