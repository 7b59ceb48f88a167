/**
 * Builds the parts of a member in three stages: state, log, services. Each part is built from
 * finished parts. wiring.ts then connects the calls that go the other way.
 */
import type { RawNode } from "../core/raft/index.ts";
import { type ClusterId, type Index, type MemberId, noMember } from "../core/types.ts";
import { Applier } from "./apply/applier.ts";
import { CompactionHashes } from "./apply/compaction-hashes.ts";
import { idOf } from "./apply/identity.ts";
import type { StateMachine } from "./apply/state-machine.ts";
import { Upkeep } from "./apply/upkeep.ts";
import { Archive } from "./archive/archive.ts";
import { Holds } from "./archive/holds.ts";
import { Authority } from "./auth/index.ts";
import type { Booted } from "./boot/boot.ts";
import { Corruption } from "./cluster/corruption.ts";
import { Handovers } from "./cluster/handovers.ts";
import { MembershipChanges } from "./cluster/membership-changes.ts";
import { MemoryAlarm } from "./cluster/memory-alarm.ts";
import { askOwnCluster } from "./cluster/own-cluster.ts";
import { Publisher } from "./cluster/publish.ts";
import { Removal } from "./cluster/removal.ts";
import { V2DataGuard } from "./cluster/v2-data.ts";
import { Versions } from "./cluster/versions.ts";
import { Admission } from "./fair-share/admission.ts";
import { Caps } from "./fair-share/caps.ts";
import { Clients } from "./fair-share/clients.ts";
import { Gate } from "./fair-share/gate.ts";
import { TurnShare } from "./fair-share/turn-share.ts";
import { Proposals } from "./kv/proposals.ts";
import { Reads } from "./kv/reads.ts";
import { Leases } from "./leases/leases.ts";
import { kindOf, Measures } from "./measures.ts";
import {
  logBudgets,
  type MemberOptions,
  type MemberPorts,
  minLeaseTtlSeconds,
  requestTimeoutMs,
} from "./options.ts";
import { walDirOf } from "./paths.ts";
import { Leadership } from "./raft/leadership.ts";
import { RaftLoop } from "./raft/raft-loop.ts";
import { createRaftNode, slowDiskLimits } from "./raft/raft-node.ts";
import { ReadIndexRounds } from "./raft/read-index.ts";
import { PendingRequests } from "./requests.ts";
import { Health } from "./sick-members/health.ts";
import { IndexCheckpoints } from "./snapshots/index-checkpoints.ts";
import { KeptLog } from "./snapshots/kept-log.ts";
import { Snapshots } from "./snapshots/snapshots.ts";
import { SpaceAccount } from "./space/account.ts";
import { SpaceThrottle } from "./space/throttle.ts";
import { Quotas } from "./tenants/quotas.ts";
import type { AskPeer, Transport, TransportHandler } from "./transport.ts";
import { V2Store } from "./v2/index.ts";

/** How long a lease request waits for committed entries to be applied: etcd's applyTimeout. */
const applyTimeoutMs = 1000;

/** etcd's DefaultDowngradeCheckTime. */
const defaultDowngradeCheckMs = 5000;

/** The member's identity, its applied state, and the background work on that state. */
interface StateParts {
  readonly id: MemberId;
  readonly clusterId: ClusterId;
  readonly options: MemberOptions;
  readonly ports: MemberPorts;
  readonly booted: Booted;
  /** Rejects if the peer belongs to another cluster. */
  readonly askPeer: AskPeer;
  readonly state: StateMachine;
  readonly space: SpaceAccount;
  readonly pending: PendingRequests;
  readonly measures: Measures;
  readonly hashes: CompactionHashes;
  readonly removal: Removal;
  readonly v2Data: V2DataGuard;
  readonly upkeep: Upkeep;
  readonly clients: Clients;
  readonly turns: TurnShare;
}

/** Adds the parts that replicate the log and apply it to the state. */
interface LogParts extends StateParts {
  readonly node: RawNode;
  readonly admission: Admission;
  readonly applier: Applier;
  readonly rounds: ReadIndexRounds;
  readonly transport: Transport;
  readonly holds: Holds;
  readonly snapshots: Snapshots;
  readonly loop: RaftLoop;
}

