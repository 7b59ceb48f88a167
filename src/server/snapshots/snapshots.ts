/**
 * Cuts the log, and receives and installs snapshots. See
 * src/server/snapshots/DESIGN.md#cutting-the-log and src/server/snapshots/DESIGN.md#installing-a-snapshot.
 */
import { decodeV2Store, type Member as MemberRecord } from "../../core/membership/index.ts";
import type { History } from "../../core/mvcc/index.ts";
import type { Message, Ready } from "../../core/raft/index.ts";
import type { ClusterId, Index, MemberId } from "../../core/types.ts";
import { index } from "../../core/types.ts";
import { assert } from "../../lib/assert.ts";
import { errorOf } from "../../lib/caught.ts";
import type { Faults, Logger } from "../../ports/index.ts";
import type { Backend } from "../../storage/backend/index.ts";
import type { Snapshotter } from "../../storage/snapshot/index.ts";
import type { Wal } from "../../storage/wal/index.ts";
import type { Applier } from "../apply/applier.ts";
import type { StateMachine } from "../apply/state-machine.ts";
import type { Holds } from "../archive/holds.ts";
import type { MemberOptions, MemberPorts } from "../options.ts";
import type { AskPeer, SnapshotForm } from "../transport.ts";
import { storeCopy } from "./copy.ts";
import {
  type Imported,
  importReceived,
  lackingSpace,
  openReceived,
  type Received,
  storeReceived,
  whileThereIsSpace,
} from "./install.ts";
import type { KeptLog } from "./kept-log.ts";
import { type LogPoint, Rota } from "./rota.ts";
import { OutgoingSnapshots } from "./sender.ts";
import { UnusedSnapshots } from "./unused-snapshots.ts";

interface SnapshotsOptions {
  readonly options: MemberOptions;
  readonly ports: MemberPorts;
  readonly id: MemberId;
  readonly clusterId: ClusterId;
  readonly state: StateMachine;
  readonly wal: Wal;
  readonly snapshotter: Snapshotter;
  readonly snapDir: string;
  /** The folder of the state's engine. */
  readonly engineDir: string;
  readonly applier: Applier;
  readonly askPeer: AskPeer;
  readonly keptLog: KeptLog;
  readonly holds: Pick<Holds, "floor" | "check">;
  /** The log begins above this index. */
  readonly base: number;
  readonly commitIndex: () => number;
}

/** What the snapshots need from the parts that are built after them. */
interface SnapshotsLinks {
  /** The storage version to write into snapshots, which all members can read. */
  readonly storageVersion: () => string;
  /** A snapshot has data of etcd's v2 API. Returns an error if the member must stop. */
  readonly onV2Data: () => Error | undefined;
  /** Called after a snapshot has replaced the state, before waiting readers continue. */
  readonly onInstalled: (before: readonly MemberRecord[]) => void;
}

/**
 * This many new segments (256 MiB) also trigger a cut, because large entries can fill the disk
 * before there are `snapshotCount` of them.
 */
const segmentsBetweenCuts = 4;

/**
 * Cuts by entry count are at least `snapshotCount` times this apart. Each cut flushes the engine,
 * and frequent flushes leave many small tables to merge.
 */
const pauseMsPerEntry = 1;

/** --max-snapshots: 0 keeps all of them. */
const snapshotsKept = (o: MemberOptions): number | undefined =>
  o.maxSnapshots === 0 ? Number.POSITIVE_INFINITY : o.maxSnapshots;

/** How far this member is with a snapshot of the leader. */
export interface SnapshotCopy {
  readonly step: "receive" | "install";
  readonly doneBytes: number;
  /** The stream does not say its length, so this is 0 while it is received. */
  readonly totalBytes: number;
  /** Since the step began. */
  readonly seconds: number;
}

