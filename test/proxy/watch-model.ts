// A cluster and its watch clients around the proxy's merged watches, with every delay under a seed's
// control. The clients check each response against the cluster's history.

import assert from "node:assert/strict";
import type { Revision, WatchId } from "../../src/core/types.ts";
import { mvccpb, rpcpb } from "../../src/proto/index.ts";
import type { UpstreamHead } from "../../src/proxy/upstream.ts";
import { type WatchCall, watchRequest } from "../../src/proxy/watch/merger.ts";
import { CallFailure, type CallSink } from "../../src/rpc/client/index.ts";
import type { MessageBytes, StreamCall } from "../../src/rpc/index.ts";

type Response = Partial<rpcpb.WatchResponse>;
type Request = rpcpb.WatchCreateRequest;

export class History {
  /** The keys that each revision has written. Revision 1 is empty. */
  readonly writes: string[][] = [[], []];
  compacted = 0;
  /** Tokens that members refuse. */
  readonly expired = new Set<string>();

  get revision(): number {
    return this.writes.length - 1;
  }

  /** The value names the token and the option that the member saw, so a wrong feed shows. */
  events(request: Request, token: string, from: number, to: number): mvccpb.Event[] {
    const start = String(Buffer.from(request.key));
    const end = String(Buffer.from(request.rangeEnd));
    const value = Buffer.from(`${token} ${request.prevKv}`);
    return this.writes.slice(from, to + 1).flatMap((keys, at) =>
      keys
        .filter((key) => (end === "" ? key === start : key >= start && key < end))
        .map((key) => {
          const modRevision = (from + at) as Revision;
          return mvccpb.newEvent({
            kv: mvccpb.newKeyValue({ key: Buffer.from(key), value, modRevision }),
          });
        }),
    );
  }
}

/** One stream on a member that may lag. */
export class MemberStream implements WatchCall {
  readonly isCongested = false;
  isOpen = true;
  readonly watches = new Map<WatchId, { request: Request; next: number; isEnded: boolean }>();
  readonly #history: History;
  readonly #token: string;
  readonly #sink: CallSink;
  readonly #requests: rpcpb.WatchRequest[] = [];
  readonly #responses: Response[] = [];
  #revision: number;

  constructor(history: History, head: UpstreamHead, sink: CallSink, lag: number) {
    this.#history = history;
    this.#token = head.metadata["token"] ?? "";
    this.#sink = sink;
    this.#revision = Math.max(1, history.compacted, history.revision - lag);
  }

  send(bytes: Uint8Array): void {
    this.#requests.push(rpcpb.decodeWatchRequest(bytes));
  }

  taken(): void {}

  cancel(): void {
    this.isOpen = false;
  }

  break(): void {
    this.isOpen = false;
    this.#sink.end(new CallFailure(14, "lost"), new Map());
  }

  /** Applies the log, and sends each watch up to `batch` revisions. */
  apply(batch: number): void {
    this.#revision = this.#history.revision;
    for (const [watchId, watch] of this.watches) {
      if (watch.isEnded || watch.next > this.#revision) continue;
      if (watch.next < this.#history.compacted) {
        watch.isEnded = true;
        this.#say({
          watchId,
          canceled: true,
          compactRevision: this.#history.compacted as Revision,
        });
        continue;
      }
      const to = Math.min(this.#revision, watch.next + batch - 1);
      const events = this.#history.events(watch.request, this.#token, watch.next, to);
      watch.next = to + 1;
      const parts = watch.request.fragment ? events.map((it) => [it]) : [events];
      for (const [at, part] of parts.entries()) {
        if (part.length > 0) this.#say({ watchId, events: part, fragment: at < parts.length - 1 });
      }
    }
  }

