/**
 * Implements `quoin util force-new`, which turns a survivor's data directory into a cluster of one
 * with new IDs. The whole log is kept (src/server/boot/DESIGN.md#recovering-from-a-lost-quorum).
 *
 * ```
 * member/               the survivor's data; only read, apart from locking and flushing its engine
 * member.forcing/member the new engine (hard links to the data files), log and token
 * member.before-TOKEN/  the former member/, deleted once the new member serves clients
 * ```
 *
 * The tail can be marked as committed because this log is never compared with an old member's
 * again. Terms and indexes are unchanged, and the first election raises the term. Entries about
 * the old members become empty entries.
 */
import {
  bootstrapCluster,
  Cluster,
  encodeMemberContext,
  type Member,
  parseUrls,
} from "../../core/membership/index.ts";
import { ConfChangeType, type ConfState, type Entry, EntryType } from "../../core/raft/index.ts";
import {
  type ClusterId,
  hexId,
  type MemberId,
  noMember,
  type Term,
  term,
} from "../../core/types.ts";
import { emptyBytes } from "../../lib/bytes/bytes.ts";
import { messageOf } from "../../lib/caught.ts";
import type { Engine } from "../../ports/index.ts";
import { raftpb, rpcpb } from "../../proto/index.ts";
import { Backend, type BackendMeta, childOf } from "../../storage/backend/index.ts";
import { importSnapshot, isLoadedDatabase, writePast } from "../../storage/snapshot/index.ts";
import { Wal } from "../../storage/wal/index.ts";
import { identityAfter } from "../apply/identity.ts";
import { scanMembers } from "../apply/state-machine.ts";
import { pastWithHolds } from "../archive/holds.ts";
import { suggestsEngineDamage } from "../boot/damage.ts";
import {
  committedMembers,
  type DataDir,
  DataDirError,
  type DataDirPorts,
  readDataDir,
} from "../boot/data-dir.ts";
import { disarmingEntries } from "../boot/disarm.ts";
import { walOptions, writeToken } from "../boot/form-cluster.ts";
import { forcingDir, formerDir, formerPrefix, memberDir, snapDirOf } from "../paths.ts";
import { decodeLogged } from "../requests.ts";
import { type AlonePorts, bumpRevision } from "./bump-revision.ts";

export interface ForceNewOptions {
  /** Must contain the log. A separate --wal-dir is not supported. */
  readonly dataDir: string;
  /** Name and peer URLs of the new member. No earlier member may have used them. */
  readonly name: string;
  readonly peerUrls: readonly string[];
  /** The token of the new cluster. */
  readonly initialClusterToken: string;
  /** Added to the revision, and everything before counts as compacted: see bump-revision.ts. */
  readonly revisionBump?: number;
}

/** `openEngine` takes the engine's lock, and rejects when another process has it. */
type ForceNewPorts = DataDirPorts & AlonePorts;

export interface ForceNewResult {
  /** Hexadecimal. */
  readonly memberID: string;
  readonly clusterID: string;
  readonly lastLogTerm: number;
  readonly lastLogIndex: number;
  /** Entries that were not known to be committed: what etcd's force-new-cluster would drop. */
  readonly keptUncommitted: number;
  /** True if an earlier run had finished, so this run changed nothing. */
  readonly already: boolean;
  /** Where the former state is kept until the new member serves; absent when it is gone. */
  readonly former?: string;
}

/** The log is copied in pieces of about this size. */
const pieceBytes = 4 << 20;

/**
 * Atomic, and safe to kill and rerun. If a run with the same name, URLs and token has finished,
 * this succeeds without changes. An unfinished run starts over. Rejects with DataDirError.
 */
