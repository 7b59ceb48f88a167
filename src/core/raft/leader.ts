// The leader's work: proposals, replication, quorum checks, leader transfer and ReadIndex.

import { emptyBytes } from "../../lib/bytes/bytes.ts";
import { hexId, type Index, type MemberId, noMember } from "../types.ts";
import {
  type Configuration,
  changeConfiguration,
  isJoint,
  leavesJoint,
  toConfState,
} from "./conf-change.ts";
import type { Progress } from "./progress.ts";
import type { Raft } from "./raft.ts";
import type { DropReason, ProposeResult } from "./ready.ts";
import {
  type ConfChangeV2,
  type ConfState,
  type Entry,
  EntryType,
  type Message,
  MessageType,
} from "./types.ts";

const dropped = (reason: DropReason): ProposeResult => ({ kind: "dropped", reason });

// --- proposals ---

/** Appends normal entries. The batch is accepted or dropped as a whole. */
export function proposeNormal(r: Raft, datas: readonly Uint8Array[]): ProposeResult {
  let payload = 0;
  for (let i = 0; i < datas.length; i++) payload += (datas[i] as Uint8Array).length;
  const reason = cannotPropose(r) ?? reserve(r, payload);
  if (reason !== undefined) return dropped(reason);
  const first = (r.log.lastIndex + 1) as Index;
  const term = r.term;
  const log = r.log;
  for (let i = 0; i < datas.length; i++) {
    const index = (first + i) as Index;
    log.push({ term, index, type: EntryType.Normal, data: datas[i] as Uint8Array });
  }
  r.appendDue = true;
  return { kind: "appended", term, first, last: log.lastIndex };
}

/** Appends a conf change if it is valid and no other is pending. */
export function proposeConfChange(r: Raft, type: EntryType, data: Uint8Array): ProposeResult {
  const reason = cannotPropose(r) ?? confChangeObstacle(r, type, data) ?? reserve(r, data.length);
  if (reason !== undefined) return dropped(reason);
  r.appendAsLeader(type, data);
  const index = r.log.lastIndex;
  r.pendingConfIndex = index;
  return { kind: "appended", term: r.term, first: index, last: index };
}

/**
 * Appends a proposal that a follower forwarded. As in etcd, a rejected conf change becomes an empty
 * entry, and the other entries are unaffected. Returns false if all were dropped.
 */
export function proposeForwarded(r: Raft, entries: readonly Entry[]): boolean {
  let payload = 0;
  for (const e of entries) payload += e.data.length;
  if (cannotPropose(r) !== undefined || reserve(r, payload) !== undefined) return false;
  for (const { type, data } of entries) {
    if (type === EntryType.Normal) {
      r.appendAsLeader(type, data);
      continue;
    }
    const obstacle = confChangeObstacle(r, type, data);
    if (obstacle === undefined) {
      r.appendAsLeader(type, data);
      r.pendingConfIndex = r.log.lastIndex;
    } else {
      r.note("refused a forwarded conf change", { obstacle });
      r.appendAsLeader(EntryType.Normal, emptyBytes);
    }
  }
  return true;
}

function cannotPropose(r: Raft): DropReason | undefined {
  if (r.tracker.get(r.id) === undefined) return "notMember";
  return r.leadTransferee !== noMember ? "leaderTransfer" : undefined;
}

/**
 * Counts a proposal against maxUncommittedBytes. Any size is accepted if nothing is pending. An
 * empty payload is always accepted, because a new leader's first entry and the entry that leaves a
 * joint configuration must not be dropped.
 */
function reserve(r: Raft, payload: number): DropReason | undefined {
  const total = r.uncommittedBytes + payload;
  if (r.uncommittedBytes > 0 && payload > 0 && total > r.limits.maxUncommittedBytes) {
    return "uncommittedLimit";
  }
  r.uncommittedBytes = total;
  return undefined;
}

/**
 * Only one conf change may be pending (thesis 4.1). It will therefore be applied to the current
 * configuration, and can be validated now.
 */
