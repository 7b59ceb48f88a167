// The follower's side of replication: appends, heartbeats and snapshots.

import { hexId, type Index, type MemberId, noMember } from "../types.ts";
import { configurationFault, fromConfState } from "./conf-change.ts";
import type { Raft } from "./raft.ts";
import { type ConfState, type Entry, type Message, MessageType, type Snapshot } from "./types.ts";

/** Becomes a follower of `from`, after a leader's message in the current term. */
export function followLeader(r: Raft, from: MemberId): void {
  if (r.state !== "follower") r.becomeFollower(r.term, from);
  r.electionElapsed = 0;
  r.leader = from;
}

/** Handles MsgApp (paper 5.3). A rejection includes a hint at where the logs may match. */
export function handleAppend(r: Raft, m: Message): void {
  if (!wellFormed(m)) {
    r.note("ignored a malformed MsgApp", { from: hexId(m.from) });
    return;
  }
  const log = r.log;
  const response = r.message(MessageType.MsgAppResp, m.from);
  if (m.index < log.committed) {
    // Committed entries are the same everywhere, so the leader can continue after them.
    response.index = log.committed;
    r.send(response);
    return;
  }
  const last = log.maybeAppend(m.index, m.logTerm, m.entries);
  if (last !== undefined) {
    const commit = Math.min(m.commit, last) as Index;
    const isNotice = m.entries.length === 0 && commit > log.committed;
    log.commitTo(commit);
    // See src/core/raft/DESIGN.md#commit-notices.
    if (isNotice) return;
    response.index = last;
    r.send(response);
    return;
  }
  const end = Math.min(m.index, log.lastIndex) as Index;
  const hint = log.findConflictByTerm(end, m.logTerm);
  response.index = m.index;
  response.reject = true;
  response.rejectHint = hint.index;
  response.logTerm = hint.term;
  r.send(response);
}

/** Indexes must be consecutive. Terms must not decrease or exceed the sender's. */
function wellFormed(m: Message): boolean {
  let index = m.index as number;
  let term = m.logTerm;
  for (const e of m.entries as readonly Entry[]) {
    if (e.index !== ++index || e.term < term || e.term > m.term) return false;
    term = e.term;
  }
  return true;
}

export function handleHeartbeat(r: Raft, m: Message): void {
  r.log.commitTo(m.commit);
  const response = r.message(MessageType.MsgHeartbeatResp, m.from);
  response.context = m.context;
  r.send(response);
}

/** Handles MsgSnap. The response has this member's position, even if it ignored the snapshot. */
export function handleSnapshot(r: Raft, m: Message): void {
  const restored = m.snapshot !== undefined && restore(r, m.snapshot);
  const response = r.message(MessageType.MsgAppResp, m.from);
  response.index = restored ? r.log.lastIndex : r.log.committed;
  r.send(response);
}

/** Replaces log and configuration with the snapshot's. False if it is unneeded or invalid. */
function restore(r: Raft, snapshot: Snapshot): boolean {
  const { index, term, confState } = snapshot.metadata;
  const log = r.log;
  if (index <= log.committed) {
    r.note("ignored a snapshot that is not newer than the commit index", { index });
    return false;
  }
  if (!isPart(confState, r.id)) {
    r.note("ignored a snapshot whose configuration does not include this member", { index });
    return false;
  }
  const configuration = fromConfState(confState);
  const fault = configurationFault(configuration);
  if (fault !== undefined) {
    r.note("ignored a snapshot with a malformed configuration", { index, fault });
    return false;
  }
  if (log.matches(index, term)) {
    log.commitTo(index);
    r.note("ignored a snapshot whose entries are in the log, and committed them", { index });
    return false;
  }
  log.restore(snapshot);
  r.tracker.replaceWith(configuration, log.lastIndex);
  r.note("restored a snapshot", { index, snapshotTerm: term });
  return true;
}

const isPart = (cs: ConfState, id: MemberId): boolean =>
  cs.voters.includes(id) || cs.learners.includes(id) || cs.votersOutgoing.includes(id);

/** Passes a request on to the leader; false when there is none. */
export function forward(r: Raft, m: Message): boolean {
  if (r.leader === noMember) return false;
  r.send({ ...m, to: r.leader });
  return true;
}
