/** What happens in a member's other parts when Raft, the applier or a snapshot reports an event. */

import type { SoftState } from "../core/raft/index.ts";
import { hexId, noMember, type Term } from "../core/types.ts";
import { logAlarm } from "./apply/alarms.ts";
import { leaderLine } from "./log-lines.ts";
import type { MemberParts } from "./parts.ts";

/** A former leader passes on the proposals that still reach it. They get this long to be applied. */
const passOnMs = 1_000;

export function connectParts(parts: MemberParts): void {
  connectLoop(parts);
  connectApplier(parts);
  connectSnapshots(parts);
  keepEngineBehindLog(parts);
  parts.health.onChange(() => {
    if (!parts.health.isRejecting) return;
    parts.v2.steppedAside();
    parts.reads.steppedAside();
  });
  parts.state.onClosedChange(() => {
    parts.leases.closedChanged();
    parts.v2.closedChanged();
  });
}

/** Entries may be applied before the log has them durably. A crash must not leave the engine ahead. */
function keepEngineBehindLog({ state, loop }: MemberParts): void {
  state.backend.writeAfter((index) => loop.logged(index));
}

function connectLoop(parts: MemberParts): void {
  const { transport, rounds, leases, snapshots, checkpoints } = parts;
  parts.loop.connect({
    transport,
    reads: rounds,
    onTick: (lateMs) => {
      leases.ticked();
      snapshots.tick();
      checkpoints.check();
      parts.archive.tick();
      parts.admission.release();
      parts.health.tick(lateMs);
    },
    onCommit: (index) => parts.archive.committed(index),
    onSoftState: (s) => roleChanged(parts, s),
    overdueCut: () => snapshots.overdueCut(),
    installSnapshot: (rd) => snapshots.install(rd),
  });
}

function connectApplier(parts: MemberParts): void {
  const { proposals, membership, v2, rounds, loop, snapshots, upkeep } = parts;
  parts.applier.connect({
    isOverQuota: (request) => proposals.isOverQuota(request),
    onOverQuota: () => {
      parts.ports.logger.warn("message exceeded backend quota; raising alarm");
      proposals.raiseNoSpace();
    },
    onAlarm: (request) => logAlarm(parts.ports.logger, request),
    onConfChange: (change, raft) => membership.apply(change, raft),
    onEmptyEntry: (term) => termConfirmed(parts, term),
    onTxnSucceeded: (txn) => v2.txnApplied(txn),
    onApplied: (index) => {
      parts.archive.applied(index);
      rounds.applied(index);
      parts.admission.release();
      loop.confChangesApplied();
      // Raft may have new work after a conf change, or more committed entries to hand out.
      loop.schedule();
      snapshots.maybeCut();
      upkeep.catchUp();
    },
    onCompacted: (at, previous) => upkeep.compacted(at, previous),
    onResumed: () => loop.schedule(),
  });
}

function connectSnapshots(parts: MemberParts): void {
  parts.snapshots.connect({
    storageVersion: () => parts.versions.storage,
    onV2Data: () => parts.v2Data.found(),
    onInstalled: (before) => {
      keepEngineBehindLog(parts);
      parts.membership.reconnect(before);
      parts.upkeep.replaced();
      parts.v2.snapshotInstalled();
      if (parts.state.cluster.isRemoved(parts.id)) parts.removal.report();
    },
  });
}

function roleChanged(parts: MemberParts, s: SoftState): void {
  const { leadership, leases } = parts;
  const { logger } = parts.ports;
  logger.info("raft state changed", { leader: hexId(s.leader), state: s.state });
  const line = leaderLine(parts.id, leadership.leader, s.leader, noMember, parts.node.term);
  if (line !== undefined) logger.info(line);
  if (s.state !== "leader") leases.demote();
  if (s.leader !== leadership.leader && s.leader !== noMember) {
    parts.rounds.leaderChanged();
    parts.pending.leaderChanged(parts.loop.unseenProposals());
  }
  leadership.changed(s.leader);
  leases.leaderChanged();
  parts.v2.leaderChanged();
  // In a new cluster, the member waits for `termConfirmed`, so that the version is set first.
  if (parts.state.cluster.clusterVersion !== undefined) parts.publisher.publish();
}

/** An empty entry of term `at` was applied, and therefore all entries of earlier terms. */
function termConfirmed(parts: MemberParts, at: Term): void {
  parts.v2.termApplied(at);
  if (at === parts.node.term) parts.pending.termApplied(parts.ports.clock.nowMs() + passOnMs);
  if (parts.node.isLeader && at === parts.node.term) {
    parts.leases.promote();
    parts.publisher.decideVersion();
  }
  parts.publisher.publish();
}
