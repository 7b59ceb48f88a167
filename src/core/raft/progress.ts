// The leader's replication state for one member.

import { assert } from "../../lib/assert.ts";
import type { Index, MemberId } from "../types.ts";
import { Inflights } from "./inflights.ts";
import type { LogRead } from "./ready.ts";

/**
 * `probe` sends one message per heartbeat to find where the logs match. `replicate` sends without
 * waiting for acknowledgements. `snapshot` waits for a snapshot transfer.
 */
export type ProgressState = "probe" | "replicate" | "snapshot";

const asIndex = (n: number): Index => n as Index;

/** Behaviour: etcd raft tracker/progress.go. */
export class Progress {
  readonly id: MemberId;
  state: ProgressState = "probe";
  /** The highest index known to match the leader's log. Invariant: match < next. */
  match: Index;
  /** The next index to send. Entries between match and next are in flight. */
  next: Index;
  /** Highest commit index sent; may fall back when a message is presumed lost. */
  sentCommit: Index = asIndex(0);
  /** In state snapshot, the index of the snapshot being sent. Otherwise 0. */
  pendingSnapshot: Index = asIndex(0);
  /** The member responded since the last quorum check. Always true for the leader. */
  recentActive: boolean;
  /** MsgApps are held back until an answer or a heartbeat response comes. */
  flowPaused = false;
  /** A pending disk read for this member. No MsgApp is sent meanwhile. */
  reading: LogRead | undefined;
  isLearner: boolean;
  readonly inflights: Inflights;
  /** In state probe: the entries at `next` were sent, and the member has not rejected them. */
  #hasProbed = false;

  constructor(
    id: MemberId,
    match: number,
    next: number,
    options: { isLearner: boolean; recentActive: boolean; maxMessages: number; maxBytes: number },
  ) {
    this.id = id;
    this.match = asIndex(match);
    this.next = asIndex(next);
    this.isLearner = options.isLearner;
    this.recentActive = options.recentActive;
    this.inflights = new Inflights(options.maxMessages, options.maxBytes);
  }

  /** Back to the state at the start of a term. */
  reset(match: number, next: number): void {
    this.#enter("probe");
    this.match = asIndex(match);
    this.next = asIndex(next);
    this.sentCommit = asIndex(0);
    this.recentActive = false;
  }

  becomeProbe(): void {
    const pending = this.state === "snapshot" ? this.pendingSnapshot : 0;
    this.#enter("probe");
    this.next = asIndex(Math.max(this.match, pending) + 1);
    this.#regressSentCommit();
  }

  becomeReplicate(): void {
    this.#enter("replicate");
    this.next = asIndex(this.match + 1);
  }

  becomeSnapshot(index: Index): void {
    this.#enter("snapshot");
    this.pendingSnapshot = index;
    this.next = asIndex(index + 1);
    this.sentCommit = index;
  }

  isPaused(): boolean {
    return this.state === "snapshot" || this.flowPaused || this.reading !== undefined;
  }

  /** Only an empty MsgApp may be sent. A probe's window is one message. */
  isWindowFull(): boolean {
    return this.state === "probe" ? this.#hasProbed : this.inflights.full();
  }

  /** Accounts for a MsgApp with `count` entries of `bytes`. */
  sentEntries(count: number, bytes: number): void {
    assert(this.state !== "snapshot", "a MsgApp was sent to a follower that awaits a snapshot");
    if (this.state === "replicate") {
      if (count > 0) {
        this.next = asIndex(this.next + count);
        this.inflights.add(this.next - 1, bytes);
      }
    } else if (count > 0) {
      this.#hasProbed = true;
    }
    this.flowPaused = this.isWindowFull();
  }

  /** Whether sending `commit` could raise the follower's commit index. */
  canBumpCommit(commit: Index): boolean {
    return commit > this.sentCommit && this.sentCommit < this.next - 1;
  }

  /** Records an acknowledgement up to `index`. Returns false if it is stale. */
  maybeUpdate(index: Index): boolean {
    if (index <= this.match) return false;
    this.match = index;
    this.next = asIndex(Math.max(this.next, index + 1));
    this.flowPaused = false;
    return true;
  }

  /** A rejection of the MsgApp anchored at `rejected`; false when it is stale. */
  maybeDecrease(rejected: Index, matchHint: Index): boolean {
    if (this.state === "replicate") {
      if (rejected <= this.match) return false;
      this.next = asIndex(this.match + 1);
      this.#regressSentCommit();
      return true;
    }
    if (this.next - 1 !== rejected) return false;
    this.next = asIndex(Math.max(Math.min(rejected, matchHint + 1), this.match + 1));
    this.#regressSentCommit();
    this.flowPaused = false;
    this.#hasProbed = false;
    return true;
  }

  #regressSentCommit(): void {
    this.sentCommit = asIndex(Math.min(this.sentCommit, this.next - 1));
  }

  #enter(state: ProgressState): void {
    this.state = state;
    this.#hasProbed = false;
    this.flowPaused = false;
    this.reading = undefined;
    this.pendingSnapshot = asIndex(0);
    this.inflights.reset();
  }
}
