// Reads the archive at a target, by a replay in scratch space.

import {
  type ArchiveTarget,
  type BackupChoice,
  idsOf,
  type Job,
  readBatches,
} from "../../../backup/reading/index.ts";
import { discardReplay, findTarget, openArchive } from "../../../backup/restore/replay/index.ts";
import { createClock, createDisk, noFaults } from "../../../io/index.ts";
import { assert } from "../../../lib/assert.ts";
import type { Row } from "../../../ports/index.ts";
import {
  decodeLogEntry,
  mvccpb,
  type quoinpb,
  rpcpb,
  unpackEntries,
} from "../../../proto/index.ts";
import type { Replay } from "../../../server/index.ts";
import { openRocksEngine } from "../../../storage/backend/index.ts";
import { bucketsOf } from "../../../storage/snapshot/index.ts";
import type { AnswerPart, KeyVersion, Pages, StateOrigin, Target } from "../past/types.ts";
import { AuthorLog } from "./author-log.ts";
import type { Exporter } from "./export.ts";
import type { StoredRange } from "./selection.ts";

/** The replay's engine and recent values share the process's memory with the key index. */
const memtableBytes = 8 << 20;
const tierBytes = 4 << 20;
const pageBytes = 1 << 20;
const pageKeysMax = 1000;
/** With the authors of this many revisions, their versions are read at the end of a batch. */
const heldAuthorsMax = 50_000;

export interface ArchiveSearch {
  readonly choice: BackupChoice;
  readonly history: string | undefined;
  readonly job: Job;
}

async function find(target: ArchiveTarget, { choice, history, job }: ArchiveSearch) {
  const { store, resolved, warnings } = await findTarget(
    choice,
    { ...(history && { history }), ...target },
    job,
  );
  assert(resolved !== undefined, "a target is resolved or refused");
  for (const warning of warnings) job.logger.warn(String(warning));
  return { store, resolved };
}

export class ReplayedArchive implements AsyncDisposable {
  readonly origin: StateOrigin;
  readonly #replay: Replay;
  readonly #search: ArchiveSearch;
  readonly #discard: () => Promise<void>;

  private constructor(
    origin: StateOrigin,
    replay: Replay,
    search: ArchiveSearch,
    discard: () => Promise<void>,
  ) {
    this.origin = origin;
    this.#replay = replay;
    this.#search = search;
    this.#discard = discard;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#discard();
  }

  /** Rejects with BackupError. */
  static async open(source: Target, search: ArchiveSearch, dir: string): Promise<ReplayedArchive> {
    const { job } = search;
    const target =
      source.kind === "time" ? { targetTime: source.time } : { targetRevision: source.revision };
    const { store, resolved } = await find(target, search);
    const openEngine = (path: string) => openRocksEngine(path, { memtableBytes });
    const machine = { clock: createClock(), disk: createDisk(), faults: noFaults, openEngine };
    const { replay, reached } = await openArchive(store, resolved, {
      job,
      machine,
      dir,
      tierBytes,
    });
    const { revision, time, uncertain, history } = reached;
    if (uncertain !== undefined) {
      job.logger.warn(
        `The writes from ${uncertain.from} to ${uncertain.to} have no exact times. This state is from before them.`,
      );
    }
    const origin = { name: "the archive", revision, time, ...idsOf(resolved.history) };
    return new ReplayedArchive(origin, replay, { ...search, history }, () =>
      discardReplay(replay, machine, dir),
    );
  }

  async *keys({ key, rangeEnd }: StoredRange): Pages {
    const request = rpcpb.newRangeRequest({ key, rangeEnd, limit: 16 });
    for (let hasMore = true; hasMore;) {
      const { kvs, more } = await this.#range(request);
      const page = kvs.map((row) => mvccpb.decodeKeyValue(row));
      const last = page.at(-1);
      if (last === undefined) return;
      const fitting = Math.ceil(
        (pageBytes * kvs.length) / kvs.reduce((sum, row) => sum + row.length, 0),
      );
      request.key = Buffer.concat([last.key, Buffer.of(0)]);
      request.limit = Math.min(fitting, 4 * kvs.length, pageKeysMax);
      hasMore = more;
      yield page;
    }
  }

