// Reads states and versions from a running cluster, with requests that etcd has too.

import { setTimeout as sleep } from "node:timers/promises";
import { CommandError, exitCode } from "../../../cli/index.ts";
import { dataIdOf } from "../../../client/archive/index.ts";
import {
  type Client,
  isEtcdError,
  keyRange,
  type Revision,
  RpcError,
  type rpcpb,
  WatchCanceledError,
} from "../../../client/index.ts";
import type { ClusterIds, KeyState, KeyVersion, Selection } from "./types.ts";

/** How often a read goes on after its stream broke, without getting any further. */
const resumesMax = 5;
const resumeMs = 200;
const progressEveryMs = 100;
/** Without RangeStream, a page aims at this size. */
const pageBytes = 2 << 20;
const pageKeysMax = 10_000;

const rangeOf = ({ text, isPrefix }: Selection) => keyRange(text, { prefix: isPrefix });

const compactedMeanwhile = (revision: number): CommandError =>
  new CommandError(
    exitCode.error,
    `revision ${revision} was compacted while it was read. Nothing was changed. Run the command again`,
  );

export class LiveCluster {
  readonly #client: Client;
  readonly #signal: AbortSignal;
  #hasRangeStream = true;

  constructor(client: Client, signal: AbortSignal) {
    this.#client = client;
    this.#signal = signal;
  }

  /** The current revision, and the cluster's ID. It needs permission to read the selection. */
  async head(selection: Selection): Promise<{ revision: number; clusterId: string }> {
    const request = { key: rangeOf(selection).key, countOnly: true };
    const { header } = await this.#client.kv.range(request, { signal: this.#signal });
    return { revision: header?.revision ?? 0, clusterId: (header?.clusterId ?? 0n).toString(16) };
  }

  async ids(selection: Selection): Promise<ClusterIds> {
    // This read comes first, because it renews an expired login.
    const { clusterId } = await this.head(selection);
    const dataId = await dataIdOf(this.#client, { signal: this.#signal }).catch(
      (error: unknown) => {
        // Some releases of etcd tell their status only to root. They have no such ID.
        if (isEtcdError(error, "PermissionDenied")) return undefined;
        throw error;
      },
    );
    return { clusterId, dataId };
  }

  async memberIds(): Promise<string[]> {
    const { members } = await this.#client.cluster.memberList({ signal: this.#signal });
    return members.map(({ id }) => id.toString(16));
  }

  /** From the first member that answers a linearizable read, so that it has all acknowledged writes. */
  async *snapshot(selection: Selection): AsyncGenerator<rpcpb.SnapshotResponse> {
    const request = { key: rangeOf(selection).key, countOnly: true };
    const chosen = new AbortController();
    const signal = AbortSignal.any([this.#signal, chosen.signal]);
    const answers = this.#client.endpoints.map(async (endpoint) => {
      await this.#client.kv.range(request, { endpoint, signal });
      return endpoint;
    });
    const endpoint = await Promise.any(answers).catch(({ errors }: AggregateError) => {
      throw errors.find((it) => isEtcdError(it, "PermissionDenied")) ?? errors[0];
    });
    chosen.abort();
    yield* this.#client.maintenance.snapshot({ endpoint, signal: this.#signal });
  }