export async function forceNew(o: ForceNewOptions, p: ForceNewPorts): Promise<ForceNewResult> {
  const next = describe(o, p);
  const former = formerDir(o.dataDir, o.initialClusterToken);
  await finishRenames(o, p, former);
  const survivor = await readDataDir(o.dataDir, p);
  const { nodeId, clusterId } = survivor.log.metadata;
  if (nodeId === next.self.id && clusterId === next.cluster.clusterId) {
    const kept = await p.disk.exists(former);
    return { ...resultOf(next, survivor), already: true, ...(kept ? { former } : {}) };
  }
  if (clusterId === next.cluster.clusterId) {
    throw new DataDirError(
      "exists",
      `${o.dataDir} already holds another member of the cluster with this token; use a new token`,
    );
  }
  if (await p.disk.exists(former)) {
    throw new DataDirError(
      "exists",
      `${former} already exists: it was left by an earlier force-new with this token that ` +
        "was undone; move it out of the data dir, or use a new token",
    );
  }
  refuseUseless(survivor, o);
  await takeLock(survivor, p);
  await p.faults.hit("forceNewBeforeBuild");
  await build(survivor, next, o, p).catch((error: unknown) => {
    // The tables' rows are read only now.
    if (!suggestsEngineDamage(error)) throw error;
    const text = `the engine in ${o.dataDir} is damaged (${messageOf(error)}); choose another survivor`;
    throw new DataDirError("damaged", text, { cause: error });
  });
  const { disk } = p;
  await disk.rename(memberDir(o.dataDir), former);
  await disk.syncDir(o.dataDir);
  await p.faults.hit("forceNewBetweenRenames");
  await finishRenames(o, p, former);
  await p.faults.hit("forceNewAfterRenames");
  return { ...resultOf(next, survivor), already: false, former };
}

/**
 * Deletes the directories that force-new set aside. Call it once the member serves clients, since
 * the member then has all their data. Logs failures and never rejects.
 */
export async function forgetFormer(
  dataDir: string,
  { disk, logger }: Pick<DataDirPorts, "disk" | "logger">,
): Promise<void> {
  try {
    for (const name of await disk.list(dataDir)) {
      if (!name.startsWith(formerPrefix)) continue;
      logger.info("member is ready; removing its state from before force-new", { name });
      await disk.removeAll(`${dataDir}/${name}`);
    }
  } catch (error) {
    logger.warn("cannot remove the state from before force-new", { error: String(error) });
  }
}

interface NewIdentity {
  readonly cluster: Cluster;
  readonly self: Member;
}

function describe(o: ForceNewOptions, p: ForceNewPorts): NewIdentity {
  const urls = parseUrls(o.peerUrls);
  if (!urls.ok) throw new Error(urls.error);
  if (o.name === "") throw new Error("--name is required");
  if (o.initialClusterToken === "") throw new Error("--initial-cluster-token is required");
  const initial = new Map([[o.name, urls.value]]);
  const made = bootstrapCluster(p.sha1, o.initialClusterToken, initial);
  if (!made.ok) throw new Error(made.error);
  return { cluster: made.value, self: made.value.memberByName(o.name) as Member };
}

const resultOf = (next: NewIdentity, survivor: DataDir) => ({
  memberID: hexId(next.self.id),
  clusterID: hexId(next.cluster.clusterId),
  lastLogTerm: survivor.last.term,
  lastLogIndex: survivor.last.index,
  keptUncommitted: Math.max(
    0,
    survivor.last.index - Math.max(survivor.log.hardState.commit, survivor.applied),
  ),
});

/**
 * Moves the new state into place if the old one has been set aside. That is safe after a crash,
 * because the old state is set aside only when `member.forcing` is complete.
 */
async function finishRenames(o: ForceNewOptions, p: ForceNewPorts, former: string): Promise<void> {
  const { disk } = p;
  const forcing = forcingDir(o.dataDir);
  const built = memberDir(forcing);
  if (!(await disk.exists(memberDir(o.dataDir)))) {
    if (!(await disk.exists(former)) || !(await disk.exists(built))) return;
    await disk.rename(built, memberDir(o.dataDir));
    await disk.syncDir(o.dataDir);
  }
  if ((await disk.exists(forcing)) && !(await disk.exists(built))) await disk.removeAll(forcing);
}

function refuseUseless(survivor: DataDir, o: ForceNewOptions): void {
  if (survivor.last.index === 0) {
    throw new DataDirError(
      "empty",
      `the log in ${o.dataDir} is empty: its member joined but never received an entry; ` +
        "choose another survivor",
    );
  }
  const { metadata, hardState } = survivor.log;
  if (!committedMembers(survivor, hardState.commit).isRemoved(metadata.nodeId)) return;
  throw new DataDirError(
    "removed",
    `the member in ${o.dataDir} was removed from its cluster: its data is out of date; ` +
      "choose another survivor",
  );
}

