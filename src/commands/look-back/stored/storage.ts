// Answers questions from the files and the storage that this process can reach.

import { setTimeout as sleep } from "node:timers/promises";
import {
  ArchiveClock,
  type ArchiveStore,
  type BackupChoice,
  BackupError,
  type ClusterIds,
  checkEmpty,
  clusterPrefix,
  destinationFrom,
  FlagValues,
  type Job,
  Keyring,
  loggedSpans,
  named,
  type OwnHistories,
  type OwnSearch,
  openDestination,
  ownHistories,
  readGraph,
  Steps,
  soleCluster,
} from "../../../backup/reading/index.ts";
import { CommandError, exitCode, type Flags, goMessageOf } from "../../../cli/index.ts";
import { createLogger, exposeCollector } from "../../../io/index.ts";
import { garbageCounter } from "../../../lib/garbage-counter.ts";
import { quoinVersion } from "../../../lib/version.ts";
import { SnapshotError } from "../../../storage/snapshot/index.ts";
import type { AnswerPart, KeyVersion, Question, Target } from "../past/types.ts";
import type { Scratch } from "../scratch.ts";
import type { ReplayedArchive } from "./archive.ts";
import { type OwnArchive, readAuthors, readWithout } from "./authors.ts";
import { exporter } from "./export.ts";
import { givenDestination } from "./flags.ts";
import { StoredRange } from "./selection.ts";
import { readBackup, readFile, readSnapshot, type SnapshotReader } from "./snapshots.ts";

interface StorageOptions {
  readonly flags: Flags;
  readonly env: NodeJS.ProcessEnv;
  readonly scratch: Scratch;
  readonly signal: AbortSignal;
}

/** The times of the running cluster with these IDs. */
interface OwnClock extends ClusterIds, OwnHistories {
  readonly clock: ArchiveClock;
}

const noStorage = "no destination; name the backups' storage by --storage=URL";
const progressEveryMs = 500;
/** V8 alone lets over 64 MB of dead buffers pile up, so garbage is collected after this many bytes of rows. */
const garbageBytesMax = 4 << 20;
/** RocksDB's binding makes two buffers for each row, each with a finalizer. */
const bytesOfRow = 500;
const garbageOf = (page: readonly KeyVersion[]): number =>
  page.reduce((bytes, { key, value }) => bytes + bytesOfRow + key.length + value.length, 0);
/** An export sorts nothing, so it has room for more garbage. Collecting would otherwise take most of its time. */
const exportShare = 1 / 8;
const stepNames: Readonly<Record<string, { what: string; things?: string }>> = {
  "wait-for-log": { what: "Waiting for the archiver", things: "segments" },
  download: { what: "Loading the base" },
  replay: { what: "Replaying", things: "entries" },
};

/** It never writes to the storage. */
export class LocalStorage implements Disposable {
  readonly #o: StorageOptions;
  readonly #closing = new DisposableStack();
  /** What the storage's code has logged since the last part of an answer. */
  readonly #warnings: string[] = [];
  readonly #collect = exposeCollector();
  readonly #countGarbage = garbageCounter(garbageBytesMax, () => this.#collect({ type: "major" }));
  #progress: AnswerPart | undefined;
  #job: Promise<Job> | undefined;
  #clock: OwnClock | undefined;

  constructor(options: StorageOptions) {
    this.#o = options;
  }

