// `client.watch`: raw watch streams, and watches that resume after a reconnect.

import type { Revision, WatchId } from "../core/types.ts";
import { type EtcdErrorCode, etcdErrorByText } from "../proto/client/index.ts";
import * as rpcpb from "../proto/gen/rpcpb.ts";
import { backOff } from "./back-off.ts";
import type { CallOptions, Calls } from "./calls.ts";
import { isEtcdError, RpcError } from "./errors.ts";
import { type Bytes, keyRange } from "./kv.ts";
import { methods } from "./methods.ts";
import { openBidi } from "./stream.ts";

export interface WatchOptions extends CallOptions {
  readonly prefix?: boolean;
  readonly fromKey?: boolean;
  readonly rangeEnd?: Bytes;
  /** The first revision to deliver. By default, only future changes are delivered. */
  readonly startRevision?: number;
  readonly prevKv?: boolean;
  readonly progressNotify?: boolean;
  readonly filters?: readonly rpcpb.FilterType[];
  /** Called with each stream that the watch opens. Use it to request progress notifications. */
  readonly onStream?: (stream: WatchStream) => void;
}

/** One gRPC watch stream with any number of watches; iterate for the answers (once). */
export interface WatchStream extends Disposable, AsyncIterable<rpcpb.WatchResponse> {
  create(request: Partial<rpcpb.WatchCreateRequest>): void;
  cancel(watchId: WatchId): void;
  /** Asks for the revision that all watches of the stream have reached. */
  progress(): void;
}

/** The server canceled a watch. `compactRevision` is above 0 if compaction was the cause. */
export class WatchCanceledError extends Error {
  override readonly name = "WatchCanceledError";
  readonly compactRevision: Revision;
  readonly response: rpcpb.WatchResponse;

  constructor(response: rpcpb.WatchResponse) {
    super(
      response.compactRevision > 0
        ? "etcdserver: mvcc: required revision has been compacted"
        : response.cancelReason,
    );
    this.response = response;
    this.compactRevision = response.compactRevision;
  }
}

export const isCompacted = (error: unknown): boolean =>
  error instanceof WatchCanceledError && error.compactRevision > 0;

/** The Watch service. */
export class Watch {
  readonly #client: Calls;

  constructor(client: Calls) {
    this.#client = client;
  }

  /** Opens a stream that does not reconnect. */
  async open(options?: CallOptions): Promise<WatchStream> {
    const stream = await openBidi(this.#client, methods.watch, options);
    const send = (request: Partial<rpcpb.WatchRequest>): void =>
      stream.send(rpcpb.newWatchRequest(request));
    return {
      create: (request) => send({ createRequest: rpcpb.newWatchCreateRequest(request) }),
      cancel: (watchId) => send({ cancelRequest: { watchId } }),
      progress: () => send({ progressRequest: {} }),
      [Symbol.asyncIterator]: () => stream[Symbol.asyncIterator](),
      [Symbol.dispose]: () => stream[Symbol.dispose](),
    };
  }

  /**
   * Watches a key or range. After a broken connection it resumes at the first revision it has not
   * delivered. Yields one `created` response, then events and any requested progress notifications.
   * Throws WatchCanceledError, RpcError or the signal's reason.
   */
  async *watch(key: Bytes, options: WatchOptions = {}): AsyncGenerator<rpcpb.WatchResponse> {
    let next = options.startRevision ?? 0;
    let announced = false;
    let logins = 0;
    for (;;) {
      try {
        using stream = await this.open(options);
        options.onStream?.(stream);
        stream.create({
          ...keyRange(key, options),
          startRevision: next as Revision,
          prevKv: options.prevKv ?? false,
          progressNotify: options.progressNotify ?? false,
          filters: [...(options.filters ?? [])],
        });
        for await (const response of stream) {
          if (response.canceled) {
            const refusal = refusalOf(response);
            if (logins++ < loginsMax && this.#client.forgetToken(refusal)) break;
            throw new WatchCanceledError(response);
          }
          if (response.created) {
            // A resumed watch must not start later than the first one would have.
            if (next === 0) next = (response.header?.revision ?? 0) + 1;
            logins = 0;
            if (announced) continue;
            announced = true;
          }
          const last = response.events.at(-1)?.kv?.modRevision;
          if (last !== undefined) next = last + 1;
          // A progress notification says that every event up to its revision has been sent.
          else if (!response.created) next = Math.max(next, (response.header?.revision ?? 0) + 1);
          yield response;
        }
      } catch (error) {
        if (!isBroken(error) && !isSlowDial(error, options)) throw error;
        if (isEtcdError(error, "Closed")) await backOff(closedPauseMs, options.signal);
      }
      await backOff(100, options.signal);
    }
  }
}

/** A closed cluster ends the connection with each refusal, so each attempt costs it a handshake. */
const closedPauseMs = 900;
/** How often in a row a watch may be refused for its token. */
const loginsMax = 3;

/** The name of the etcd error in a cancellation, if there is one. */
const refusalOf = ({ cancelReason }: rpcpb.WatchResponse): EtcdErrorCode | undefined =>
  etcdErrorByText(cancelReason.replace(/^rpc error: code = \w+ desc = /, ""));

/** The connection, not the watch, has ended. */
const isBroken = (error: unknown): boolean =>
  error instanceof RpcError && error.code === "Unavailable" && !isEtcdError(error, "NoLeader");

/**
 * Without a `timeoutMs`, DeadlineExceeded comes from the dial timeout, and the watch keeps trying.
 */
const isSlowDial = (error: unknown, { timeoutMs }: WatchOptions): boolean =>
  timeoutMs === undefined && error instanceof RpcError && error.code === "DeadlineExceeded";