/** Adds the services that handle requests and run on timers. */
export interface MemberParts extends LogParts {
  readonly reads: Reads;
  readonly leadership: Leadership;
  readonly authority: Authority;
  readonly proposals: Proposals;
  readonly membership: MembershipChanges;
  readonly leases: Leases;
  readonly publisher: Publisher;
  readonly versions: Versions;
  readonly corruption: Corruption;
  readonly memory: MemoryAlarm;
  readonly checkpoints: IndexCheckpoints;
  readonly v2: V2Store;
  readonly archive: Archive;
  readonly handovers: Handovers;
  readonly health: Health;
  readonly caps: Caps;
  readonly quotas: Quotas;
  readonly spaceThrottle: SpaceThrottle;
  readonly gate: Gate;
}

/** Builds all parts of a booted member without starting them. The transport reports to `peers`. */
export function assemble(
  options: MemberOptions,
  ports: MemberPorts,
  booted: Booted,
  peers: TransportHandler,
): MemberParts {
  // Only Raft keeps the entries read at boot. They hold the buffers of whole WAL segments.
  const kept = { ...booted, boot: { ...booted.boot, entries: [] } };
  return createServices(createLog(createState(options, ports, kept), booted.boot, peers));
}

function createState(options: MemberOptions, ports: MemberPorts, booted: Booted): StateParts {
  const { memberId: id, clusterId, state } = booted;
  const parts = {
    id,
    clusterId,
    options,
    ports,
    booted,
    state,
    askPeer: askOwnCluster(clusterId, ports.askPeer),
    pending: new PendingRequests(ports.random.bits64()),
    space: new SpaceAccount(state, options),
    measures: ports.measures ?? new Measures(),
    hashes: new CompactionHashes(),
    removal: new Removal(ports.onRemoved),
    v2Data: new V2DataGuard(id, state.cluster, ports.logger),
    clients: new Clients(ports.clock),
    turns: new TurnShare(ports.clock, options.fairShare !== false, options.shareMs),
  };
  return { ...parts, upkeep: createUpkeep(parts) };
}

function createLog(state: StateParts, boot: Booted["boot"], peers: TransportHandler): LogParts {
  const { id, clusterId, options, ports } = state;
  const node = createRaftNode(id, { boot, wal: state.booted.wal }, options, ports);
  const applier = createApplier(state, node);
  const loop = createLoop(state, node, applier);
  const keptLog = createKeptLog(state, node);
  const holds = createHolds(state, keptLog);
  return {
    ...state,
    node,
    admission: createAdmission(state, applier, loop),
    applier,
    loop,
    rounds: createRounds(state, node, applier, loop),
    transport: ports.createTransport({ memberId: id, clusterId }, peers),
    holds,
    snapshots: createSnapshots(state, node, applier, { keptLog, holds }),
  };
}

function createServices(log: LogParts): MemberParts {
  const leadership = createLeadership(log);
  const { clock, logger } = log.ports;
  const spaceThrottle = new SpaceThrottle(log.state, log.space, logger);
  const proposals = createProposals(log, spaceThrottle);
  const versions = createVersions(log, proposals);
  const reads = createReads(log, versions);
  const publisher = createPublisher(log, proposals, leadership);
  const timeoutMs = requestTimeoutMs(log.options);
  const caps = new Caps({ ...log, proposals, clock, logger, timeoutMs });
  return {
    ...log,
    caps,
    spaceThrottle,
    quotas: new Quotas({ ...log, proposals, clock, logger, timeoutMs: timeoutMs / 2 }),
    gate: new Gate(log.turns, caps),
    leadership,
    proposals,
    versions,
    reads,
    authority: createAuthority(log),
    membership: createMembership(log),
    leases: createLeases(log, proposals, leadership),
    publisher,
    health: createHealth(log, leadership, publisher, reads),
    corruption: createCorruption(log, proposals, reads),
    memory: createMemoryAlarm(log, proposals),
    checkpoints: new IndexCheckpoints({
      ...log,
      engineDir: () => log.snapshots.engineDir,
      loaded: log.booted.checkpoint,
    }),
    v2: createV2(log, proposals, reads),
    handovers: new Handovers({ ...log, proposals, timeoutMs: timeoutMs / 2 }),
    archive: new Archive({
      ...log,
      wal: log.booted.wal,
      clock,
      minLeaseTtlSeconds: minLeaseTtlSeconds(log.options),
      electionMs: log.options.electionMs,
    }),
  };
}

