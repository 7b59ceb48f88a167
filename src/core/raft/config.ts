// The options and initial state of a RawNode.

import type { Index, MemberId, Term } from "../types.ts";
import type { ConfChangeV2, ConfState, Entry, EntryType, HardState } from "./types.ts";

/** Where randomness comes from; `src/ports` Random fits. `below(n)` is an integer in [0, n). */
interface RandomSource {
  below(n: number): number;
}

/** The state read from disk at startup. A new member passes `emptyBoot`. */
export interface BootState {
  /**
   * The last HardState in the WAL. Its commit index may be lower than `applied`
   * (src/core/raft/DESIGN.md#boot).
   */
  readonly hardState: HardState;
  /** The configuration in force at `applied`. */
  readonly confState: ConfState;
  /** The position just before the first entry. Zeros if the log was never cut. */
  readonly base: { readonly index: Index; readonly term: Term };
  /** Consecutive entries from base.index + 1. They are not copied and must not be modified. */
  readonly entries: readonly Entry[];
  /** What the state machine has applied: base.index <= applied <= last index. */
  readonly applied: Index;
}

/** Limits and times; ticks are the unit of time, bytes count entry payloads plus a small overhead. */
export interface Config {
  readonly id: MemberId;
  readonly random: RandomSource;
  readonly boot: BootState;
  /**
   * Ticks without a leader before a campaign; randomized in [electionTicks, 2 * electionTicks).
   * Must exceed heartbeatTicks (etcd: 10).
   */
  readonly electionTicks: number;
  /** Ticks between heartbeats (etcd: 1). */
  readonly heartbeatTicks: number;
  /** Run a pre-vote before each election (thesis 9.6). Default true. */
  readonly preVote?: boolean;
  /**
   * A leader steps down after an election timeout without responses from a quorum. Members with a
   * live leader ignore vote requests (thesis 6.2, 4.2.3). Default true.
   */
  readonly checkQuorum?: boolean;
  /**
   * A leader steps down one election timeout after applying its own removal or demotion. Until then
   * its heartbeats spread the commit index. Default true.
   */
  readonly stepDownOnRemoval?: boolean;
  /** Followers pass proposals on to the leader. Default true. */
  readonly forwardProposals?: boolean;
  /** Largest MsgApp, in bytes; one entry always fits. Default 512 KiB (etcd). */
  readonly maxMessageBytes?: number;
  /** The limit on unacknowledged MsgApps per follower. Default 512 (etcd). */
  readonly maxInflightMessages?: number;
  /** The limit on unacknowledged bytes per follower, at least maxMessageBytes. Default 64 MiB. */
  readonly maxInflightBytes?: number;
  /** Bytes handed out as `Ready.committed` and not yet reported `applied`. Default 64 MiB. */
  readonly maxApplyingBytes?: number;
  /** Payload bytes of a leader's unapplied tail; beyond, proposals are dropped. Default 256 MiB. */
  readonly maxUncommittedBytes?: number;
  /**
   * The limit on applied and durable entries in memory (src/core/raft/DESIGN.md#the-log-in-memory).
   * Default 64 MiB.
   */
  readonly logBytes?: number;
  /** So many of those stay although no reader needs them. Default: all. */
  readonly tailEntries?: number;
  /**
   * Set this if the caller serves `Ready.logReads`. A follower that needs entries that are no
   * longer in memory then gets them from disk instead of a snapshot. Default false.
   */
  readonly readsLog?: boolean;
  /**
   * The term of an entry that has left memory, if the caller knows it. Without it, a leader goes back
   * through a follower's conflicting entries one by one.
   */
  readonly storedTerm?: (index: Index) => Term | undefined;
  /** ReadIndex requests waiting on a leader; more are dropped. Default 4096. */
  readonly maxPendingReads?: number;
  /**
   * Decodes the data of a ConfChange or ConfChangeV2 entry (a ConfChange as the ConfChangeV2 of
   * its one change); undefined when malformed. Empty ConfChangeV2 data leaves a joint config.
   */
  readonly decodeConfChange: (type: EntryType, data: Uint8Array) => ConfChangeV2 | undefined;
  /** Logs rare events: elections, votes, configurations and snapshots. */
  readonly log?: RaftLogSink;
}

/** A constant message and fields; ids are hexadecimal strings as etcd prints them. */
export type RaftLogSink = (msg: string, fields: Readonly<Record<string, unknown>>) => void;

/** The state of a member whose disk is empty and which knows no configuration yet. */
export const emptyBoot: BootState = {
  hardState: { term: 0 as Term, vote: 0n as MemberId, commit: 0 as Index },
  confState: { voters: [], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false },
  base: { index: 0 as Index, term: 0 as Term },
  entries: [],
  applied: 0 as Index,
};
