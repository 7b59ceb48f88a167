/**
 * Creates a member's first data: the initial log of a new cluster, or an empty log for joining one.
 * Source: etcd server/etcdserver/bootstrap.go.
 */
import { join } from "node:path";
import {
  assignIds,
  bootstrapCluster,
  type Cluster,
  Cluster as ClusterRecord,
  type ClusterState,
  decodeMembers,
  encodeMemberContext,
  formatInitialCluster,
  hasDuplicateUrl,
  type Member as MemberRecord,
} from "../../core/membership/index.ts";
import { ConfChangeType, type Entry, EntryType } from "../../core/raft/index.ts";
import { type ClusterId, hexId, index, type MemberId, noMember, term } from "../../core/types.ts";
import { type Disk, pause } from "../../ports/index.ts";
import { raftpb } from "../../proto/index.ts";
import { Wal, type WalOptions } from "../../storage/wal/index.ts";
import { refuseIncompatible } from "../cluster/versions.ts";
import { BootError, DiscoveryError } from "../errors.ts";
import {
  type MemberOptions,
  type MemberPorts,
  requestTimeoutMs,
  runningAnswerMs,
} from "../options.ts";
import { memberDir, tokenPath, walDirOf } from "../paths.ts";
import { type FirstUsers, firstUserRequests } from "./first-users.ts";

interface Ids {
  readonly nodeId: MemberId;
  readonly clusterId: ClusterId;
}

/**
 * Fills an empty data directory atomically, so that the member can boot into a new cluster.
 * Existing data of the same member is left unchanged. Any other data throws BootError. With
 * `firstUsers`, the cluster begins with authentication on.
 */
export async function initDataDir(
  o: Pick<
    MemberOptions,
    "name" | "dataDir" | "initialCluster" | "initialClusterToken" | "maxLearners"
  >,
  p: Pick<MemberPorts, "disk" | "faults" | "logger" | "clock" | "sha1">,
  firstUsers?: FirstUsers,
): Promise<{ readonly memberId: MemberId; readonly clusterId: ClusterId }> {
  const { cluster, ids } = describeCluster(o, p);
  const made = { memberId: ids.nodeId, clusterId: ids.clusterId };
  // Each member would salt the password differently, and their logs have to be equal.
  if (firstUsers !== undefined && cluster.members().length > 1) {
    throw new BootError(
      "config",
      "only a cluster of one member can begin with authentication; add the others once it runs",
    );
  }
  const requests = firstUsers === undefined ? [] : firstUserRequests(firstUsers);
  if (await p.disk.exists(memberDir(o.dataDir))) {
    // The Job that fills a seed's volume may run again if its success was not recorded.
    if (await holdsMember(o.dataDir, ids, requests.at(-1), p)) return made;
    throw new BootError(
      "exists",
      `data dir ${o.dataDir} already contains a member; move it aside, or give another --data-dir`,
    );
  }
  await writeNewLog(p, o, ids, bootstrapEntries(cluster, requests));
  return made;
}

/** Whether the log in `dataDir` has these member and cluster IDs, and `request` if one is given. */
async function holdsMember(
  dataDir: string,
  ids: Ids,
  request: Uint8Array | undefined,
  p: LogPorts,
): Promise<boolean> {
  const walDir = walDirOf({ dataDir, walDir: undefined });
  if (!(await Wal.exists(p.disk, walDir))) return false;
  const { wal, contents } = await Wal.open(walOptions(p), walDir, (valid) => valid.at(-1)!);
  await wal.close();
  const { nodeId, clusterId } = contents.metadata;
  const hasRequest =
    request === undefined || contents.entries.some((it) => Buffer.compare(it.data, request) === 0);
  return nodeId === ids.nodeId && clusterId === ids.clusterId && hasRequest;
}

/** With DNS discovery, replaces the initial cluster with the one in the SRV records. */
export async function withNamedCluster(o: MemberOptions, p: MemberPorts): Promise<MemberOptions> {
  if (p.discovery?.kind !== "srv") return o;
  const initialCluster = await p.discovery.find().catch((error: Error) => {
    throw new BootError("config", `error setting up initial cluster: ${error.message}`, error);
  });
  return { ...o, initialCluster };
}

/** Forms the cluster that --initial-cluster or a registry describes, unless it already exists. */
export async function formCluster(given: MemberOptions, p: MemberPorts): Promise<void> {
  const o = await withRegisteredCluster(given, p);
  const { cluster, ids } = describeCluster(o, p);
  await refuseBootstrapped(o, p, cluster);
  if (o.walDir === undefined) await initDataDir(o, p);
  else await createLog(p, o.walDir, ids, bootstrapEntries(cluster));
}

