/**
 * The store operations that Lock and Election need. They call the v3 methods on behalf of the
 * client, so its token and permissions apply.
 */
import type { LeaseId, Revision } from "../../core/types.ts";
import { afterPrefix } from "../../lib/bytes/bytes.ts";
import { mvccpb, rpcpb } from "../../proto/index.ts";
import { Status, type StatusCode } from "../../rpc/index.ts";
import type { LocalClient, LocalFailure, LocalStream, Origin } from "../local/index.ts";
import { refusalTexts } from "../refusals.ts";

/** Ends a Lock or Election call with a gRPC status. */
export class RecipeError extends Error {
  override readonly name = "RecipeError";
  readonly code: StatusCode;

  constructor(code: StatusCode, message: string) {
    super(message);
    this.code = code;
  }
}

/**
 * etcd runs the recipes with its own client, whose errors lose their status. Their text is
 * therefore sent as Unknown (server/etcdserver/api/v3lock/lock.go). Quoin's own refusals keep their status.
 */
const passedOn = (failure: LocalFailure): RecipeError =>
  new RecipeError(
    failure.code === Status.cancelled ||
      failure.code === Status.deadlineExceeded ||
      refusalTexts.includes(failure.message)
      ? failure.code
      : Status.unknown,
    failure.message,
  );

/** Only the release of a contender's key is free of the user's cap. */
export interface RecipeClients {
  readonly capped: LocalClient;
  readonly uncapped: LocalClient;
}

export class RecipeStore {
  readonly #client: LocalClient;
  readonly #origin: Origin;
  readonly #signal: AbortSignal;

  constructor(client: LocalClient, origin: Origin, signal: AbortSignal) {
    this.#client = client;
    this.#origin = origin;
    this.#signal = signal;
  }

  /** A store whose operations are also cancelled by `signal`. */
  until(signal: AbortSignal): RecipeStore {
    return new RecipeStore(this.#client, this.#origin, AbortSignal.any([this.#signal, signal]));
  }

  /** Waits until `done` is called. Throws if the caller cancels first. */
  async wait(begin: (done: () => void) => void): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    const signal = this.#signal;
    signal.addEventListener("abort", resolve as () => void, { once: true });
    begin(resolve);
    if (signal.aborted) resolve();
    await promise;
    signal.removeEventListener("abort", resolve as () => void);
    if (signal.aborted) throw new RecipeError(Status.cancelled, "context canceled");
  }

