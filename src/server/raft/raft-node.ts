/** Creates the Raft node from the member's options, and sets its limits for a slow disk. */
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

/**
 * Applied entries that stay in memory, so that a new leader serves a follower that is slightly
 * behind without reading its WAL.
 */
const tailEntries = 64;
/**
 * Appends that a leader sends to a follower before it needs an answer. So a follower with a slow disk
 * gets new entries while it syncs. This is half of what a peer's queue holds.
 */
const aheadMessages = 2048;

/**
 * A member may apply committed entries before its own WAL has synced them, while at most this much of
 * the log waits for the disk. More would only let its own clients write more than its disk can take.
 */
const aheadBytesMax = 8 << 20;

/**
 * Undefined without `stepAside`: the member then waits for each sync.
 * See src/server/sick-members/DESIGN.md#serving-with-a-slow-disk.
 */
export function slowDiskLimits(options: MemberOptions): SlowDiskLimits | undefined {
  const { stepAside, diskBudget } = options;
  if (stepAside !== true) return undefined;
  return {
    // A small disk has small segments, and cuts its log after three. What waits stays well below that.
    aheadBytes: Math.min(aheadBytesMax, (diskBudget?.segmentBytes ?? Infinity) / 4),
    aheadMessages,
    // A leader may have `backlogBytes` in flight to this member. The limit is a multiple of that, so
    // that one such burst does not reach it, but a follower that stays unable to apply does.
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