function createUpkeep(parts: Omit<StateParts, "upkeep">): Upkeep {
  const { clock, faults, logger, onFatal } = parts.ports;
  const { compaction, checks } = parts.options;
  return new Upkeep({
    state: parts.state,
    clock,
    faults,
    logger,
    measures: parts.measures,
    hashes: parts.hashes,
    hashesAlways: Boolean(checks?.compactionMs),
    compaction,
    onFatal,
  });
}

function createAdmission(
  { state, options }: StateParts,
  applier: Applier,
  loop: RaftLoop,
): Admission {
  return new Admission({
    isFair: options.fairShare !== false,
    state,
    applier,
    propose: (data) => loop.propose(data),
    timeoutMs: requestTimeoutMs(options),
    workWindowMs: options.shareMs,
  });
}

function createApplier(parts: StateParts, node: RawNode): Applier {
  const { clock, faults, logger, onFatal } = parts.ports;
  const timeoutMs = requestTimeoutMs(parts.options);
  parts.pending.onFailed = ({ request, expiresMs }) => {
    const seconds = (clock.nowMs() + timeoutMs - expiresMs) / 1000;
    parts.measures.requests.observe(kindOf(request), false, seconds);
  };
  return new Applier({
    node,
    state: parts.state,
    pending: parts.pending,
    measures: parts.measures,
    requestTimeoutMs: timeoutMs,
    clock,
    faults,
    logger,
    warningMs: parts.options.warningApplyMs,
    onV2Data: () => parts.v2Data.found(),
    onFatal,
  });
}

function createRounds(
  parts: StateParts,
  node: RawNode,
  applier: Applier,
  loop: RaftLoop,
): ReadIndexRounds {
  return new ReadIndexRounds({
    seed: parts.ports.random.bits64(),
    clock: parts.ports.clock,
    readIndex: (context) => {
      const result = node.readIndex(context);
      loop.schedule();
      return result;
    },
    appliedIndex: () => applier.appliedIndex,
    timeoutMs: requestTimeoutMs(parts.options),
    onSlow: () => {
      parts.measures.slowReads++;
    },
    onFailed: () => {
      parts.measures.failedReads++;
    },
  });
}

function createKeptLog(parts: StateParts, node: RawNode): KeptLog {
  const { wal } = parts.booted;
  return new KeptLog({
    clock: parts.ports.clock,
    logger: parts.ports.logger,
    status: () => node.status(),
    isLeader: () => node.isLeader,
    hasPeers: () => node.hasPeers,
    bytesFrom: (at) => wal.bytesFrom(at),
    indexWithin: (bytes) => wal.indexWithin(bytes),
    stateBytes: () => parts.state.backend.meta.logicalBytes,
    freeBytes: () => parts.ports.disk.freeBytes(walDirOf(parts.options)),
    catchupEntries: parts.options.snapshotCatchupEntries,
    bytesMin: parts.options.keptLogBytes,
    recentBytes: logBudgets(parts.options).recentBytes,
    diskBudget: parts.options.diskBudget,
  });
}

function createHolds({ ports, booted }: StateParts, keptLog: KeptLog): Holds {
  const { wal, snapDir } = booted;
  return new Holds({
    clock: ports.clock,
    disk: ports.disk,
    logger: ports.logger,
    snapDir,
    found: booted.histories,
    past: booted.past,
    logBegin: () => wal.readableAfter,
    bytesFrom: (at) => wal.bytesFrom(at),
    allowedBytes: (kept) => keptLog.allowedForArchiver(kept),
  });
}

function createSnapshots(
  parts: StateParts,
  node: RawNode,
  applier: Applier,
  kept: { readonly keptLog: KeptLog; readonly holds: Holds },
): Snapshots {
  const { wal, snapshotter, snapDir, engineDir, markerIndex } = parts.booted;
  return new Snapshots({
    options: parts.options,
    ports: parts.ports,
    clusterId: parts.clusterId,
    state: parts.state,
    wal,
    snapshotter,
    snapDir,
    engineDir,
    applier,
    askPeer: parts.askPeer,
    ...kept,
    id: node.id,
    base: markerIndex,
    commitIndex: () => node.commitIndex,
  });
}