  /** The oldest key below the prefix by create revision; or the newest that is at most `upTo`. */
  first(prefix: Uint8Array, upTo?: number): Promise<rpcpb.RangeResponse> {
    return this.#range({
      ...firstBelow(prefix),
      ...(upTo === undefined
        ? {}
        : {
            sortOrder: rpcpb.SortOrder.DESCEND,
            maxCreateRevision: upTo as Revision,
          }),
    });
  }

  /** The key that was the oldest below the prefix at a revision that this member has applied. */
  firstAt(prefix: Uint8Array, revision: Revision): Promise<rpcpb.RangeResponse> {
    return this.#range({ ...firstBelow(prefix), revision, serializable: true });
  }

  get(key: Uint8Array): Promise<rpcpb.RangeResponse> {
    return this.#range({ key });
  }

  async #range(request: Partial<rpcpb.RangeRequest>): Promise<rpcpb.RangeResponse> {
    const bytes = rpcpb.encodeRangeRequest(rpcpb.newRangeRequest(request));
    return rpcpb.decodeRangeResponse(await this.#unary("/etcdserverpb.KV/Range", bytes));
  }

  async delete(key: Uint8Array): Promise<rpcpb.DeleteRangeResponse> {
    const request = rpcpb.newDeleteRangeRequest({ key });
    return rpcpb.decodeDeleteRangeResponse(
      await this.#unary("/etcdserverpb.KV/DeleteRange", rpcpb.encodeDeleteRangeRequest(request)),
    );
  }

  async txn(request: Partial<rpcpb.TxnRequest>): Promise<rpcpb.TxnResponse> {
    const bytes = rpcpb.encodeTxnRequest(rpcpb.newTxnRequest(request));
    return rpcpb.decodeTxnResponse(await this.#unary("/etcdserverpb.KV/Txn", bytes));
  }

  /** Returns `id`, or grants a one-minute lease if it is 0, like etcd's sessions. */
  async lease(id: LeaseId): Promise<LeaseId> {
    if (id !== 0n) return id;
    const request = rpcpb.newLeaseGrantRequest({ ttl: sessionSeconds });
    const bytes = rpcpb.encodeLeaseGrantRequest(request);
    const answer = await this.#unary("/etcdserverpb.Lease/LeaseGrant", bytes);
    return rpcpb.decodeLeaseGrantResponse(answer).id;
  }

  /** Yields watch responses until the watch fails or the consumer stops iterating. */
  async *watch(
    request: Partial<rpcpb.WatchCreateRequest>,
  ): AsyncGenerator<rpcpb.WatchResponse, never> {
    const arrived: rpcpb.WatchResponse[] = [];
    let failure: LocalFailure | undefined;
    let wake = (): void => undefined;
    const stream: LocalStream = this.#client.stream("/etcdserverpb.Watch/Watch", this.#origin, {
      message: (parts) => {
        arrived.push(rpcpb.decodeWatchResponse(Buffer.concat(parts)));
        stream.readable = false;
        wake();
      },
      end: (why) => {
        failure = why ?? { code: Status.unavailable, message: "the watch ended" };
        wake();
      },
    });
    const stop = (): void => {
      failure ??= { code: Status.cancelled, message: "context canceled" };
      wake();
    };
    this.#signal.addEventListener("abort", stop, { once: true });
    const createRequest = rpcpb.newWatchCreateRequest(request);
    stream.write(rpcpb.encodeWatchRequest(rpcpb.newWatchRequest({ createRequest })));
    try {
      for (;;) {
        const response = arrived.shift();
        if (response !== undefined) {
          throwIfCanceled(response);
          yield response;
          continue;
        }
        if (failure !== undefined) throw passedOn(failure);
        stream.readable = true;
        await new Promise<void>((resolve) => {
          wake = resolve;
        });
      }
    } finally {
      this.#signal.removeEventListener("abort", stop);
      stream.cancel();
    }
  }

  /** Waits until every key below the prefix that was created before `revision` is deleted. */
  async untilOldestIs(prefix: Uint8Array, revision: number): Promise<void> {
    for (;;) {
      const found = await this.first(prefix, revision - 1);
      const [before] = found.kvs;
      if (before === undefined) return;
      await this.#untilDeleted(before.key, found.header?.revision ?? 0);
    }
  }

  async #untilDeleted(key: Uint8Array, revision: number): Promise<void> {
    for await (const { events } of this.watch({ key, startRevision: revision as Revision })) {
      if (events.some((e) => e.type === mvccpb.EventType.DELETE)) return;
    }
  }

  #unary(path: string, request: Uint8Array): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      const signal = this.#signal;
      const giveUp = this.#client.unary(path, request, this.#origin, (failure, parts = []) => {
        signal.removeEventListener("abort", abort);
        if (failure === undefined) resolve(Buffer.concat(parts));
        else reject(passedOn(failure));
      });
      const abort = (): void => {
        giveUp();
        reject(new RecipeError(Status.cancelled, "context canceled"));
      };
      if (signal.aborted) abort();
      else signal.addEventListener("abort", abort, { once: true });
    });
  }
}

/** etcd client/v3/concurrency: the time to live of a session that names no lease. */
const sessionSeconds = 60;

/** The oldest key below a prefix, as a range. */
export const firstBelow = (prefix: Uint8Array): Partial<rpcpb.RangeRequest> => ({
  key: prefix,
  rangeEnd: prefixEnd(prefix),
  limit: 1,
  sortOrder: rpcpb.SortOrder.ASCEND,
  sortTarget: rpcpb.SortTarget.CREATE,
});

/** The range end of a prefix. The prefix ends with "/", so its last byte cannot overflow. */
export const prefixEnd = (prefix: Uint8Array): Uint8Array => afterPrefix(prefix) as Uint8Array;

/** Throws if the watch was rejected or its revision was compacted. */
function throwIfCanceled(response: rpcpb.WatchResponse): void {
  if (!response.canceled) return;
  const message =
    response.compactRevision !== 0
      ? "etcdserver: mvcc: required revision has been compacted"
      : response.cancelReason || "etcdserver: mvcc: required revision is a future revision";
  throw new RecipeError(Status.unknown, message);
}
