/**
 * Opens a data directory and restores the state from it. Without data, it first forms or joins a
 * cluster (src/server/boot/DESIGN.md#boot). Source: etcd server/etcdserver/bootstrap.go.
 */
import { type Cluster, emptyCluster } from "../../core/membership/index.ts";
import { type BootState, emptyBoot } from "../../core/raft/index.ts";
import { type ClusterId, hexId, index, type MemberId } from "../../core/types.ts";
import { replaceMemberAdvice } from "../../lib/advice.ts";
import type { Backend } from "../../storage/backend/index.ts";
import {
  chooseEngineDir,
  dropEngineDir,
  readPast,
  Snapshotter,
  settleEngineDir,
  writePast,
} from "../../storage/snapshot/index.ts";
import { Wal, type WalContents, type WalSnapshot } from "../../storage/wal/index.ts";
import { StateMachine } from "../apply/state-machine.ts";
import { heldHistories, pastWithHolds, storeHolds } from "../archive/holds.ts";
import { BootError } from "../errors.ts";
import {
  logBudgets,
  type MemberOptions,
  type MemberPorts,
  minLeaseTtlSeconds,
} from "../options.ts";
import { memberDir, snapDirOf, walDirOf } from "../paths.ts";
import { isLarge } from "../snapshots/index-checkpoints.ts";
import { importReceived, openBackend, openReceived, type Received } from "../snapshots/install.ts";
import { type LoadedIndex, loadIndex } from "../snapshots/load-index.ts";
import {
  asBootError,
  refuseForeign,
  refuseGap,
  refuseMismatch,
  refuseOtherMember,
  warnOfOtherMember,
} from "./damage.ts";
import { recordFirstState } from "./first-state.ts";
import { forceNewCluster } from "./force-new-cluster.ts";
import { formCluster, joinWithRetries, walOptions, withNamedCluster } from "./form-cluster.ts";
import { admitRestored, refuseOldLog, whereTheLogIs } from "./restored.ts";

export interface Booted {
  readonly memberId: MemberId;
  readonly clusterId: ClusterId;
  readonly wal: Wal;
  readonly state: StateMachine;
  readonly snapshotter: Snapshotter;
  readonly snapDir: string;
  /** The folder of the state's engine. */
  readonly engineDir: string;
  /** The checkpoint of the key index that was used, if any. */
  readonly checkpoint: Omit<LoadedIndex, "history"> | undefined;
  readonly boot: BootState;
  /** The index of the log's marker. Raft's log in memory may begin later. */
  readonly markerIndex: number;
  /** The histories for which the log is kept. */
  readonly histories: readonly string[];
  /** The histories that the data descends from, nearest first. */
  readonly past: readonly string[];
  /** Members learned from peers. Used until the log contains the membership. */
  readonly remotes: Cluster | undefined;
}

/** Opens or creates the data directory. A BootError has advice; other errors may be temporary. */
export async function boot(o: MemberOptions, p: MemberPorts): Promise<Booted> {
  try {
    return await openOrMake(o, p);
  } catch (error) {
    throw asBootError(error, o.dataDir);
  }
}