/** Opens the engine, which fails if a member holds its lock, and flushes its last writes. */
async function takeLock(survivor: DataDir, p: ForceNewPorts): Promise<void> {
  if (survivor.engineDir === undefined) return;
  const engine = await p.openEngine(survivor.engineDir).catch((error: unknown) => {
    const why = messageOf(error);
    throw new DataDirError(
      "busy",
      `the engine in ${survivor.engineDir} cannot be locked: stop the member that runs on it; ` +
        `nothing was changed (${why})`,
    );
  });
  await engine.flush();
  await engine.close();
}

/** Builds and syncs the new state in `member.forcing`. */
async function build(
  survivor: DataDir,
  next: NewIdentity,
  o: ForceNewOptions,
  p: ForceNewPorts,
): Promise<void> {
  const { disk } = p;
  const forcing = forcingDir(o.dataDir);
  const built = memberDir(forcing);
  const engineDir = `${built}/snap/db`;
  await disk.removeAll(forcing);
  await disk.mkdir(`${built}/snap`);
  // A snapshot that was received and not yet installed is newer than the engine.
  const { received } = survivor;
  const source = received ?? survivor.engineDir;
  if (received !== undefined && !(await isLoadedDatabase(disk, received))) {
    await importSnapshot(disk, received, { ...p, dir: engineDir });
  } else if (source !== undefined) await p.cloneEngine(source, engineDir);
  const { meta, alarms } = await rewriteRows(await p.openEngine(engineDir), survivor, next, p);
  await p.faults.hit("forceNewAfterEngine");
  const walDir = `${built}/wal`;
  const { entries: tail, term } = tailOf(survivor, meta, next.self);
  const log = { alarms, tail, lastIndex: survivor.last.index, term, self: next.self.id };
  const disarming = disarmingEntries(log, p.logger);
  await writeLog(walDir, { entries: [...tail, ...disarming], term }, meta, next, p);
  await writeToken(disk, built, o.initialClusterToken);
  if (o.revisionBump !== undefined && o.revisionBump > 0) {
    const { name, initialClusterToken, peerUrls: initialAdvertisePeerUrls } = o;
    const alone = { name, dataDir: forcing, initialClusterToken, initialAdvertisePeerUrls };
    const lastIndex = disarming.at(-1)?.index ?? survivor.last.index;
    const bumped = await bumpRevision(alone, p, { bump: o.revisionBump, lastIndex });
    // No entry holds the bump. The log must begin after it, so that a new member gets a snapshot.
    await disk.removeAll(walDir);
    await writeLog(walDir, { entries: [], term: bumped.appliedTerm }, bumped, next, p);
  }
  const past = await pastWithHolds(p, snapDirOf(o.dataDir));
  if (past.length > 0) await writePast(disk, `${built}/snap`, past);
  await disk.syncDir(`${built}/snap`);
  await disk.syncDir(built);
  await disk.syncDir(forcing);
  await p.faults.hit("forceNewAfterLog");
}

/** Replaces the engine's membership with the new member, and makes the ID a parent. All other rows are kept. */
async function rewriteRows(
  engine: Engine,
  survivor: DataDir,
  next: NewIdentity,
  p: ForceNewPorts,
): Promise<{ readonly meta: BackendMeta; readonly alarms: rpcpb.AlarmMember[] }> {
  let failure: Error | undefined;
  const { clock, faults, logger } = p;
  const onFatal = (error: Error): void => {
    failure ??= error;
  };
  const backend = await Backend.open({ engine, clock, faults, logger, onFatal });
  try {
    const { appliedIndex } = backend.meta;
    if (appliedIndex !== survivor.applied) {
      throw new DataDirError(
        "busy",
        `the engine advanced from index ${survivor.applied} to ${appliedIndex} while it was read: ` +
          "stop the member that runs on it; nothing was changed",
      );
    }
    for (const row of await scanMembers(backend)) {
      if (row.bucket !== "cluster") backend.deleteRow(row.bucket, row.key);
    }
    for (const { bucket, key, value } of new Cluster(next.cluster.state()).rows()) {
      backend.putRow(bucket, key, value as Uint8Array);
    }
    const tail = survivor.log.entries.filter(({ index }) => index > appliedIndex);
    backend.setMeta({ identity: childOf(identityAfter(backend.meta.identity, tail), 0) });
    backend.setMeta({ confState: aloneVoter(next.self.id) });
    backend.commit();
    await backend.fence();
    if (failure !== undefined) throw failure;
    const rows = (await Array.fromAsync(backend.scan("alarm"))).flat();
    return { meta: backend.meta, alarms: rows.map(([key]) => rpcpb.decodeAlarmMember(key)) };
  } finally {
    await backend.close();
  }
}