  /** Revision 0 pins the current one. Undefined if the revision is compacted. */
  async state(selection: Selection, revision: number): Promise<KeyState | undefined> {
    const request = { ...rangeOf(selection), revision: revision as Revision, countOnly: true };
    try {
      const { header, count } = await this.#client.kv.range(request, { signal: this.#signal });
      const pinned = revision || (header?.revision ?? 0);
      const clusterId = header?.clusterId.toString(16) ?? "";
      const origin = { name: "the cluster", revision: pinned, clusterId };
      return { origin, count, pages: this.#keys(selection, pinned) };
    } catch (error) {
      if (isEtcdError(error, "Compacted")) return undefined;
      if (!isEtcdError(error, "FutureRev")) throw error;
      const { revision: newest } = await this.head(selection);
      const text = `the cluster has no revision ${revision}: its newest is ${newest}`;
      throw new CommandError(exitCode.error, text);
    }
  }

  /** The oldest revision that can be read. Only a refused watch tells it. */
  async oldestRevision(selection: Selection): Promise<number> {
    if ((await this.state(selection, 1)) !== undefined) return 1;
    try {
      for await (const _ of this.#watch(selection, 1));
    } catch (error) {
      if (error instanceof WatchCanceledError && error.compactRevision > 0) {
        return error.compactRevision;
      }
      throw error;
    }
    throw new CommandError(exitCode.error, "the cluster did not tell its oldest revision");
  }

  /** The versions that the revisions `from` to `through` made, oldest first. */
  async *versions(
    selection: Selection,
    from: number,
    through: number,
  ): AsyncGenerator<KeyVersion[]> {
    // A stream can break between the fragments of a revision. `seen` versions of `next` were yielded.
    let next = from;
    let seen = 0;
    for (let resumes = 0; next <= through; resumes++) {
      let repeated = seen;
      try {
        for await (const { events, header, created } of this.#watch(selection, next)) {
          if (!created && events.length === 0 && (header?.revision ?? 0) >= through) return;
          const all = events.flatMap(({ kv }) => kv ?? []);
          const page = all.slice(repeated).filter((kv) => kv.modRevision <= through);
          repeated = Math.max(0, repeated - all.length);
          for (const { modRevision } of page) {
            [next, seen, resumes] = [modRevision, modRevision === next ? seen + 1 : 1, 0];
          }
          if (page.length > 0) yield page;
          if ((all.at(-1)?.modRevision ?? 0) > through) return;
        }
        throw new RpcError(14, "the member ended the watch", "");
      } catch (error) {
        if (error instanceof WatchCanceledError && error.compactRevision > 0) {
          throw compactedMeanwhile(next);
        }
        await this.#beforeResuming(error, resumes);
      }
    }
  }

  /** A member answers a progress request only once it has sent all events, so that marks the end. */
  async *#watch(selection: Selection, from: number): AsyncGenerator<rpcpb.WatchResponse> {
    using stream = await this.#client.watch.open({ signal: this.#signal, requireLeader: true });
    using timers = new DisposableStack();
    stream.create({ ...rangeOf(selection), startRevision: from as Revision, fragment: true });
    let isWaiting = false;
    for await (const response of stream) {
      if (response.canceled) throw new WatchCanceledError(response);
      if (response.created) {
        timers.use(setInterval(() => isWaiting && stream.progress(), progressEveryMs));
      }
      isWaiting = false;
      yield response;
      isWaiting = true;
    }
  }

  async *#keys(selection: Selection, revision: number): AsyncGenerator<KeyVersion[]> {
    const request = { ...rangeOf(selection), revision: revision as Revision };
    const options = { signal: this.#signal };
    let limit = 16;
    for (let resumes = 0; ; resumes++) {
      const isStream = this.#hasRangeStream && selection.isPrefix;
      try {
        const responses = isStream
          ? this.#client.kv.rangeStream(request, options)
          : [await this.#client.kv.range({ ...request, limit }, options)];
        let hasMore = false;
        for await (const { kvs, more } of responses) {
          const last = kvs.at(-1);
          if (last === undefined) continue;
          request.key = Buffer.concat([last.key, Buffer.of(0)]);
          [hasMore, resumes, limit] = [more, 0, nextLimit(kvs)];
          yield kvs;
        }
        if (isStream || !hasMore) return;
      } catch (error) {
        if (isEtcdError(error, "Compacted")) throw compactedMeanwhile(revision);
        const isUnknown = isStream && error instanceof RpcError && error.code === "Unimplemented";
        if (isUnknown) this.#hasRangeStream = false;
        else await this.#beforeResuming(error, resumes);
      }
    }
  }

  /** Throws the error unless another attempt may get further. */
  async #beforeResuming(error: unknown, resumes: number): Promise<void> {
    const isPassing =
      error instanceof RpcError &&
      (error.code === "Unavailable" || this.#client.forgetToken(error.etcd));
    if (!isPassing || resumes >= resumesMax) throw error;
    await sleep(resumeMs * 2 ** resumes, undefined, { signal: this.#signal });
  }
}

/** etcd counts the rest of the range for each page, so pages are as large as memory allows. */
function nextLimit(page: readonly KeyVersion[]): number {
  const bytes = page.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
  const fitting = Math.ceil((pageBytes * page.length) / bytes);
  return Math.min(fitting, 4 * page.length, pageKeysMax);
}