  notify(): void {
    for (const [watchId, watch] of this.watches) {
      if (watch.request.progressNotify && this.#isSynced(watch)) this.#say({ watchId });
    }
  }

  serve(): boolean {
    const { createRequest: request, cancelRequest, progressRequest } = this.#requests.shift() ?? {};
    const watches = [...this.watches.values()];
    if (request && this.#history.expired.has(this.#token)) {
      this.#say({ watchId: -1 as WatchId, created: true, canceled: true, cancelReason: "token" });
    } else if (request) {
      const next = request.startRevision || this.#revision + 1;
      this.watches.set(request.watchId, { request, next, isEnded: false });
      this.#say({ watchId: request.watchId, created: true });
    } else if (cancelRequest && this.watches.delete(cancelRequest.watchId)) {
      this.#say({ watchId: cancelRequest.watchId, canceled: true });
    } else if (progressRequest && watches.length > 0 && watches.every((it) => this.#isSynced(it))) {
      this.#say({ watchId: -1 as WatchId });
    }
    return (request ?? cancelRequest ?? progressRequest) !== undefined;
  }

  deliver(): boolean {
    const response = this.isOpen && !this.#sink.backlogged && this.#responses.shift();
    if (response) this.#sink.message(rpcpb.encodeWatchResponse(rpcpb.newWatchResponse(response)));
    return Boolean(response);
  }

  #isSynced({ next, request }: { next: number; request: Request }): boolean {
    return next > this.#revision && this.#revision >= request.startRevision;
  }

  #say(response: Response): void {
    const header = rpcpb.newResponseHeader({ revision: this.#revision as Revision });
    this.#responses.push({ header, ...response });
  }
}

interface ClientWatch {
  readonly request: Request;
  /** It has been told of everything below this revision. */
  next: number;
  isCancelled: boolean;
  isCompacted: boolean;
}

/** It stops being writable at this many unread responses. */
export const unreadMax = 3;

/** A client's stream, as the proxy's server would present it. */
export class WatchClient {
  readonly path = "/etcdserverpb.Watch/Watch";
  readonly deadlineMs = Number.POSITIVE_INFINITY;
  readonly metadata = { get: (name: string) => (name === "token" ? this.token : undefined) };
  onMessage: StreamCall["onMessage"];
  onCancel: StreamCall["onCancel"];
  onDrain: StreamCall["onDrain"];
  readonly token: string;
  readonly watches = new Map<WatchId, ClientWatch>();
  readonly unread: rpcpb.WatchResponse[] = [];
  ended = false;
  readonly #history: History;
  readonly #unsent: Uint8Array[] = [];
  readonly #creating: Request[] = [];
  #fragments: rpcpb.WatchResponse[] = [];
  #isPaused = false;
  /** The revision of the last answer to a progress request for the whole stream. */
  progress = 0;

  constructor(history: History, token: string) {
    this.#history = history;
    this.token = token;
  }

  get writable(): boolean {
    return !this.ended && this.unread.length < unreadMax;
  }

  send(message: MessageBytes): void {
    assert(!this.ended, "a response after the end");
    const bytes = message instanceof Uint8Array ? message : Buffer.concat(message);
    this.unread.push(rpcpb.decodeWatchResponse(bytes));
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
  }

  end(): void {
    this.ended = true;
  }

  fail(code: number): void {
    assert.equal(code, 14, "a client resumes only after Unavailable");
    this.ended = true;
  }

  ask(request: Partial<rpcpb.WatchRequest>): void {
    if (request.createRequest) this.#creating.push(request.createRequest);
    const watch = request.cancelRequest && this.watches.get(request.cancelRequest.watchId);
    if (watch) watch.isCancelled = true;
    this.#unsent.push(watchRequest(request));
  }

  write(): boolean {
    const bytes = !this.ended && !this.#isPaused && this.#unsent.shift();
    if (bytes) this.onMessage?.(bytes);
    return Boolean(bytes);
  }

  read(): boolean {
    const response = this.unread.shift();
    if (response === undefined) return false;
    if (this.unread.length === unreadMax - 1) this.onDrain?.();
    const before = this.#fragments[0];
    assert(!before || before.watchId === response.watchId, "a response between fragments");
    const wantsFragments = this.watches.get(response.watchId)?.request.fragment;
    assert(!wantsFragments || response.events.length <= 1, "a response was not split");
    this.#fragments.push(response);
    if (response.fragment) return true;
    this.#check({ ...response, events: this.#fragments.splice(0).flatMap((it) => it.events) });
    return true;
  }

  /** Call it when everything has been delivered. */
  checkComplete(): void {
    assert.deepEqual(this.#creating, [], "a request was not acknowledged");
    for (const watch of this.watches.values()) {
      assert(!watch.isCancelled, "a cancellation was not confirmed");
      if (!watch.isCompacted) this.#advance({ ...watch }, this.#history.revision, []);
    }
  }

  #check(response: rpcpb.WatchResponse): void {
    const { watchId, events } = response;
    const revision = response.header?.revision ?? 0;
    const watch = this.watches.get(watchId);
    if (response.created) {
      const request = this.#creating.shift() as Request;
      if (response.canceled) return void assert.equal(watchId, -1);
      assert(watch === undefined && [0, watchId].includes(request.watchId), `the ID ${watchId}`);
      const next = request.startRevision || revision + 1;
      this.watches.set(watchId, { request, next, isCancelled: false, isCompacted: false });
    } else if (watchId === -1) {
      this.progress = revision;
      for (const each of this.watches.values()) {
        // One that starts in the future needs no word.
        const isLater = each.next === each.request.startRevision && each.next > revision;
        if (!each.isCancelled && !isLater) this.#progressed(each, revision);
      }
    } else if (watch === undefined) assert.fail(`a response for the unknown ID ${watchId}`);
    else if (response.compactRevision > 0) {
      assert(watch.next < response.compactRevision, "a compaction of what it has got");
      watch.isCompacted = true;
    } else if (response.canceled) this.watches.delete(watchId);
    else if (events.length === 0) this.#progressed(watch, revision);
    else this.#advance(watch, events.at(-1)?.kv?.modRevision ?? 0, events);
  }

  #progressed(watch: ClientWatch, revision: number): void {
    assert(revision + 1 >= watch.next, `progress went back to ${revision} from ${watch.next - 1}`);
    assert(revision <= this.#history.revision, "progress to the future");
    this.#advance(watch, revision, []);
  }

  #advance(watch: ClientWatch, to: number, events: readonly mvccpb.Event[]): void {
    const texts = (list: readonly mvccpb.Event[]): string[] =>
      list.map(({ kv }) => `${kv?.modRevision} ${Buffer.concat([kv!.key, kv!.value])}`);
    const expected = this.#history.events(watch.request, this.token, watch.next, to);
    assert.deepEqual(texts(events), texts(expected));
    watch.next = to + 1;
  }
}
