/** Derives the members of etcd's folder from its log (DESIGN.md#members). */
import {
  Cluster,
  type ClusterState,
  decodeContext,
  type Member,
} from "../../core/membership/index.ts";
import { ConfChangeType, type ConfState, type Entry, EntryType } from "../../core/raft/index.ts";
import { hexId, type Index, type MemberId } from "../../core/types.ts";
import { raftpb } from "../../proto/index.ts";
import { applyToMembers } from "../boot/data-dir.ts";

export interface MemberRecords {
  /** Raft's configuration at the log's marker. */
  readonly confState: Pick<ConfState, "voters" | "learners">;
  /** The members in the marker's `.snap` file, if it has a v2 store. */
  readonly store: Pick<ClusterState, "members" | "removed"> | undefined;
  /** All entries after the marker. */
  readonly entries: readonly Entry[];
  readonly applied: Index;
  /** The database's rows. They may be of an earlier cluster, or lack promotions and removals. */
  readonly database: Cluster;
}

interface LoggedMembers {
  /** The members at `applied`. */
  readonly cluster: Cluster;
  /** Why `cluster` may have other voters than etcd. */
  readonly contradiction: string | undefined;
}

export function membersOfLog(records: MemberRecords): LoggedMembers {
  const { entries, applied, database, store } = records;
  const cluster = membersAtMarker(records);
  for (const entry of entries) {
    if (entry.index > applied) break;
    if (!exceededLearners(entry, cluster, database)) applyToMembers(cluster, entry);
  }
  const removed = [...cluster.removedIds(), ...(store ? [] : database.removedIds())];
  const state = { ...cluster.state(), removed: removed.filter((id) => !cluster.member(id)) };
  return { cluster: new Cluster(state), contradiction: contradictionOf(cluster, records) };
}

function membersAtMarker({ confState, store, database }: MemberRecords): Cluster {
  const { voters, learners } = confState;
  const ids = [...voters, ...learners];
  const members = ids.map((id): Member => {
    const known = store?.members.find((member) => member.id === id) ?? database.member(id);
    const isLearner = learners.includes(id);
    return { id, name: "", peerURLs: [], clientURLs: [], ...known, isLearner };
  });
  const removed = store?.removed.filter((id) => !ids.includes(id)) ?? [];
  return new Cluster(
    { clusterId: database.clusterId, members, removed, clusterVersion: undefined },
    { maxLearners: Number.POSITIVE_INFINITY },
  );
}

const changeOf = ({ type, data }: Entry): raftpb.ConfChange | undefined =>
  type === EntryType.ConfChange ? raftpb.decodeConfChange(data) : undefined;

const isAddition = ({ type, context }: raftpb.ConfChange): boolean =>
  type === ConfChangeType.AddLearnerNode ||
  (type === ConfChangeType.AddNode && !decodeContext(context)?.isPromote);

const wasAdded = (cluster: Cluster, id: MemberId): boolean =>
  cluster.member(id) !== undefined || cluster.isRemoved(id);

/** The log has rejected changes too. etcd's --max-learners is stored nowhere, so the database must tell. */
function exceededLearners(entry: Entry, cluster: Cluster, database: Cluster): boolean {
  const change = changeOf(entry);
  if (change?.type !== ConfChangeType.AddLearnerNode) return false;
  return !wasAdded(database, change.nodeId) && cluster.members().some((it) => it.isLearner);
}

/** Looks for signs that etcd has decided a change differently than the replay. */
function contradictionOf(
  cluster: Cluster,
  { entries, applied, database }: MemberRecords,
): string | undefined {
  const changedLater = new Set<MemberId>();
  for (const entry of entries) {
    const change = changeOf(entry);
    if (change === undefined) continue;
    const id = change.nodeId;
    if (entry.index > applied) changedLater.add(id);
    else if (isAddition(change) && wasAdded(cluster, id) !== wasAdded(database, id)) {
      return `the log and the database disagree on whether member ${hexId(id)} was added`;
    }
  }
  for (const { id, peerURLs, isLearner } of cluster.members()) {
    if (peerURLs.length === 0) {
      return `the log has member ${hexId(id)}, but no file has its URL`;
    }
    if (isLearner && database.member(id)?.isLearner === false && !changedLater.has(id)) {
      return `member ${hexId(id)} is a learner in the log, but a voter in the database`;
    }
  }
  return undefined;
}