/** With a registry, replaces the initial cluster with its members. Throws DiscoveryError. */
async function withRegisteredCluster(o: MemberOptions, p: MemberPorts): Promise<MemberOptions> {
  if (p.discovery?.kind !== "registry") return o;
  const self = describeCluster(o, p).ids.nodeId;
  p.logger.info("Bootstrapping cluster using v3 discovery.");
  const own = formatInitialCluster(o.initialCluster);
  const initialCluster = await p.discovery.join(self, own).catch((error: Error) => {
    throw new DiscoveryError(error);
  });
  const found = formatInitialCluster(initialCluster);
  if (hasDuplicateUrl(initialCluster)) {
    throw new BootError("config", `discovery cluster ${found} has duplicate url`);
  }
  const named = { ...o, initialCluster };
  // etcd lacks this check, and waits forever for a member that does not exist.
  if (initialCluster.has(o.name) && describeCluster(named, p).ids.nodeId === self) return named;
  const why = `member ${hexId(self)} (${own}) is not in the discovered cluster ${found}`;
  const advice = "give each member its own --name and start again with a new --discovery-token";
  throw new BootError("config", `${why}; ${advice}`);
}

/** Builds the initial cluster from the options, and finds this member's IDs. */
function describeCluster(
  o: Pick<MemberOptions, "name" | "initialCluster" | "initialClusterToken" | "maxLearners">,
  p: Pick<MemberPorts, "sha1">,
): { readonly cluster: Cluster; readonly ids: Ids } {
  const cluster = bootstrapCluster(p.sha1, o.initialClusterToken, o.initialCluster, o);
  if (!cluster.ok) throw new BootError("config", cluster.error);
  const self = cluster.value.memberByName(o.name);
  if (self === undefined) {
    throw new BootError(
      "config",
      `couldn't find local name "${o.name}" in the initial cluster configuration`,
    );
  }
  return { cluster: cluster.value, ids: { nodeId: self.id, clusterId: cluster.value.clusterId } };
}

/** With --quoin-quick-learners a member may start this long before it is added. */
const addWaitMs = 60_000;
/** As in etcd. A join fails without an answer, so it waits longer than a first start does. */
const joinAnswerMs = 10_000;

/** The cluster answers, and has no member with this one's peer URL. */
class NotAddedError extends BootError {}

/**
 * Retries while peers are unreachable or do not list this member. Gives up after `joinWaitMs`, or
 * when the process is stopping.
 */
export async function joinWithRetries(o: MemberOptions, p: MemberPorts): Promise<Cluster> {
  const startMs = p.clock.nowMs();
  for (;;) {
    try {
      return await joinCluster(o, p);
    } catch (error) {
      const isRetryable = error instanceof BootError && error.code === "join";
      const isEarly = o.quickLearners === true && error instanceof NotAddedError;
      const deadlineMs = startMs + Math.max(o.joinWaitMs ?? 0, isEarly ? addWaitMs : 0);
      const isOver = (): boolean => p.stopping?.aborted === true || p.clock.nowMs() >= deadlineMs;
      if (!isRetryable || isOver()) throw error;
      p.logger.info("waiting until the cluster knows this member", { reason: error.message });
      await pause(p.clock, isEarly ? 250 : 1000, p.stopping);
      if (p.stopping?.aborted === true) throw error;
    }
  }
}

/** Learns the ids from the running cluster; the log comes from its leader. */
async function joinCluster(o: MemberOptions, p: MemberPorts): Promise<Cluster> {
  const { cluster: local } = describeCluster(o, p);
  const others = [...o.initialCluster]
    .filter(([name]) => name !== o.name)
    .flatMap(([, urls]) => urls.map((u) => u.text));
  const { assigned, members } = await findOwnCluster(o, p, local, others);
  const cluster = new ClusterRecord(assigned, { ...o, expected: true });
  const self = cluster.memberByName(o.name);
  if (self === undefined) throw new BootError("config", `unknown member name "${o.name}"`);
  refuseEmptied(o, self.id, members);
  const ids = { nodeId: self.id, clusterId: cluster.clusterId };
  if (o.walDir === undefined) await writeNewLog(p, o, ids, []);
  else await createLog(p, o.walDir, ids, []);
  return cluster;
}

interface FoundCluster {
  /** The members of --initial-cluster, with the IDs that the running cluster gave them. */
  readonly assigned: ClusterState;
  readonly members: readonly MemberRecord[];
}

/**
 * Finds the running cluster that has the members of --initial-cluster. Another cluster may answer
 * at one URL, so a mismatch is reported only if no URL matches.
 */
