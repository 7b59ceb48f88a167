/** Serves client reads: ranges, read-only txns, hashes and snapshots. */
import {
  type HashJob,
  hasRevisionFilters,
  isDefaultOrder,
  type RangeRequest,
  type RangeResult,
  type TxnRequest,
  type TxnResult,
} from "../../core/mvcc/index.ts";
import { type Revision, revision } from "../../core/types.ts";
import type { BufferPool } from "../../lib/bytes/buffer-pool.ts";
import type { Clock, Row } from "../../ports/index.ts";
import { EtcdError } from "../../proto/index.ts";
import type { BackendView } from "../../storage/backend/index.ts";
import { exportSnapshot, hashDatabase } from "../../storage/snapshot/index.ts";
import type { CompactionHashes } from "../apply/compaction-hashes.ts";
import { etcdError } from "../apply/core-errors.ts";
import type { StateMachine } from "../apply/state-machine.ts";
import type { Caller } from "../caller.ts";
import { accountOf } from "../fair-share/client.ts";
import type { TurnShare } from "../fair-share/turn-share.ts";
import type { Measures } from "../measures.ts";
import type { ReadIndexRounds } from "../raft/read-index.ts";
import type { Reply } from "../requests.ts";
import { HashRuns } from "./hash-runs.ts";
import { ReadTurns } from "./read-turns.ts";
import { SnapshotHash } from "./snapshot-hash.ts";

/** Only a read of more keys names itself to the turn meter, which reads the clock. */
const namedKeys = 100;

/** A snapshot for Maintenance.Snapshot. The caller must release it. */
export interface SnapshotSource {
  readonly sizeBytes: number;
  /** The least that the keys took of the quota when the view had been opened. */
  readonly liveBytes: number;
  /** The last entry that the snapshot includes. */
  readonly index: number;
  readonly term: number;
  /** The ID of the data. Empty if it has none. */
  readonly id: string;
  /** True once the member's state was replaced. Only readers then keep the old one on disk. */
  isReplaced(): boolean;
  /** The file, followed by its SHA-256. It can be read only once. Each chunk may be given back to `pool`. */
  chunks(pool?: BufferPool): AsyncIterable<Uint8Array>;
  /** Available after all chunks have been read. */
  facts(): SnapshotFacts;
  release(): Promise<void>;
}

/** Values that a member restored from the snapshot must report too. */
interface SnapshotFacts {
  readonly revision: number;
  /** 0 when never compacted. */
  readonly compactRevision: number;
  /** HashKV at that revision, with that compact revision. */
  readonly hashKv: number;
  /** The keys that exist at that revision. */
  readonly keys: number;
}

export interface HashKvResult {
  readonly hash: number;
  readonly hashRevision: Revision;
  readonly compactRevision: number;
  readonly currentRevision: Revision;
}

interface ReadsOptions {
  readonly state: StateMachine;
  readonly rounds: ReadIndexRounds;
  readonly clock: Clock;
  readonly measures: Measures;
  readonly turns: TurnShare;
  readonly crc32c: (bytes: Uint8Array, seed: number) => number;
  /** The hashes of past compactions, if any are kept. */
  readonly hashes: CompactionHashes | undefined;
  /** The storage version to write into snapshots. */
  readonly storageVersion: () => string;
}

export class Reads {
  readonly #deps: ReadsOptions;
  readonly #state: StateMachine;
  readonly #clock: Clock;
  readonly #turns: ReadTurns;
  readonly #hashRuns: HashRuns;

  constructor(options: ReadsOptions) {
    this.#deps = options;
    this.#state = options.state;
    this.#clock = options.clock;
    this.#turns = new ReadTurns(options);
    this.#hashRuns = new HashRuns(options);
  }

  /** The longest current wait of a range or a read-only txn for values from the disk. */
  get diskWaitMs(): number {
    return this.#turns.diskWaitMs;
  }

