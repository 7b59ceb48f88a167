// Finds a state or a run of versions: in the cluster while it has them, and otherwise in a storage.

import { CommandError, exitCode } from "../../../cli/index.ts";
import type { Screen } from "../../print/screen.ts";
import type { LiveCluster } from "./cluster.ts";
import type {
  AnswerPart,
  AskStorage,
  ClusterIds,
  KeyState,
  KeyVersion,
  Pages,
  Question,
  Selection,
  Snapshot,
  Source,
  StateOrigin,
  Target,
  UserChanges,
} from "./types.ts";

export interface PastOptions {
  readonly selection: Selection;
  /** Called only if the command needs the cluster. */
  readonly cluster: () => LiveCluster;
  readonly ask: AskStorage;
  /** What to do to get an archive. Undefined if `ask` has one. */
  readonly noArchive: string | undefined;
  readonly screen: Screen;
}

export class Past implements AsyncDisposable {
  readonly #o: PastOptions;
  /** The answers that are not read to their end. */
  readonly #open = new AsyncDisposableStack();
  /** One command may look the same target up several times. */
  readonly #shownWarnings = new Set<string>();
  #knowsTimes: boolean;

  constructor(options: PastOptions) {
    this.#o = options;
    this.#knowsTimes = options.noArchive === undefined;
  }

  get knowsTimes(): boolean {
    return this.#knowsTimes;
  }

  async state(wanted: Source): Promise<KeyState> {
    const { cluster, selection } = this.#o;
    if (wanted.kind === "backup" || wanted.kind === "file") return this.#stored(wanted);
    const revision = await this.#revisionOf(wanted);
    const live = revision === undefined ? undefined : await cluster().state(selection, revision);
    if (live !== undefined) return live;
    if (wanted.kind === "now") throw new Error("the current revision is never compacted");
    await this.#requireArchive(wanted);
    return this.#stored(wanted);
  }

  /** Two states. "Now" is pinned last, because opening a stored state can take minutes. */
  async states(from: Source, to: Source): Promise<[KeyState, KeyState]> {
    if (from.kind !== "now") return [await this.state(from), await this.state(to)];
    const later = await this.state(to);
    return [await this.state(from), later];
  }

  /** Every version that the cluster keeps: the keys at its oldest revision, and then all changes. */
  async *keptVersions(through: number): Pages {
    const { cluster, selection } = this.#o;
    const oldest = Math.min(await cluster().oldestRevision(selection), through);
    const { pages } = await this.state({ kind: "revision", revision: oldest });
    for await (const page of pages) {
      const older = page.filter((kv) => kv.modRevision < oldest);
      if (older.length > 0) yield older;
    }
    yield* cluster().versions(selection, oldest, through);
  }

  /** The versions that were made after the state of `origin`, which `source` led to. */
  async *versionsAfter(source: Target, origin: StateOrigin, through: number): Pages {
    const { cluster, selection } = this.#o;
    const oldest = await cluster().oldestRevision(selection);
    if (origin.revision < oldest) {
      await this.#requireArchive(source);
      const question = { source, selection, through: Math.min(oldest, through) };
      for await (const part of this.#ask({ kind: "follow", ...question })) {
        if (part.kind === "versions") yield part.page;
      }
    }
    yield* cluster().versions(selection, Math.max(origin.revision, oldest) + 1, through);
  }

  /** A snapshot's versions, and then its keys if they are wanted. */
  read(source: Snapshot, wantsKeys: boolean): AsyncIterable<AnswerPart> {
    const { selection } = this.#o;
    return this.#ask({ kind: "read", source, selection, wantsVersions: true, wantsKeys });
  }

  export(source: Target | Snapshot): AsyncIterable<AnswerPart> {
    // The cluster's own history does not tell which leases there were.
    if (source.kind === "revision" || source.kind === "time") {
      this.requireArchiveFor(`an export from a ${source.kind}`);
    }
    return this.#ask({ kind: "export", source, selection: this.#o.selection });
  }

  authored(revisions: string, ids: ClusterIds): AsyncIterable<AnswerPart> {
    return this.#ask({ kind: "authors", revisions, ...ids, selection: this.#o.selection });
  }

  without(changes: UserChanges): Promise<KeyState> {
    return this.#stateFrom({ kind: "without", ...changes, selection: this.#o.selection });
  }

  /** Refuses a time that may mean a revision from before a restore. */
  async ownRevision(target: Target): Promise<number> {
    if (target.kind === "revision") return target.revision;
    await this.#requireArchive(target);
    // The caller's replay compares the history with the cluster, and so would notice another's.
    const revision = await this.#locate(target.time, { isComparedLater: true });
    if (revision !== undefined) return revision;
    throw new CommandError(
      exitCode.error,
      `the archive cannot tell this cluster's revision at ${target.time}. That time is before the archive's start or its last gap, ` +
        "after its end, or the clocks disagreed. Name a time that quoin backup list shows, or a revision, which history --who shows",
    );
  }