export class Snapshots {
  copy: SnapshotCopy | undefined;
  readonly sender: OutgoingSnapshots;
  readonly #deps: SnapshotsOptions;
  #links!: SnapshotsLinks;
  readonly #logger: Logger;
  readonly #faults: Faults;
  /** A received snapshot is being installed: nothing is cut meanwhile. */
  #installing = false;
  #cutting: Promise<void> | undefined;
  /** The entries that make the next cut due are counted from this index. */
  #cutAt: number;
  #cutMs = Number.NEGATIVE_INFINITY;
  /** The log's `savedBytes` up to the entry that was applied when the last cut began. */
  #cutSavedBytes = 0;
  readonly #rota: Rota | undefined;
  #markerAt: number;
  /**
   * The log is kept from this index on. It is below the marker while followers or archivers need
   * the entries. It begins at 0, so the first tick deletes what an earlier process kept for followers.
   */
  #releasedAt = 0;
  /** The fewest segments since the end of the last cut. Segments found at the start count as new. */
  #segmentsKept = 1;
  #receiving = false;
  readonly #unused: UnusedSnapshots;
  #importing: Received | undefined;
  /** The key index of the last database that was loaded while it arrived, until its install. */
  #loaded: { readonly at: Index; readonly history: History } | undefined;
  #engineDir: string;
  readonly #stopping = new AbortController();