function confChangeObstacle(r: Raft, type: EntryType, data: Uint8Array): DropReason | undefined {
  if (r.pendingConfIndex > r.log.applied) return "confChangePending";
  const cc = r.decodeConfChange(type, data);
  if (cc === undefined) return "confChangeInvalid";
  const joint = isJoint(r.tracker.config);
  if (joint && !leavesJoint(cc)) return "mustLeaveJoint";
  if (!joint && leavesJoint(cc)) return "notJoint";
  return changeConfiguration(r.tracker.config, cc).ok ? undefined : "confChangeInvalid";
}

// --- what is durable and applied here ---

/** Counts the leader's own durable entries like a follower's acknowledgement. */
export function acknowledgeSelf(r: Raft): void {
  if (r.state !== "leader") return;
  if (r.tracker.get(r.id)?.maybeUpdate(r.log.stable)) commitAndRelease(r);
}

/** The state machine has applied up to `index`. */
export function appliedTo(r: Raft, index: Index): void {
  const payload = r.log.appliedTo(index);
  r.uncommittedBytes = Math.max(0, r.uncommittedBytes - payload);
  const leaves = r.tracker.config.autoLeave && r.log.applied >= r.pendingConfIndex;
  if (leaves && r.state === "leader") {
    // May be dropped while a transfer is going on; tried again at the next applied entry.
    proposeConfChange(r, EntryType.ConfChangeV2, emptyBytes);
  }
  r.trimLog();
}

/** Applies a committed conf change. An invalid one is logged and skipped. */
export function applyConfChange(r: Raft, cc: ConfChangeV2): ConfState {
  const result = changeConfiguration(r.tracker.config, cc);
  if (result.ok) switchTo(r, result.config);
  else r.note("ignored a committed conf change", { reason: result.reason });
  return toConfState(r.tracker.config);
}

function switchTo(r: Raft, config: Configuration): void {
  r.switchConfiguration(config);
  if (r.state !== "leader") return;
  // Step down only after a full election timeout, so that the others learn that the change is
  // committed. With two voters, the remaining one could otherwise never be elected.
  if (leftOffice(r)) r.electionElapsed = 0;
  if (config.voters.size === 0) return;
  // The new quorum may be smaller: more may be committed and more reads confirmed than before.
  commitAndRelease(r);
  confirmReads(r);
  r.appendDue = true;
  if (r.leadTransferee !== noMember && !r.tracker.isVoter(r.leadTransferee)) {
    r.leadTransferee = noMember;
  }
}

/** This leader was removed or made a learner. */
export const leftOffice = (r: Raft): boolean => r.tracker.get(r.id)?.isLearner ?? true;

function commitAndRelease(r: Raft): void {
  if (!r.maybeCommit() || r.earlyReads.length === 0 || !r.committedInTerm()) return;
  const waiting = r.earlyReads;
  r.earlyReads = [];
  for (const m of waiting) startRead(r, m);
}

// --- messages from followers ---

export function handleAppendResponse(r: Raft, pr: Progress, m: Message): void {
  pr.recentActive = true;
  if (m.reject) {
    // Skip our entries whose term is higher than the follower's at the hint. They cannot match.
    const hint =
      m.logTerm > 0
        ? r.log.findConflictByTerm(m.rejectHint, m.logTerm, r.storedTerm).index
        : m.rejectHint;
    if (!pr.maybeDecrease(m.index, hint)) return;
    if (pr.state === "replicate") pr.becomeProbe();
    r.maybeSendAppend(pr, true);
    return;
  }
  // A repeated acknowledgement still ends a probe, because it shows that the logs match there.
  const probed = pr.state === "probe" && pr.match === m.index;
  if (m.index > r.log.lastIndex || !(pr.maybeUpdate(m.index) || probed)) return;
  if (pr.state === "probe") {
    // This may acknowledge an older snapshot than the one last sent. The log after the older one may
    // be deleted, so going back there would need yet another snapshot. The probe goes on instead.
    const isOutdated = r.limits.readsLog && pr.match + 1 < Math.min(pr.next, r.log.firstIndex);
    if (!isOutdated) pr.becomeReplicate();
  } else if (pr.state === "snapshot") {
    // Any snapshot will do, as long as the entries after it are available.
    const onDisk = r.limits.readsLog && pr.match >= pr.pendingSnapshot;
    if (onDisk || pr.match + 1 >= r.log.firstIndex) {
      pr.becomeProbe();
      pr.becomeReplicate();
    }
  } else {
    pr.inflights.freeUpTo(m.index);
  }
  commitAndRelease(r);
  r.appendDue = true;
  if (m.from === r.leadTransferee && pr.match === r.log.lastIndex) sendTimeoutNow(r, m.from);
}