  async *export(exporter: Exporter): AsyncGenerator<AnswerPart> {
    const view = await this.#replay.state.backend.view("bulk");
    async function* rowsOf(name: string): AsyncGenerator<readonly Row[]> {
      for (const bucket of bucketsOf(view)) if (bucket.name === name) yield* bucket.rows();
    }
    try {
      yield* exporter(rowsOf, this.origin);
    } finally {
      await view.release();
    }
  }

  /** The rows are copied, because the backend reuses its memory. */
  async #range(request: rpcpb.RangeRequest): Promise<{ kvs: Uint8Array[]; more: boolean }> {
    const { state } = this.#replay;
    using held = new DisposableStack();
    held.defer(state.backend.hold());
    for (;;) {
      const found = state.kv.range(request);
      if (found.kind === "range")
        return { ...found, kvs: found.kvs.map((row) => Buffer.from(row)) };
      assert(found.kind === "missing", "the current revision can be read");
      await state.fetch(found.rows);
    }
  }

  /** Replays on, through this revision. The new versions are read before each compaction removes them. */
  async *follow(
    range: StoredRange,
    through: number,
    wantsAuthors = false,
  ): AsyncGenerator<AnswerPart> {
    const replay = this.#replay;
    let read = replay.position.revision;
    if (read >= through) return;
    const log = wantsAuthors ? new AuthorLog() : undefined;
    if (log) replay.observe((request, revision) => log.add(request, revision));
    const { store, resolved } = await find({ targetRevision: through }, this.#search);
    const { history, throughIndex } = resolved;
    const first = replay.position.index;
    for await (const batch of readBatches(store, history, replay.position, throughIndex)) {
      for (const end of [...indexesBeforeCompactions(batch), batch.last?.index ?? 0]) {
        // An entry makes at most one revision, so this stops at `through`.
        for (let { index, revision } = replay.position; index < end && revision < through;) {
          await replay.apply(batch, { index: Math.min(end, index + through - revision) });
          ({ index, revision } = replay.position);
        }
        const canWait = end === batch.last?.index && (log?.size ?? 0) < heldAuthorsMax;
        if (canWait && replay.position.revision < through) continue;
        for await (const page of this.#versionsAfter(read, range)) {
          const authors = log && page.map(({ modRevision }) => log.of(modRevision));
          yield authors ? { kind: "authored", page, authors } : { kind: "versions", page };
        }
        log?.forgetRevisions();
        read = replay.position.revision;
        if (read >= through) return;
      }
      const done = replay.position.index - first;
      const total = throughIndex - first;
      yield { kind: "progress", what: "Replaying", done, total, things: "entries" };
    }
    assert(false, "the log reaches a revision that was resolved");
  }

  async *#versionsAfter(revision: number, range: StoredRange): Pages {
    for await (const rows of this.#replay.state.backend.scanRev({ main: revision + 1, sub: 0 })) {
      const page = rows
        .map(
          ({ main, value }) =>
            ({ ...mvccpb.decodeKeyValue(Buffer.from(value)), modRevision: main }) as KeyVersion,
        )
        .filter(({ key }) => range.has(key));
      if (page.length > 0) yield page;
    }
  }
}

const compacts = ({ compaction, handover }: rpcpb.InternalRaftRequest): boolean =>
  compaction !== undefined || (handover?.revisionBump ?? 0) > 0;

const indexesBeforeCompactions = (batch: quoinpb.LogBatch): number[] =>
  unpackEntries(batch)
    .filter(({ data }) => data.length > 0 && compacts(decodeLogEntry(data)))
    .map(({ index }) => index - 1);