/** The entries above the engine's applied index, and the highest term that the member has seen. */
interface KeptEntries {
  readonly entries: readonly Entry[];
  readonly term: Term;
}

function tailOf({ log, last, applied }: DataDir, meta: BackendMeta, self: Member): KeptEntries {
  const at = log.entries.find((e) => e.index === applied);
  const appliedTerm = at?.term ?? (log.snapshot.index === applied ? log.snapshot.term : undefined);
  if (applied > 0 && appliedTerm !== undefined && appliedTerm !== meta.appliedTerm) {
    throw new DataDirError(
      "damaged",
      `the engine says that entry ${applied} has term ${meta.appliedTerm}, the log says ` +
        `${appliedTerm}: they do not belong together; choose another survivor`,
    );
  }
  return {
    entries: log.entries.filter((e) => e.index > applied).map((e) => withoutOldCluster(e, self)),
    term: term(Math.max(log.hardState.term, last.term, meta.appliedTerm)),
  };
}

/** Writes a new log that begins at the engine's applied index. All its entries count as committed. */
async function writeLog(
  dir: string,
  tail: KeptEntries,
  { appliedIndex, appliedTerm }: BackendMeta,
  next: NewIdentity,
  p: ForceNewPorts,
): Promise<void> {
  const ids = { nodeId: next.self.id, clusterId: next.cluster.clusterId as ClusterId };
  const wal = await Wal.create(walOptions(p), dir, ids);
  try {
    if (appliedIndex > 0) {
      const confState = aloneVoter(next.self.id);
      await wal.saveSnapshot({ index: appliedIndex, term: appliedTerm, confState });
    }
    for (const piece of pieces(tail.entries)) await wal.save(undefined, piece);
    const commit = tail.entries.at(-1)?.index ?? appliedIndex;
    await wal.save({ term: tail.term, vote: noMember, commit }, []);
  } finally {
    await wal.close();
  }
}

function* pieces(entries: readonly Entry[]): Generator<readonly Entry[]> {
  let from = 0;
  let bytes = 0;
  for (let i = 0; i < entries.length; i++) {
    bytes += (entries[i] as Entry).data.byteLength;
    if (bytes < pieceBytes) continue;
    yield entries.slice(from, i + 1);
    from = i + 1;
    bytes = 0;
  }
  if (from < entries.length) yield entries.slice(from);
}

/**
 * Replaces an entry about the old members with an empty entry. Entry 1 instead adds the new member,
 * because members that join later may replay the log from its beginning.
 */
function withoutOldCluster(e: Entry, self: Member): Entry {
  if (e.index === 1) {
    const context = encodeMemberContext(self);
    const change = { id: 0n, type: ConfChangeType.AddNode, nodeId: self.id, context };
    return { ...e, type: EntryType.ConfChange, data: raftpb.encodeConfChange(change) };
  }
  const empty: Entry = { ...e, type: EntryType.Normal, data: emptyBytes };
  if (e.type !== EntryType.Normal) return empty;
  if (e.data.byteLength === 0) return e;
  return decodeLogged(e.data).clusterMemberAttrSet === undefined ? e : empty;
}

const aloneVoter = (id: MemberId): ConfState => ({
  voters: [id],
  learners: [],
  votersOutgoing: [],
  learnersNext: [],
  autoLeave: false,
});
