// Elections: starts campaigns, answers vote requests and counts votes.

import { emptyBytes, equalBytes, fromLatin1 } from "../../lib/bytes/bytes.ts";
import { hexId, type MemberId, noMember, type Term } from "../types.ts";
import { unknownTerm } from "./log.ts";
import type { Raft } from "./raft.ts";
import { type LogPosition, type Message, MessageType } from "./types.ts";

/** "transfer" is an election that the leader requested. Voters ignore the leader's lease for it. */
type Campaign = "preVote" | "election" | "transfer";

/** Context of vote requests after a leader transfer (etcd's wire value). */
const transferContext = fromLatin1("CampaignTransfer");

/** Starts a campaign if this member is eligible. */
export function hup(r: Raft, kind: Campaign): void {
  if (r.state === "leader") return;
  if (!r.promotable) {
    r.note("cannot campaign: not promotable", {});
    return;
  }
  // An unapplied conf change may have changed the quorum.
  if (r.log.hasUnappliedConfChange()) {
    r.note("cannot campaign: a conf change is not applied", { commit: r.log.committed });
    return;
  }
  campaign(r, kind);
}

function campaign(r: Raft, kind: Campaign): void {
  let type: MessageType;
  let term: Term;
  if (kind === "preVote") {
    r.becomePreCandidate();
    type = MessageType.MsgPreVote;
    // A pre-vote carries the term that the real election would have.
    term = (r.term + 1) as Term;
  } else {
    r.becomeCandidate();
    type = MessageType.MsgVote;
    term = r.term;
  }
  for (const id of r.tracker.voterIds()) {
    const m = r.message(id === r.id ? responseOf(type) : type, id);
    m.term = term;
    if (id !== r.id) {
      m.index = r.log.lastIndex;
      m.logTerm = r.log.lastTerm;
      m.context = kind === "transfer" ? transferContext : emptyBytes;
      m.committed = newestCommitted(r);
    }
    r.send(m);
  }
}

/**
 * Whether to ignore a vote request because the leader is alive. The candidate is then partitioned
 * or removed (thesis 4.2.3).
 */
export function ignoredForLease(r: Raft, m: Message): boolean {
  if (m.type !== MessageType.MsgVote && m.type !== MessageType.MsgPreVote) return false;
  if (equalBytes(m.context, transferContext)) return false;
  return (
    r.limits.checkQuorum && r.leader !== noMember && r.electionElapsed < r.limits.electionTicks
  );
}

/** Answers a vote or pre-vote request of our term or, for a pre-vote, of a later one. */
export function handleVoteRequest(r: Raft, m: Message): void {
  const canVote =
    r.vote === m.from ||
    (r.vote === noMember && r.leader === noMember) ||
    (m.type === MessageType.MsgPreVote && m.term > r.term);
  // A learner votes as well: it may have been promoted without knowing yet, and the candidate's
  // quorum may need it.
  const granted = canVote && r.log.isUpToDate(m.index, m.logTerm);
  const response = r.message(responseOf(m.type), m.from);
  // A granted pre-vote carries the future term, or the candidate would drop it as stale.
  response.term = granted ? m.term : r.term;
  response.reject = !granted;
  if (!granted) {
    learnCommitted(r, m);
    response.committed = newestCommitted(r);
  }
  r.send(response);
  r.note(granted ? "granted a vote" : "refused a vote", {
    pre: m.type === MessageType.MsgPreVote,
    candidate: hexId(m.from),
    candidateTerm: m.term,
    candidateLog: [m.logTerm, m.index],
    log: [r.log.lastTerm, r.log.lastIndex],
  });
  if (granted && m.type === MessageType.MsgVote) {
    r.electionElapsed = 0;
    r.vote = m.from;
  }
}

/** Rejects a pre-vote from an earlier term. The response gives the sender the current term. */
export function refusePreVote(r: Raft, to: MemberId): void {
  const response = r.message(MessageType.MsgPreVoteResp, to);
  response.reject = true;
  r.send(response);
}

/** Counts an answer to the campaign under way. */
export function handleVoteResponse(r: Raft, m: Message): void {
  const wanted = r.state === "preCandidate" ? MessageType.MsgPreVoteResp : MessageType.MsgVoteResp;
  // As candidate, late answers to our own pre-vote may still come in.
  if (m.type !== wanted) return;
  if (m.reject && learnCommitted(r, m) && r.state === "follower") return;
  r.tracker.recordVote(m.from, !m.reject);
  switch (r.tracker.tallyVotes()) {
    case "won":
      if (r.state === "preCandidate") campaign(r, "election");
      else r.becomeLeader();
      break;
    case "lost":
      r.becomeFollower(r.term, noMember);
      break;
    case "pending":
      break;
  }
}

/**
 * Vote messages carry the commit position, which prevents a deadlock after a conf change
 * (src/core/raft/DESIGN.md#commit-index-in-votes).
 */
const newestCommitted = (r: Raft): LogPosition | undefined => {
  const term = r.log.termAt(r.log.committed);
  return term === unknownTerm ? undefined : { index: r.log.committed, term };
};

/**
 * Raises the commit index from a vote message, and returns whether it rose. A leader ignores this,
 * because it computes its own.
 */
function learnCommitted(r: Raft, m: Message): boolean {
  const known = m.committed;
  if (r.state === "leader" || known === undefined || known.index <= r.log.committed) return false;
  if (!r.log.matches(known.index, known.term)) return false;
  r.log.commitTo(known.index);
  r.note("learned the commit index from a vote message", {
    from: hexId(m.from),
    commit: known.index,
  });
  // The current campaign may be counting votes under an outdated configuration.
  if (r.state !== "follower" && r.log.hasUnappliedConfChange()) r.becomeFollower(r.term, noMember);
  return true;
}

const responseOf = (type: MessageType): MessageType =>
  type === MessageType.MsgVote ? MessageType.MsgVoteResp : MessageType.MsgPreVoteResp;