function createLoop(parts: StateParts, node: RawNode, applier: Applier): RaftLoop {
  const { clock, faults, logger, onFatal } = parts.ports;
  return new RaftLoop({
    node,
    wal: parts.booted.wal,
    clock,
    faults,
    logger,
    applier,
    measures: parts.measures,
    tickMs: parts.options.heartbeatMs,
    slowDiskLimits: slowDiskLimits(parts.options),
    onFatal,
  });
}

function createLeadership(parts: LogParts): Leadership {
  const { clock, logger, random } = parts.ports;
  return new Leadership({
    logger,
    node: parts.node,
    cluster: parts.state.cluster,
    clock,
    random,
    options: parts.options,
    schedule: () => parts.loop.schedule(),
    keepForwarded: (ms) => parts.loop.keepForwarded(ms),
  });
}

function createProposals(parts: LogParts, spaceThrottle: SpaceThrottle): Proposals {
  return new Proposals({
    refusals: parts.measures.refusals,
    spaceThrottle,
    space: parts.space,
    self: parts.id,
    options: parts.options,
    clock: parts.ports.clock,
    state: parts.state,
    pending: parts.pending,
    submit: (pending, account) =>
      account === undefined
        ? parts.loop.propose(pending.data)
        : parts.admission.submit(pending, account),
    withdraw: () => parts.loop.dropProposals((data) => parts.pending.has(data)),
    applyGap: () => parts.node.commitIndex - parts.applier.appliedIndex,
    linearize: (reply, caller) => parts.rounds.wait(reply, caller),
    whenCompacted: (at, done) => parts.upkeep.whenCompacted(at, done),
  });
}

function createVersions(parts: LogParts, proposals: Proposals): Versions {
  const { clock, logger } = parts.ports;
  return new Versions({
    self: parts.id,
    state: parts.state,
    isLeader: () => parts.node.isLeader,
    clock,
    logger,
    askPeer: parts.askPeer,
    timeoutMs: requestTimeoutMs(parts.options),
    intervalMs: parts.options.downgradeCheckMs ?? defaultDowngradeCheckMs,
    linearize: (reply) => parts.rounds.wait(reply),
    propose: (request, reply) => proposals.propose(request, reply),
  });
}

function createReads(parts: LogParts, versions: Versions): Reads {
  const { state, rounds, measures, hashes, turns } = parts;
  const { clock, crc32c } = parts.ports;
  const storageVersion = () => versions.storage;
  return new Reads({ state, rounds, clock, measures, crc32c, storageVersion, hashes, turns });
}

function createAuthority(parts: LogParts): Authority {
  const { tokens, store } = parts.state.auth;
  const timeoutMs = requestTimeoutMs(parts.options);
  return new Authority({
    store,
    tokens,
    clock: parts.ports.clock,
    byCertificate: parts.options.usersByCertificate === true,
    waitApplied: (at, reply) => {
      const index = Number(at < BigInt(Number.MAX_SAFE_INTEGER) ? at : Number.MAX_SAFE_INTEGER);
      return parts.rounds.waitIfCommitted(index as Index, timeoutMs, reply);
    },
  });
}

function createMembership(parts: LogParts): MembershipChanges {
  const { clock, random, logger, sha1 } = parts.ports;
  return new MembershipChanges({
    self: parts.id,
    state: parts.state,
    transport: parts.transport,
    clock,
    random,
    logger,
    sha1,
    clusterId: parts.clusterId,
    measures: parts.measures,
    strict: parts.options.strictReconfigCheck,
    quickLearners: parts.options.quickLearners ?? false,
    timeoutMs: requestTimeoutMs(parts.options),
    propose: (data) => {
      const result = parts.loop.proposeConfChange(data);
      return result.kind === "dropped" ? result.reason : undefined;
    },
    progress: (id) => {
      const { progress } = parts.node.status();
      const own = progress.find((p) => p.id === parts.id);
      if (own === undefined) return undefined;
      return { leaderMatch: own.match, learnerMatch: progress.find((p) => p.id === id)?.match };
    },
    onSelfRemoved: () => parts.removal.report(),
  });
}