async function openOrMake(o: MemberOptions, p: MemberPorts): Promise<Booted> {
  const walDir = walDirOf(o);
  const isRestart = await Wal.exists(p.disk, walDir);
  const remotes = isRestart ? undefined : await beginData(o, p);
  if (isRestart && p.discovery?.kind === "registry") {
    const why = "cluster already initialized; valid logs are found";
    p.logger.warn(`discovery token is ignored since ${why}`, { "wal-dir": walDir });
  }
  await refuseForeign(o, p, walDir);
  const snapDir = snapDirOf(o.dataDir);
  p.holdFolders?.();
  await p.disk.mkdir(snapDir);
  // With a separate --wal-dir, `member` may be new.
  p.holdFolders?.();
  // The restore or init that created `member` may have crashed between its rename and its sync.
  for (const dir of [memberDir(o.dataDir), o.dataDir]) await p.disk.syncDir(dir);
  const snapshotter = new Snapshotter(p.disk, p.logger, snapDir, {
    measures: p.measures && { ...p.measures, nowMs: () => p.clock.nowMs() },
    faults: p.faults,
  });
  const { dir, names } = await chooseEngineDir(p.disk, snapDir);
  let histories = heldHistories(names);
  let past = await readPast(p, snapDir, names);
  let engine = { dir, backend: await openBackend(o, p, dir) };
  const isRestored = await refuseOldLog(o, p, engine.backend.meta);
  const { appliedIndex: reached } = engine.backend.meta;
  const { memoryBytes, backlogBytes } = logBudgets(o);
  const { wal, contents: found } = await Wal.open(
    {
      ...walOptions(p),
      readsOldEntries: histories.length > 0,
      appliedBytes: memoryBytes,
      // --force-new-cluster examines every entry that is not applied.
      committedBytes: o.forceNewCluster === true ? undefined : (o.replayAboveBytes ?? backlogBytes),
    },
    walDir,
    (valid) => chooseMarker(valid, reached, snapshotter, snapDir),
    reached,
    (log, commitAfterGap) => {
      if (log.snapshot.index > reached) return;
      refuseMismatch(log, engine.backend.meta, o.dataDir);
      refuseGap(log, commitAfterGap, engine.backend.meta, walDir);
    },
  );
  if (found.snapshot.index > engine.backend.meta.appliedIndex) {
    const at = found.snapshot.index;
    engine = await finishInstall(o, p, engine, { snapshotter, snapDir, at });
    refuseMismatch(found, engine.backend.meta, o.dataDir);
  }
  const { backend } = engine;
  const { nodeId, clusterId } = found.metadata;
  const state = new StateMachine({
    ...p,
    backend,
    cluster: emptyCluster({ maxLearners: o.maxLearners }),
    minLeaseTtlSeconds: minLeaseTtlSeconds(o),
    leaseCheckpointSeconds: o.leaseCheckpoints?.seconds,
    keysOfTurn: o.keysOfTurn,
    bytesOfTurn: o.bytesOfTurn,
    // The memory alarm ignores caches, so this one must fit beside a full index.
    watchScanBytes: o.stateBudgetBytes && o.stateBudgetBytes / 8,
    watchQueueBytes: o.watchQueueBytes,
  });
  const hasCheckpoint = isRestored || isLarge(backend, o);
  const loaded = hasCheckpoint ? await loadIndex(engine.dir, backend, p) : undefined;
  await state.restore(clusterId, loaded?.history);
  if (state.cluster.isRemoved(nodeId)) {
    throw new BootError(
      "removed",
      `member ${hexId(nodeId)} was removed from cluster ${hexId(clusterId)} permanently; ` +
        `move ${o.dataDir} and any --wal-dir aside, and add it as a new member; keep them until that member is healthy`,
    );
  }
  refuseOtherMember(o, state, nodeId);
  await recordFirstState(found, state, p);
  if (isRestored) {
    warnOfOtherMember(o, p, state, nodeId);
    await admitRestored(o, p, found.metadata, state);
  }
  const { hasReceived } = await settleEngineDir(p.disk, snapDir, engine.dir);
  // The engine matches the log, and the messages of any other received snapshots are lost.
  if (hasReceived) await snapshotter.releaseDatabases(index(Number.MAX_SAFE_INTEGER));
  const { appliedIndex, confState, identity } = backend.meta;
  const attributes = { name: o.name, clientUrls: [...o.advertiseClientUrls] };
  const applied = {
    appliedIndex,
    confState,
    identity,
    attributes,
    cluster: state.cluster,
    alarms: state.alarms.list(),
  };
  const dropHolds = async (): Promise<void> => {
    if (histories.length > 0) {
      past = await pastWithHolds(p, snapDir);
      await writePast(p.disk, snapDir, past);
    }
    histories = [];
    await storeHolds(p.disk, snapDir, histories);
  };
  const contents =
    isRestart && o.forceNewCluster === true
      ? await forceNewCluster(wal, found, applied, p, dropHolds)
      : found;
  const bootState = raftBoot(contents, backend);
  p.logger.info(isRestart ? "restarting local member" : "starting local member", {
    "cluster-id": hexId(clusterId),
    "local-member-id": hexId(nodeId),
    "commit-index": bootState.hardState.commit,
    "applied-index": appliedIndex,
  });
  return {
    memberId: nodeId,
    clusterId,
    wal,
    state,
    snapshotter,
    snapDir,
    engineDir: engine.dir,
    checkpoint: loaded && { revision: loaded.revision, replayed: loaded.replayed },
    boot: bootState,
    markerIndex: contents.snapshot.index,
    histories,
    past,
    remotes,
  };
}