  /** Throws CommandError, or the signal's reason. */
  async *ask(question: Question): AsyncGenerator<AnswerPart> {
    const { signal, scratch } = this.#o;
    try {
      for await (const part of this.#answer(question)) {
        signal.throwIfAborted();
        for (const text of this.#warnings.splice(0)) yield { kind: "warning", text };
        if ("page" in part) this.#countGarbage(garbageOf(part.page));
        yield part;
      }
    } catch (error) {
      signal.throwIfAborted();
      throw error instanceof CommandError ? error : (scratch.ifFull(error) ?? explained(error));
    }
  }

  async *#answer(question: Question): AsyncGenerator<AnswerPart> {
    const { scratch } = this.#o;
    if (question.kind === "times") {
      const { clock, warnings } = await this.#clockOf(question);
      this.#warnings.push(...warnings);
      const timesMs: number[] = [];
      for (const revision of question.revisions) timesMs.push(await clock.timeOf(revision));
      return yield { kind: "times", timesMs };
    }
    if (question.kind === "locate") {
      const { clock, isAmbiguous, warnings } = await this.#clockOf(question);
      // Without an answer the command replays the log, and that lookup asks which cluster is meant.
      if (isAmbiguous && !question.isComparedLater) return;
      const revision = await clock.revisionAt(Date.parse(question.time));
      if (revision === undefined) return;
      this.#warnings.push(...warnings);
      return yield { kind: "origin", origin: { name: "the archive", revision } };
    }
    if (question.kind === "authors") return yield* readAuthors(question, this.#own(question));
    if (question.kind === "without")
      return yield* readWithout(question, this.#own(question), scratch);
    const { source, selection } = question;
    const exported = exporter(selection, (rows) =>
      this.#onRead(
        rows.reduce((bytes, [, value]) => bytes + bytesOfRow + value.length, 0) * exportShare,
      ),
    );
    const read: SnapshotReader = (file, described) =>
      question.kind === "read"
        ? readSnapshot(file, described, question, scratch)
        : exported((bucket) => file.rows(bucket), described);
    if (source.kind === "file") {
      return yield* readFile(source.path, read, { scratch, keys: await this.#keys() });
    }
    if (source.kind === "backup") {
      const wanted = source.key === "newest" ? await this.#choice() : source.key;
      return yield* readBackup(wanted, read, await this.#open(), scratch);
    }
    await using archive = yield* this.#replayed(source, this.#history);
    if (question.kind === "export") return yield* archive.export(exported);
    const range = new StoredRange(selection);
    if (question.kind === "follow") return yield* archive.follow(range, question.through);
    yield { kind: "origin", origin: archive.origin };
    for await (const page of archive.keys(range)) yield { kind: "keys", page };
  }

  get #history(): string | undefined {
    return this.#o.flags.string("history") || undefined;
  }

  #ownSearch({ clusterId, dataId }: ClusterIds): OwnSearch {
    const lineage = this.#o.flags.string("lineage") || undefined;
    return { clusterId, dataId, lineage, history: this.#history };
  }

  /** For rows that are in no part of the answer. */
  #onRead(garbageBytes: number): void {
    this.#o.signal.throwIfAborted();
    this.#countGarbage(garbageBytes);
  }

  async *#replayed(
    target: Target,
    history: string | undefined,
  ): AsyncGenerator<AnswerPart, ReplayedArchive> {
    // A replay may wait for new segments. Their times need a new listing of the archive.
    this.#clock = undefined;
    // It loads the server's code.
    const { ReplayedArchive } = await import("./archive.ts");
    const search = { choice: await this.#choice(), history, job: await this.#open() };
    return yield* this.#withProgress(
      ReplayedArchive.open(target, search, this.#o.scratch.newPath()),
    );
  }

  #own(ids: ClusterIds): OwnArchive {
    return {
      spans: async (revision) => {
        const search = { ...this.#ownSearch(ids), revision };
        return loggedSpans(await this.#store(), search, await this.#open());
      },
      open: (history, revision) => this.#replayed({ kind: "revision", revision }, history),
      onPage: (page) => this.#onRead(garbageOf(page)),
    };
  }

  /** Yields the progress that the work's steps log. If the reader leaves, the result is disposed. */
  async *#withProgress<T extends AsyncDisposable>(work: Promise<T>): AsyncGenerator<AnswerPart, T> {
    let isTaken = false;
    const settled = work.then(
      () => true,
      () => true,
    );
    try {
      while (!(await Promise.race([settled, sleep(progressEveryMs, false, { ref: false })]))) {
        // A replay leaves dead buffers too.
        this.#collect({ type: "major" });
        if (this.#progress !== undefined) yield this.#progress;
      }
      isTaken = true;
      return await work;
    } finally {
      this.#progress = undefined;
      if (!isTaken)
        await work.then(
          (it) => it[Symbol.asyncDispose](),
          () => undefined,
        );
    }
  }

  #onStepLogged(line: string): void {
    const { step, bytes: done = 0, of: total = 0 } = JSON.parse(line);
    const shown = stepNames[step];
    if (shown !== undefined) this.#progress = { kind: "progress", ...shown, done, total };
  }

  #keys(): Promise<Keyring> {
    const identityFiles = this.#o.flags.strings("identity-file");
    const files = { recipients: [], recipientFiles: [], identityFiles };
    return Keyring.load(identityFiles.length > 0 ? files : undefined);
  }

  async #choice(): Promise<BackupChoice> {
    const { flags } = this.#o;
    const cluster = flags.changed("cluster")
      ? named("cluster", flags.string("cluster"))
      : await soleCluster((await this.#open()).destination);
    const lineage = flags.string("lineage");
    return { cluster, ...(lineage && { lineage }) };
  }

  #open(): Promise<Job> {
    this.#job ??= this.#newJob();
    return this.#job;
  }

  async #newJob(): Promise<Job> {
    const { flags, env, signal } = this.#o;
    const write = (line: string): void => {
      const { level: _l, ts: _t, msg, ...fields } = JSON.parse(line);
      this.#warnings.push([msg, ...Object.values(fields)].join(": "));
    };
    const logger = createLogger({ level: "warn", write });
    const keys = await this.#keys();
    const given = givenDestination(flags, env);
    // These commands take keys as arguments, so the advice must name the flag.
    if (given.size === 0) throw new BackupError("InvalidConfig", noStorage);
    const options = destinationFrom(given);
    this.#warnings.push(
      ...checkEmpty(new FlagValues(given), { kind: "past", destination: options }),
    );
    const destination = await openDestination(options, signal, env, logger);
    this.#closing.defer(() => destination.close());
    const steps = new Steps(createLogger({ write: (line) => this.#onStepLogged(line) }), Date.now);
    return { destination, keys, logger, signal, steps, nowMs: Date.now, version: quoinVersion };
  }

  async #store(): Promise<ArchiveStore> {
    const { namespace, name } = (await this.#choice()).cluster;
    return { ...(await this.#open()), prefix: clusterPrefix(namespace, name) };
  }

  async #clockOf({ clusterId, dataId }: ClusterIds): Promise<OwnClock> {
    if (this.#clock?.clusterId === clusterId && this.#clock.dataId === dataId) return this.#clock;
    const store = await this.#store();
    const search = this.#ownSearch({ clusterId, dataId });
    const own = ownHistories(await readGraph(store), search);
    this.#clock = { clusterId, dataId, ...own, clock: new ArchiveClock(store, own.histories) };
    return this.#clock;
  }

  [Symbol.dispose](): void {
    this.#closing.dispose();
  }
}

/** An error that is not expected stays as it is. */
function explained(error: unknown): unknown {
  if (!(error instanceof Error)) return error;
  const isExpected =
    error instanceof BackupError ||
    error instanceof SnapshotError ||
    error.name === "ReplayError" ||
    "syscall" in error;
  if (!isExpected) return error;
  // The refusal lists its candidates with the flags of a restore.
  const isChoice = error instanceof BackupError && error.code === "AmbiguousSource";
  const hint = isChoice ? "\nTo choose a backup here, write backup:KEY in place of --key=KEY." : "";
  return new CommandError(exitCode.error, goMessageOf(error) + hint);
}