function createLeases(parts: LogParts, proposals: Proposals, leadership: Leadership): Leases {
  const { clock, faults } = parts.ports;
  const { heartbeatMs, electionMs } = parts.options;
  return new Leases({
    state: parts.state,
    clock,
    faults,
    self: parts.id,
    leader: () => leadership.leader,
    askPeer: parts.askPeer,
    heartbeatMs,
    electionMs,
    timeoutMs: requestTimeoutMs(parts.options),
    revoke: (id, ended) => proposals.leaseExpire(id, ended),
    isWaiting: (proposal) => proposals.isWaiting(proposal),
    takeBack: (queued) => proposals.takeBack(queued),
    checkpoint: parts.options.leaseCheckpoints
      ? (checkpoints, reply) => proposals.leaseCheckpoint(checkpoints, reply)
      : undefined,
    confirmLeadership: (reply) => parts.rounds.wait(reply),
    waitApplied: (reply) => {
      parts.rounds.waitApplied(parts.node.commitIndex, applyTimeoutMs, reply);
    },
  });
}

function createPublisher(parts: LogParts, proposals: Proposals, leadership: Leadership): Publisher {
  const { clock, faults, logger } = parts.ports;
  return new Publisher({
    faults,
    self: parts.id,
    options: parts.options,
    cluster: parts.state.cluster,
    meta: () => parts.state.backend.meta,
    newId: idOf(parts.pending.seed),
    newLabelKey: parts.ports.newLabelKey,
    hasLeader: () => leadership.leader !== noMember,
    clock,
    logger,
    propose: (request, reply) => proposals.propose(request, reply),
  });
}

function createHealth(
  parts: LogParts,
  leadership: Leadership,
  publisher: Publisher,
  reads: Reads,
): Health {
  const { node, options, askPeer, transport } = parts;
  const { clock, logger, onFatal } = parts.ports;
  return new Health({
    node,
    options,
    askPeer,
    transport,
    leadership,
    clock,
    logger,
    onFatal,
    cluster: parts.state.cluster,
    wal: parts.booted.wal,
    appliedIndex: () => parts.applier.appliedIndex,
    isPublished: () => publisher.isReady,
    aheadShare: () => Math.max(parts.loop.aheadShare, parts.state.backend.dirtyShare),
    readWaitMs: () => reads.diskWaitMs,
  });
}

function createCorruption(parts: LogParts, proposals: Proposals, reads: Reads): Corruption {
  const { clock, logger } = parts.ports;
  const { checks } = parts.options;
  return new Corruption({
    self: parts.id,
    state: parts.state,
    clock,
    logger,
    isLeader: () => parts.node.isLeader,
    askPeer: parts.askPeer,
    timeoutMs: requestTimeoutMs(parts.options),
    periodicMs: checks?.periodicMs ?? 0,
    compactionMs: checks?.compactionMs ?? 0,
    hashes: parts.hashes,
    hashKv: (at) => reads.hashKv(at),
    linearize: (reply) => parts.rounds.wait(reply),
    propose: (request) => proposals.propose(request, () => undefined),
  });
}

function createMemoryAlarm(parts: LogParts, proposals: Proposals): MemoryAlarm {
  const { clock, logger } = parts.ports;
  return new MemoryAlarm({
    self: parts.id,
    state: parts.state,
    space: parts.space,
    clock,
    logger,
    askPeer: parts.askPeer,
    timeoutMs: requestTimeoutMs(parts.options),
    linearize: (reply) => parts.rounds.wait(reply),
    raiseNoSpace: () => proposals.raiseNoSpace(),
  });
}

function createV2(parts: LogParts, proposals: Proposals, reads: Reads): V2Store {
  const { options, state, node, rounds, askPeer, loop } = parts;
  const { clock, random, logger, onFatal } = parts.ports;
  return new V2Store({
    options,
    state,
    node,
    rounds,
    reads,
    askPeer,
    clock,
    random,
    logger,
    onFatal,
    append: (txn, reply) => proposals.txnAsLeader(txn, (data) => loop.append(data), reply),
    compact: (revision, reply) => proposals.compact(revision, false, reply),
  });
}