export function handleHeartbeatResponse(r: Raft, pr: Progress, m: Message): void {
  pr.recentActive = true;
  pr.flowPaused = false;
  if (pr.match < r.log.lastIndex || pr.state === "probe") r.maybeSendAppend(pr, true);
  if (m.context.length === 0) return;
  r.reads.acknowledge(m.from, m.context);
  confirmReads(r);
}

/** Handles the end of a snapshot transfer. Sending stays paused until the follower responds. */
export function snapshotReported(r: Raft, id: MemberId, ok: boolean): void {
  const pr = r.tracker.get(id);
  if (r.state !== "leader" || pr?.state !== "snapshot") return;
  if (!ok) pr.pendingSnapshot = 0 as Index;
  pr.becomeProbe();
  pr.flowPaused = true;
}

/** A message to the member was probably lost, so go back to probing. */
export function unreachable(r: Raft, id: MemberId): void {
  const pr = r.tracker.get(id);
  if (r.state === "leader" && pr?.state === "replicate") pr.becomeProbe();
}

// --- quorum ---

/** Runs once per election timeout. A leader without a quorum steps down (thesis 6.2). */
export function checkQuorum(r: Raft): void {
  if (!r.tracker.quorumActive()) {
    r.note("stepped down: no response from a quorum", {});
    r.becomeFollower(r.term, noMember);
    return;
  }
  for (const pr of r.tracker.members) if (pr.id !== r.id) pr.recentActive = false;
}

// --- leader transfer ---

/** Hands leadership to `to` when its log is complete; aborted after an election timeout. */
export function transferTo(r: Raft, to: MemberId): void {
  const pr = r.tracker.get(to);
  if (pr === undefined || pr.isLearner || to === r.leadTransferee) return;
  r.leadTransferee = noMember;
  if (to === r.id) return;
  r.note("transferring leadership", { to: hexId(to) });
  r.electionElapsed = 0;
  r.leadTransferee = to;
  if (pr.match === r.log.lastIndex) sendTimeoutNow(r, to);
  else r.maybeSendAppend(pr, true);
}

function sendTimeoutNow(r: Raft, to: MemberId): void {
  r.send(r.message(MessageType.MsgTimeoutNow, to));
}

// --- reads ---

/** Handles a local or forwarded ReadIndex request. Returns false if too many are pending. */
export function requestRead(r: Raft, m: Message): boolean {
  if (r.earlyReads.length + r.reads.waiting >= r.limits.maxPendingReads) return false;
  // Before the first commit of the term our commit index may be behind what was acknowledged by
  // earlier leaders (thesis 6.4); this holds for a cluster of one as well.
  if (r.committedInTerm()) startRead(r, m);
  else r.earlyReads.push(m);
  return true;
}

/** A leader that is a quorum by itself answers at once. Others need a round of heartbeats. */
function startRead(r: Raft, m: Message): void {
  r.reads.add(r.log.committed, m);
  const context = r.reads.heartbeatContext();
  if (context !== undefined) r.reads.acknowledge(r.id, context);
  confirmReads(r);
  if (r.reads.waiting > 0) r.heartbeatDue = true;
}

function confirmReads(r: Raft): void {
  for (const read of r.reads.advance(r.tracker)) answerRead(r, read.request, read.index);
}

function answerRead(r: Raft, request: Message, index: Index): void {
  if (request.from === r.id) {
    r.readStates.push({ index, context: (request.entries[0] as Entry).data });
    return;
  }
  const m = r.message(MessageType.MsgReadIndexResp, request.from);
  m.index = index;
  m.entries = request.entries;
  r.send(m);
}