  constructor(options: SnapshotsOptions) {
    this.#deps = options;
    this.#logger = options.ports.logger;
    this.#faults = options.ports.faults;
    // Count from the start of the log, so that frequent restarts cannot postpone the cut forever.
    this.#cutAt = options.base;
    this.#markerAt = options.base;
    this.#engineDir = options.engineDir;
    const { snapshotCount: roundEntries, memtableBytes } = options.options;
    if (memtableBytes !== undefined) {
      const pauseMs = roundEntries * pauseMsPerEntry;
      this.#rota = new Rota(
        { id: options.id, roundEntries, memtableBytes, pauseMs },
        this.#point(),
      );
    }
    this.sender = new OutgoingSnapshots({
      ...options,
      engineDir: () => this.#engineDir,
      storageVersion: () => this.#links.storageVersion(),
    });
    this.#unused = new UnusedSnapshots({
      snapshotter: options.snapshotter,
      logger: this.#logger,
      appliedIndex: () => options.applier.appliedIndex,
      commitIndex: options.commitIndex,
    });
  }

  /** Must be called once, before any other method. */
  connect(links: SnapshotsLinks): void {
    this.#links = links;
  }

  /** The folder of the state's engine. An install changes it. */
  get engineDir(): string {
    return this.#engineDir;
  }

  /** Checks the log kept for followers, cuts if due, and releases what is no longer needed. */
  tick(): void {
    this.#deps.keptLog.check(this.#releasedAt);
    this.#deps.holds.check(this.#markerAt);
    this.maybeCut();
    const isIdle = this.#cutting === undefined && !this.#installing;
    if (isIdle && this.#releasable() > this.#releasedAt) this.#work(this.#release());
    if (!this.#receiving) void this.#unused.sweep();
    if (this.#loaded && !this.#deps.snapshotter.savedDatabases.includes(this.#loaded.at)) {
      this.#loaded = undefined;
    }
  }

  /** Call this when Raft has handled messages from peers. */
  stepped(messages: readonly Message[]): void {
    this.#unused.stepped(messages);
  }

  /** Starts a cut if the log has grown enough since the last one, or if the member's slot has begun. */
  maybeCut(): void {
    const applied = this.#deps.applier.appliedIndex;
    if (this.#cutting !== undefined || this.#installing) return;
    const { snapshotCount } = this.#deps.options;
    const nowMs = this.#deps.ports.clock.nowMs();
    const enough =
      this.#hasSlotBegun(nowMs) ||
      (applied - this.#cutAt >= snapshotCount &&
        nowMs - this.#cutMs >= snapshotCount * pauseMsPerEntry) ||
      this.#deps.wal.segmentCount >= this.#segmentsKept + segmentsBetweenCuts ||
      this.#isOverBudget();
    if (!enough || applied === this.#cutAt) return;
    this.#cutAt = applied;
    this.#cutMs = nowMs;
    this.#cutSavedBytes = this.#deps.wal.savedBytes - this.#deps.wal.bytesFrom(applied);
    this.#segmentsKept = Number.POSITIVE_INFINITY;
    this.#work(this.#cut());
  }

  #hasSlotBegun(nowMs: number): boolean {
    if (this.#rota === undefined) return false;
    const { state, wal } = this.#deps;
    const voters = state.backend.meta.confState?.voters ?? [];
    return this.#rota.advance(this.#point(), voters, wal.savedBytes - this.#cutSavedBytes, nowMs);
  }

  #point(): LogPoint {
    return { index: this.#deps.applier.appliedIndex, bytes: this.#deps.wal.savedBytes };
  }

  /** On a small disk, returns the running cut if the next one is already due. Never rejects. */
  overdueCut(): Promise<void> | undefined {
    return this.#isOverBudget() ? this.#cutting : undefined;
  }

  #isOverBudget(): boolean {
    const { options, wal } = this.#deps;
    if (options.diskBudget === undefined) return false;
    return wal.savedBytes - this.#cutSavedBytes >= options.diskBudget.cutBytes;
  }

  #work(cutting: Promise<void>): void {
    this.#cutting = cutting
      .catch((error: unknown) => this.#deps.ports.onFatal(errorOf(error)))
      .finally(() => {
        this.#segmentsKept = Math.min(this.#segmentsKept, this.#deps.wal.segmentCount);
        this.#cutting = undefined;
      });
  }

  async idle(): Promise<void> {
    await this.#cutting;
    await this.#unused.idle();
  }

  /** Aborts an install that is waiting for space. The next start resumes it. */
  stop(): void {
    this.#stopping.abort(new Error("the member is stopping"));
  }

  /** The order is fence, `.snap`, marker, segments (src/server/snapshots/DESIGN.md#cutting-the-log). */
  async #cut(): Promise<void> {
    const { state, wal, snapshotter, options } = this.#deps;
    const confState = state.backend.meta.confState;
    const fence = await state.backend.fence();
    const keptFrom = this.#deps.keptLog.catchupFrom(this.#deps.applier.appliedIndex);
    // After an install, entries may be applied while the write of their commit index is queued.
    const safe = Math.min(fence, wal.savedCommit);
    this.#cutAt = Math.min(this.#cutAt, safe);
    const at = index(Math.max(0, Math.min(safe, keptFrom)));
    if (at <= this.#markerAt || confState === undefined) return;
    const term = wal.termAt(at);
    assert(term !== undefined, `the log lacks the applied entry ${at}`);
    let hit = this.#faults.hit("raftBeforeSaveSnap");
    if (hit !== undefined) await hit;
    // The engine is at or beyond this index, so the current ConfState is recorded.
    await snapshotter.save({ data: new Uint8Array(0), metadata: { index: at, term, confState } });
    hit = this.#faults.hit("raftBeforeWALSaveSnaphot");
    if (hit !== undefined) await hit;
    await wal.saveSnapshot({ index: at, term, confState });
    hit = this.#faults.hit("raftAfterSaveSnap");
    if (hit !== undefined) await hit;
    this.#markerAt = at;
    await this.#release();
    await snapshotter.releaseTo(at, snapshotsKept(options));
    hit = this.#faults.hit("raftAfterWALRelease");
    if (hit !== undefined) await hit;
    this.#logger.info("saved snapshot to disk", { "snapshot-index": at });
  }

  #releasable(): number {
    const { keptLog, holds } = this.#deps;
    const needed = Math.min(keptLog.recentFrom(), keptLog.floor(this.#releasedAt), holds.floor());
    return Math.min(this.#markerAt, needed);
  }

  async #release(): Promise<void> {
    this.#releasedAt = Math.max(this.#releasedAt, this.#releasable());
    await this.#deps.wal.releaseTo(index(this.#releasedAt));
  }

  /** Stores a received database beside the engine, durably. */
  async receive(
    message: Message,
    body: AsyncIterable<Uint8Array>,
    form: SnapshotForm,
  ): Promise<void> {
    const at = index(message.snapshot?.metadata.index ?? 0);
    if (this.#receiving) throw new Error("another snapshot is being received");
    const hasV2Data = message.snapshot && decodeV2Store(message.snapshot.data)?.hasData;
    const refusal = hasV2Data && this.#links.onV2Data();
    if (refusal) {
      this.#deps.ports.onFatal(refusal);
      throw refusal;
    }
    this.#receiving = true;
    try {
      const { snapshotter, applier, options, ports, snapDir } = this.#deps;
      const deleting = this.#unused.sweep();
      if (deleting !== undefined) await deleting;
      // A received file stays until it is installed, and must leave space for the running import.
      const isTight = this.#importing && (await lackingSpace(this.#importing, ports, 1));
      if (isTight) throw new Error("no space: another snapshot waits to be installed");
      // Delete earlier files whose contents are already applied.
      await snapshotter.releaseDatabases(applier.appliedIndex);
      const count = this.#counter("receive");
      const chunks = whileThereIsSpace(body, ports.disk, snapDir, count);
      const received = { snapshotter, snapDir, at, snapshot: message.snapshot };
      const stored =
        form === "copy"
          ? await storeCopy(received, options, ports, chunks)
          : await storeReceived(received, ports, chunks);
      if (stored !== undefined) this.#loaded = stored.history && { at, history: stored.history };
      this.#unused.stored(message, at);
    } finally {
      this.#receiving = false;
      this.copy = undefined;
    }
  }

  #counter(step: SnapshotCopy["step"]): (doneBytes: number, totalBytes?: number) => void {
    const { clock } = this.#deps.ports;
    const begunMs = clock.nowMs();
    return (doneBytes, totalBytes = 0) => {
      this.copy = { step, doneBytes, totalBytes, seconds: (clock.nowMs() - begunMs) / 1000 };
    };
  }

  /**
   * Installs a received snapshot (src/server/snapshots/DESIGN.md#installing-a-snapshot). The old engine
   * serves until the new one is complete, and stays open until its last reader ends.
   */
  async install(rd: Ready): Promise<void> {
    const { state, wal, snapshotter, options, ports, applier, snapDir } = this.#deps;
    const snapshot = rd.snapshot;
    assert(snapshot !== undefined, "install without a snapshot");
    const { index: at, term, confState } = snapshot.metadata;
    let hit = this.#faults.hit("raftBeforeApplySnap");
    if (hit !== undefined) await hit;
    this.#logger.info("applying snapshot", { "incoming-snapshot-index": at });
    await applier.drained();
    await this.#cutting;
    this.#installing = true;
    await snapshotter.save(snapshot);
    hit = this.#faults.hit("raftBeforeWALSaveSnaphot");
    if (hit !== undefined) await hit;
    await wal.saveSnapshot({ index: at, term, confState }, true);
    await wal.save(rd.hardState, rd.entries);
    const received = { snapshotter, snapDir, at, snapshot };
    const imported = await this.#import(received);
    if (imported === undefined) return;
    const { dir, history = this.#takeLoaded(at) } = imported;
    const before = state.cluster.members();
    const old = { backend: state.backend, dir: this.#engineDir };
    const open = async () => {
      const backend = await openReceived(received, options, ports, dir, old.backend.meta);
      this.#engineDir = dir;
      this.#logger.info("applySnapshot: opened snapshot backend", { "snapshot-index": at });
      return backend;
    };
    await state.replace(open, history, this.#deps.clusterId, () => {
      this.#markerAt = at;
      this.#cutAt = at;
      this.#links.onInstalled(before);
      applier.jumpTo(at, term);
    });
    void this.#retire(old);
    this.#installing = false;
    this.#releasedAt = at;
    await wal.releaseTo(at);
    await snapshotter.releaseTo(at, snapshotsKept(options));
    hit = this.#faults.hit("raftAfterApplySnap");
    if (hit !== undefined) await hit;
    this.#logger.info("applied snapshot", { "snapshot-index": at });
  }

  #takeLoaded(at: Index): History | undefined {
    const loaded = this.#loaded;
    if (loaded?.at !== at) return undefined;
    this.#loaded = undefined;
    return loaded.history;
  }

  /** Undefined when the member stops before there is space for the new engine. */
  async #import(received: Received): Promise<Imported | undefined> {
    const { signal } = this.#stopping;
    this.#importing = received;
    try {
      return await importReceived(received, this.#deps.ports, {
        stopping: signal,
        withHistory: true,
        count: this.#counter("install"),
      });
    } catch (error) {
      if (signal.aborted && error === signal.reason) return undefined;
      throw error;
    } finally {
      this.#importing = undefined;
      this.copy = undefined;
    }
  }

  /** Closes a replaced engine when its last reader has ended, and deletes it. Never rejects. */
  async #retire(old: { readonly backend: Backend; readonly dir: string }): Promise<void> {
    try {
      await old.backend.retire();
      await this.#deps.ports.disk.removeAll(old.dir);
      this.#logger.info("removed the state before the snapshot", { path: old.dir });
    } catch (error) {
      const fields = { path: old.dir, error: String(error) };
      this.#logger.warn("cannot remove the state before the snapshot until the next start", fields);
    }
  }
}