/** Creates a member's first data. When joining, returns the members learned from peers. */
async function beginData(o: MemberOptions, p: MemberPorts): Promise<Cluster | undefined> {
  await refuseHalfData(o, p);
  const named = await withNamedCluster(o, p);
  const problem = await o.initialProblem?.(named.initialCluster);
  if (problem !== undefined) throw new BootError("config", problem);
  if (o.initialClusterState === "existing") return await joinWithRetries(named, p);
  await formCluster(named, p);
  return undefined;
}

/** Throws if the directory has member data but no log. */
async function refuseHalfData(o: MemberOptions, p: MemberPorts): Promise<void> {
  if (!(await p.disk.exists(memberDir(o.dataDir)))) return;
  const left = await p.disk.list(memberDir(o.dataDir));
  const snap = left.includes("snap") ? await p.disk.list(snapDirOf(o.dataDir)) : [];
  if (snap.length === 0 && !left.includes("wal")) return;
  const advice =
    (await whereTheLogIs(o, p)) ??
    "give the --wal-dir that has the log; to start from a snapshot file, use `etcdutl snapshot restore` " +
      `instead of copying it. If the log is lost: ${replaceMemberAdvice}`;
  throw new BootError(
    "half",
    `${memberDir(o.dataDir)} holds data but no log in ${walDirOf(o)}; ${advice}`,
  );
}

/**
 * Picks the newest marker that the engine has reached. A later marker is picked if its snapshot was
 * received completely, which means that a crash interrupted its install.
 */
async function chooseMarker(
  valid: readonly WalSnapshot[],
  applied: number,
  snapshotter: Snapshotter,
  snapDir: string,
): Promise<WalSnapshot> {
  for (const marker of [...valid].reverse()) {
    if (marker.index <= applied) return marker;
    if ((await snapshotter.databasePath(marker.index)) !== undefined) return marker;
  }
  throw new BootError(
    "behind",
    `the engine in ${snapDir} has applied index ${applied}, but the log begins above it at ` +
      `${valid[0]?.index ?? "?"}: the engine lost data. ${replaceMemberAdvice}`,
  );
}

/**
 * Finishes an interrupted install. No client is being served, so the old engine is closed first.
 */
async function finishInstall(
  o: MemberOptions,
  p: MemberPorts,
  old: { readonly backend: Backend; readonly dir: string },
  received: Received,
): Promise<{ readonly backend: Backend; readonly dir: string }> {
  p.logger.info("Recovering from snapshot backend", { "snapshot-index": received.at });
  await old.backend.close();
  // Delete any other engines, to free space for the new one.
  await settleEngineDir(p.disk, received.snapDir, old.dir);
  const makeSpace = async (): Promise<void> => {
    p.logger.warn("deleting the old state to free space for the snapshot", {
      path: old.dir,
    });
    await dropEngineDir(p.disk, received.snapDir, old.dir);
  };
  const how = { stopping: p.stopping, makeSpace, withHistory: false };
  const { dir } = await importReceived(received, p, how);
  return { backend: await openReceived(received, o, p, dir, old.backend.meta), dir };
}

/** Builds Raft's initial state from a log and an engine that match. */
function raftBoot(contents: WalContents, backend: Backend): BootState {
  const { appliedIndex, confState } = backend.meta;
  const { base, entries, hardState } = contents;
  return {
    // If the applied index is higher than this commit index, Raft raises it in its first Ready.
    hardState,
    confState: confState ?? emptyBoot.confState,
    base: { index: base.index, term: base.term },
    entries,
    // The Raft loop applies the entries up to `base` before it lets Raft run.
    applied: index(Math.max(appliedIndex, base.index)),
  };
}