async function findOwnCluster(
  o: MemberOptions,
  p: MemberPorts,
  local: Cluster,
  urls: readonly string[],
): Promise<FoundCluster> {
  let problem: BootError | undefined;
  for await (const { url, clusterId, body } of p.fetchMembers(urls, joinAnswerMs)) {
    const members = decodeMembers(body);
    if (members === undefined) {
      problem ??= new BootError("join", "cannot parse the member list from a peer");
      continue;
    }
    const assigned = assignIds(local, { clusterId, members });
    if (assigned.ok && (o.clusterId ?? clusterId) === clusterId) {
      await refuseIncompatible(p.askPeer, url, requestTimeoutMs(o));
      return { assigned: assigned.value, members };
    }
    const why = assigned.ok ? `${url} belongs to cluster ${hexId(clusterId)}` : assigned.error;
    const own = local.memberByName(o.name)?.peerURLs ?? [];
    const isListed = members.some((m) => m.peerURLs.some((listed) => own.includes(listed)));
    const message = `error validating peerURLs: ${why}`;
    problem ??= isListed ? new BootError("join", message) : new NotAddedError("join", message);
  }
  const from = `cannot fetch cluster info from peer urls ${urls.join(",")}`;
  const silence =
    urls.length === 0
      ? "there is no other member"
      : "could not retrieve cluster information from the given URLs";
  throw problem ?? new BootError("join", `${from}: ${silence}`);
}

/**
 * Throws if the cluster lists client URLs for this member. The member then had a log before, and
 * starting empty would forget its votes and acknowledgements.
 */
function refuseEmptied(o: MemberOptions, id: MemberId, members: readonly MemberRecord[]): void {
  const known = members.find((m) => m.id === id);
  if (known === undefined || known.clientURLs.length === 0) return;
  throw new BootError(
    "emptied",
    `member ${hexId(id)} has already been bootstrapped, but ${o.dataDir} is empty; ` +
      "restore its data, or remove the member and add it as a new one",
  );
}

async function refuseBootstrapped(
  o: MemberOptions,
  p: MemberPorts,
  cluster: Cluster,
): Promise<void> {
  const self = cluster.memberByName(o.name);
  const others = cluster.members().filter((m) => m.id !== self?.id);
  if (self === undefined) return;
  const urls = others.flatMap((m) => m.peerURLs);
  for await (const running of p.fetchMembers(urls, runningAnswerMs)) {
    // Another cluster may answer at one of the URLs.
    if (running.clusterId !== cluster.clusterId) continue;
    refuseEmptied(o, self.id, decodeMembers(running.body) ?? []);
    return;
  }
}

type LogPorts = Pick<
  MemberPorts,
  "disk" | "faults" | "logger" | "clock" | "walObserver" | "walSegmentBytes"
>;

/** Builds the log in a temporary directory and renames that to `member/`. */
async function writeNewLog(
  p: LogPorts,
  { dataDir, initialClusterToken }: Pick<MemberOptions, "dataDir" | "initialClusterToken">,
  ids: Ids,
  entries: readonly Entry[],
): Promise<void> {
  const made = join(dataDir, "member.new");
  await p.disk.removeAll(made);
  await p.disk.mkdir(join(made, "snap"));
  await createLog(p, join(made, "wal"), ids, entries);
  await writeToken(p.disk, made, initialClusterToken);
  await p.disk.syncDir(made);
  await p.disk.rename(made, memberDir(dataDir));
  await p.disk.syncDir(dataDir);
}

/** Records the cluster's token for `quoin util inspect`. The caller syncs the directory. */
export async function writeToken(disk: Disk, member: string, token: string): Promise<void> {
  const file = await disk.open(tokenPath(member), { create: true });
  await file.write([Buffer.from(`${token}\n`)], 0);
  await file.sync();
  await file.close();
}

async function createLog(
  p: LogPorts,
  walDir: string,
  ids: Ids,
  entries: readonly Entry[],
): Promise<void> {
  const last = entries.at(-1);
  const hardState = last && { term: last.term, vote: noMember, commit: last.index };
  const first = hardState && { hardState, entries };
  await (await Wal.create(walOptions(p), walDir, ids, first)).close();
}

/** The first entries of a new cluster's log: one conf change per member, as in etcd, and `requests`. */
function bootstrapEntries(cluster: Cluster, requests: readonly Uint8Array[] = []): Entry[] {
  const changes = cluster.members().map((m) => ({
    type: EntryType.ConfChange,
    data: raftpb.encodeConfChange({
      id: 0n,
      type: ConfChangeType.AddNode,
      nodeId: m.id,
      context: encodeMemberContext(m),
    }),
  }));
  const all = [...changes, ...requests.map((data) => ({ type: EntryType.Normal, data }))];
  return all.map((entry, i) => ({ term: term(1), index: index(i + 1), ...entry }));
}

export const walOptions = (p: LogPorts): WalOptions => ({
  disk: p.disk,
  faults: p.faults,
  logger: p.logger,
  nowMs: () => p.clock.nowMs(),
  ...(p.walObserver === undefined ? {} : { observer: p.walObserver }),
  ...(p.walSegmentBytes === undefined ? {} : { segmentBytes: p.walSegmentBytes }),
});