  /** Fails the reads that wait for the disk. Clients repeat a range at another member. */
  steppedAside(): void {
    this.#turns.refuseFetching();
  }

  /** Call this periodically. It frees what reads hold for callers that have left. */
  sweep(): void {
    this.#deps.rounds.dropAbandoned();
    this.#hashRuns.sweep();
  }

  /** A long range takes several turns, all at the same revision. */
  range(request: RangeRequest, reply: Reply<RangeResult>, caller?: Caller): void {
    const { kv, keysOfTurn } = this.#state;
    const { measures } = this.#deps;
    let begunMs = 0;
    let visits = 0;
    const measured: Reply<RangeResult> = (error, result) => {
      const seconds = (this.#clock.nowMs() - begunMs) / 1000;
      if (error === undefined) measures.rangeOk.observe(seconds);
      else if (begunMs > 0) measures.rangeFailed.observe(seconds);
      // `visits` is an upper bound, and `count` includes the keys beyond a limit.
      if (result !== undefined)
        accountOf(caller)?.visited(Math.max(Math.min(visits, result.count), result.kvs.length));
      reply(error, result);
    };
    this.#turns.run<RangeResult>("Range", request.serializable, measured, caller, (gatherer) => {
      begunMs = this.#clock.nowMs();
      const isFew = !this.#mayBeLong(request, Math.min(namedKeys, keysOfTurn));
      visits = isFew ? 0 : kv.visits({ range: request });
      if (visits > namedKeys) measures.turns?.doing("range");
      const isShort = visits <= keysOfTurn;
      const outcome = isShort ? kv.ifSmall(() => kv.range(request)) : undefined;
      return outcome ?? kv.rangeInTurns(request, keysOfTurn, gatherer);
    });
  }

  /** Runs a slice of other long work for a reader in a later turn, in line with the long reads. */
  inLine(slice: () => void, caller?: Caller): void {
    this.#deps.turns.slice(accountOf(caller), slice, true);
  }

  /** A txn without writes does not pass through the log. */
  readTxn(
    request: TxnRequest,
    serializable: boolean,
    reply: Reply<TxnResult>,
    caller?: Caller,
  ): void {
    const { kv, keysOfTurn } = this.#state;
    let visits = 0;
    const counted: Reply<TxnResult> = (error, result) => {
      if (result !== undefined) accountOf(caller)?.visited(Math.ceil(visits));
      reply(error, result);
    };
    this.#turns.run<TxnResult>("ReadonlyTxn", serializable, counted, caller, (gatherer) => {
      visits = kv.visits({ txn: request });
      if (visits > namedKeys) this.#deps.measures.turns?.doing("range");
      const outcome = visits <= keysOfTurn ? kv.ifSmall(() => kv.txn(request)) : undefined;
      return outcome ?? kv.readInTurns(request, keysOfTurn, gatherer);
    });
  }

  /** A cheap test for ranges that may visit more than `keys` keys. */
  #mayBeLong(r: RangeRequest, keys: number): boolean {
    if (r.rangeEnd.byteLength === 0) return false;
    // A count looks at the keys that have changed since its revision.
    if (r.revision > 0 || this.#state.backend.meta.unfinished !== undefined) return true;
    if (r.countOnly) return false;
    return r.limit <= 0 || r.limit > keys || !isDefaultOrder(r) || hasRevisionFilters(r);
  }

  /** HashKV at a revision (0: current), over rows on disk and in memory. */
  async hashKv(at: number, caller?: Caller): Promise<HashKvResult> {
    await this.#whole();
    throwIfLeft(caller);
    const { kv } = this.#state;
    if (at < 0) {
      // For a negative revision, etcd hashes no rows and echoes the revision.
      const { revision: currentRevision, compactRevision } = kv;
      const hash = this.#deps.crc32c(Buffer.from("key"), 0);
      return { hash, hashRevision: at as Revision, compactRevision, currentRevision };
    }
    const known = at === 0 ? undefined : this.#deps.hashes?.at(at);
    if (known !== undefined) {
      const { hash, compactRevision } = known;
      return { hash, hashRevision: at as Revision, compactRevision, currentRevision: kv.revision };
    }
    const job = kv.hashKv(at);
    if (job.kind === "error") throw etcdError(job.code);
    return {
      hash: await this.#hashRuns.digest(job, caller),
      hashRevision: job.revision,
      compactRevision: job.compactRevision,
      currentRevision: job.currentRevision,
    };
  }

  /** Hashes everything that a snapshot would hold, from one consistent view. */
  async hash(caller?: Caller): Promise<{ readonly hash: number; readonly revision: Revision }> {
    await this.#whole();
    const begun = this.#clock.nowMs();
    const view = await this.#state.backend.view("bulk");
    try {
      const hash = await hashDatabase(view, this.#deps.crc32c, () => throwIfLeft(caller));
      this.#deps.measures.hash.observe((this.#clock.nowMs() - begun) / 1000);
      return { hash, revision: view.meta.revision };
    } finally {
      await view.release();
    }
  }

  /**
   * The state as a bbolt file, pinned until released. HashKV is computed while it is read. `onOpened`
   * gets the applied index as soon as the state is fixed.
   */
  async snapshot(onOpened?: (index: number) => void): Promise<SnapshotSource> {
    const begun = this.#clock.nowMs();
    const { view, job, keys } = await this.#hashedView();
    const liveBytes = this.#state.kv.liveRowBytes;
    onOpened?.(view.meta.appliedIndex);
    const hash = new SnapshotHash({ job, view, kv: this.#state.kv, clock: this.#clock });
    const release = async (): Promise<void> => {
      this.#deps.measures.backendSnapshot.observe((this.#clock.nowMs() - begun) / 1000);
      await hash.abort();
      await view.release();
    };
    try {
      const file = await exportSnapshot(view, { storageVersion: this.#deps.storageVersion() });
      const onRevisions = (rows: readonly Row[]): void => {
        this.#deps.measures.turns?.doing("snapshot");
        hash.sent(rows);
      };
      return {
        sizeBytes: file.sizeBytes,
        index: view.meta.appliedIndex,
        term: view.meta.appliedTerm,
        id: view.meta.identity?.id ?? "",
        isReplaced: () => view.isRetired,
        async *chunks(pool) {
          yield* file.chunks({ withSha256: true, onRevisions, pool });
          await hash.finish();
        },
        facts: () => ({
          revision: job.revision,
          compactRevision: Math.max(0, job.compactRevision),
          hashKv: job.digest(),
          keys,
        }),
        liveBytes,
        release,
      };
    } catch (error) {
      await release();
      throw error;
    }
  }

  /**
   * Opens a view and starts a HashKV of exactly that view. Later compactions do not affect the
   * hash, because a pin taken first keeps the index entries that the hash depends on.
   */
  async #hashedView(): Promise<{ view: BackendView; job: HashJob; keys: number }> {
    for (;;) {
      await this.#whole();
      const { backend, kv } = this.#state;
      const pin = kv.pin(revision(Math.max(kv.compactRevision, 1)));
      try {
        const view = await backend.view("bulk");
        const { meta } = view;
        const compacted = Math.max(meta.scheduledCompactRevision, meta.finishedCompactRevision);
        const isSame = backend === this.#state.backend && !this.#state.restoring;
        const job = isSame ? kv.hashKv(meta.revision, compacted || -1) : undefined;
        if (job?.kind === "hash") return { view, job, keys: kv.keyCountAt(meta.revision) };
        await view.release();
        if (job !== undefined) throw etcdError(job.code);
        // A snapshot has replaced the state, so try again.
      } finally {
        pin.release();
      }
    }
  }

  #whole(): Promise<void> {
    return new Promise((resolve) => this.#state.whenWhole(resolve));
  }
}

function throwIfLeft(caller: Caller | undefined): void {
  if (caller?.ended) throw new EtcdError("Canceled");
}