  requireArchiveFor(what: string): void {
    const { noArchive } = this.#o;
    if (noArchive === undefined) return;
    throw new CommandError(exitCode.error, `${what} needs the archive: ${noArchive}`);
  }

  /** Milliseconds since the epoch, or 0 where the archive does not know. A failure is only a warning. */
  async timesOf(page: readonly KeyVersion[], ids: ClusterIds): Promise<Map<number, number>> {
    const revisions = [...new Set(page.map((kv) => kv.modRevision))];
    try {
      const parts = this.#knowsTimes ? this.#ask({ kind: "times", revisions, ...ids }) : [];
      for await (const part of parts) {
        if (part.kind !== "times") continue;
        return new Map(revisions.map((revision, i) => [revision, part.timesMs[i] ?? 0]));
      }
    } catch (error) {
      if (!(error instanceof CommandError) || error.code === exitCode.interrupted) throw error;
      this.#o.screen.note(`Times are left out: ${error.message}`);
      this.#knowsTimes = false;
    }
    return new Map();
  }

  /** Why the state may be of another cluster than the running one. Undefined if it is not. */
  async foreignness({
    name,
    clusterId,
    dataId,
    memberIds,
  }: StateOrigin): Promise<string | undefined> {
    const cluster = this.#o.cluster();
    const doubt = "It is from another cluster, or from before a restore or a recovery.";
    if (memberIds !== undefined) {
      const members = await cluster.memberIds();
      if (!memberIds.some((id) => members.includes(id)))
        return `${name} has none of this cluster's members. ${doubt}`;
    }
    const own = await cluster.ids(this.#o.selection);
    if (clusterId !== undefined && BigInt(`0x${clusterId}`) !== BigInt(`0x${own.clusterId}`))
      return `${name} has cluster ID ${clusterId}, and this cluster has ${own.clusterId}. ${doubt}`;
    if (dataId !== undefined && own.dataId !== undefined && dataId !== own.dataId)
      return `${name} has data with the ID ${dataId}, and this cluster's has ${own.dataId}. ${doubt}`;
    return undefined;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#open.disposeAsync();
  }

  /** 0 for now. Undefined if only a replay can tell. */
  async #revisionOf(source: Target | { kind: "now" }): Promise<number | undefined> {
    if (source.kind !== "time") return source.kind === "now" ? 0 : source.revision;
    await this.#requireArchive(source);
    return await this.#locate(source.time, { isComparedLater: false });
  }

  async #locate(time: string, how: { isComparedLater: boolean }): Promise<number | undefined> {
    const ids = await this.#o.cluster().ids(this.#o.selection);
    for await (const part of this.#ask({ kind: "locate", time, ...how, ...ids })) {
      if (part.kind === "origin") return part.origin.revision;
    }
    return undefined;
  }

  async #requireArchive(target: Target): Promise<void> {
    const { noArchive, cluster, selection } = this.#o;
    if (noArchive === undefined) return;
    const text =
      target.kind === "time"
        ? `only an archive knows the times of revisions. Name a revision, which the command history shows, or ${noArchive}`
        : `revision ${target.revision} was compacted, or is from before a restore. The cluster's oldest ` +
          `is ${await cluster().oldestRevision(selection)}. Name a backup or a snapshot file, or ${noArchive}`;
    throw new CommandError(exitCode.error, text);
  }

  #stored(source: Target | Snapshot): Promise<KeyState> {
    const { selection } = this.#o;
    const question = { source, selection, wantsVersions: false, wantsKeys: true };
    return this.#stateFrom({ kind: "read", ...question });
  }

  async #stateFrom(question: Question): Promise<KeyState> {
    const parts = this.#ask(question);
    this.#open.use(parts);
    const first = await parts.next();
    if (first.done || first.value.kind !== "origin") throw new Error("a state has no origin");
    async function* pages(): Pages {
      for await (const part of parts) if (part.kind === "keys") yield part.page;
    }
    return { origin: first.value.origin, pages: pages() };
  }

  /** The answer without progress and warnings, which are shown. */
  async *#ask(question: Question): AsyncGenerator<AnswerPart> {
    const { ask, screen } = this.#o;
    for await (const part of ask(question)) {
      if (part.kind === "progress") screen.progress(part);
      else if (part.kind !== "warning") yield part;
      else if (!this.#shownWarnings.has(part.text)) {
        this.#shownWarnings.add(part.text);
        screen.note(part.text);
      }
    }
  }
}
