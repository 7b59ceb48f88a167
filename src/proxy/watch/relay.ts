// One client's watch stream. Each watcher gets its events from the stream's own call to a member, or
// from the feed of its group (src/proxy/DESIGN.md#watches).

import type { Revision, WatchId } from "../../core/types.ts";
import { rpcpb } from "../../proto/index.ts";
import { CallFailure } from "../../rpc/client/index.ts";
import { type MessageBytes, Status, type StreamCall } from "../../rpc/index.ts";
import { credentialHeaders, headOf } from "../relay.ts";
import { failureOf, type UpstreamHead } from "../upstream.ts";
import {
  askProgress,
  type Group,
  type GroupWatcher,
  type Merger,
  noWatchId,
  revisionAfter,
  type WatchCall,
  watchRequest,
} from "./merger.ts";
import { type Content, Outbox } from "./outbox.ts";

interface RelayedWatcher extends GroupWatcher {
  readonly request: rpcpb.WatchCreateRequest;
  readonly bytes: number;
  /** The ID that the client knows. Undefined until the member has accepted it. */
  id: WatchId | undefined;
  /** Its ID on the own stream. Undefined while it follows, rests, or waits for an acknowledgement. */
  ownId: WatchId | undefined;
  next: number;
  /** Undefined if it never follows a feed. */
  group: Group | undefined;
  /** How many of the client's progress requests it has not answered. */
  owed: number;
  /** The member has cancelled it. */
  isOver: boolean;
}

/** About what a watcher takes beside its request, which it and its group hold three times. */
const watcherOverheadBytes = 1024;
/** A stream takes no requests while this many answers wait for its client to read. */
const unreadAnswersMax = 1024;
const noRoom = "the proxy has no room for another watcher; try again later";

export class WatchRelay {
  readonly #call: StreamCall;
  readonly #merger: Merger;
  readonly #identity: UpstreamHead;
  readonly #own: WatchCall;
  readonly #outbox: Outbox<RelayedWatcher>;
  /** Watchers that have no source until the client has taken what waits for it. */
  readonly #resting = new Set<RelayedWatcher>();
  /** Later requests may depend on the ID of the watcher that is being created. */
  #awaitsId = false;
  /** By the client's ID. */
  readonly #watchers = new Map<WatchId, RelayedWatcher>();
  /** By the ID on the own stream. A cancelled watcher stays until the member confirms. */
  readonly #onOwn = new Map<WatchId, RelayedWatcher>();
  /** Watchers that the member has yet to acknowledge. It answers in this order. */
  readonly #creating: RelayedWatcher[] = [];
  #nextId = 0;
  #lastOwnId = 0;
  /** The header with the highest revision that the client has got. */
  #header = rpcpb.newResponseHeader();
  /** Set between the fragments of a response, where nothing else may be sent. Holds what waits. */
  #afterFragments: Partial<rpcpb.WatchResponse>[] | undefined;
  /** The watchers that have not answered the last progress request, and those that have. */
  #unanswered = new Set<RelayedWatcher>();
  readonly #answered = new Set<RelayedWatcher>();

  constructor(call: StreamCall, merger: Merger) {
    this.#call = call;
    this.#merger = merger;
    this.#identity = headOf(call, credentialHeaders);
    const outbox = new Outbox<RelayedWatcher>(call, merger.outboxes, {
      mayLose: (watcher) => this.#mayRest(watcher),
      lost: (watcher, revision) => this.#rest(watcher, revision),
      shrunk: (isReady) => this.#goOn(isReady),
    });
    this.#outbox = outbox;
    this.#own = merger.open(headOf(call), {
      get backlogged() {
        return !outbox.isEmpty;
      },
      message: (bytes) => {
        merger.outboxes.received(bytes.length);
        this.#receive(rpcpb.decodeWatchResponse(bytes));
      },
      end: (failure) => this.#close(failure),
    });
    call.onCancel = () => this.#close(undefined);
    call.onMessage = (bytes) => {
      try {
        // The copy keeps a watcher from holding the whole chunk that its request arrived in.
        this.#request(rpcpb.decodeWatchRequest(new Uint8Array(bytes)), bytes.length);
      } catch (error) {
        this.#close(failureOf(error));
      }
    };
  }

  get #canSend(): boolean {
    return !this.#outbox.isFull && this.#afterFragments === undefined;
  }

  #request(request: rpcpb.WatchRequest, bytes: number): void {
    if (request.createRequest) this.#create(request.createRequest, bytes);
    else if (request.cancelRequest) this.#cancel(request.cancelRequest.watchId);
    else if (request.progressRequest && !this.#outbox.isFull) this.#askProgress();
    this.#paceRequests();
  }

  #paceRequests(): void {
    if (this.#awaitsId || this.#outbox.answers >= unreadAnswersMax) this.#call.pause();
    else this.#call.resume();
  }

  #create(request: rpcpb.WatchCreateRequest, requestBytes: number): void {
    // Each watcher pays for the credentials that its group and its feed keep.
    const headerBytes = Object.values(this.#identity.metadata).join("").length;
    const bytes = 3 * requestBytes + headerBytes + watcherOverheadBytes;
    if (bytes > this.#merger.freeBytes) {
      const refusal = { created: true, canceled: true, cancelReason: noRoom };
      return void this.#say({ header: this.#header, watchId: noWatchId, ...refusal });
    }
    this.#merger.freeBytes -= bytes;
    const watcher: RelayedWatcher = {
      request,
      bytes,
      id: undefined,
      ownId: undefined,
      next: request.startRevision,
      group: undefined,
      owed: 0,
      isOver: false,
      follow: () => this.#follow(watcher),
      take: (response, encoded) => this.#take(watcher, response, encoded),
      fallBack: (reached) => {
        watcher.next = Math.max(watcher.next, reached);
        this.#watchOnOwn(watcher);
      },
    };
    this.#awaitsId = true;
    this.#watchOnOwn(watcher);
  }

  #watchOnOwn(watcher: RelayedWatcher): void {
    this.#creating.push(watcher);
    // etcd may send its answer to an earlier progress request after it has acknowledged this watch.
    watcher.owed = 0;
    const start = {
      watchId: ++this.#lastOwnId as WatchId,
      startRevision: watcher.next as Revision,
    };
    this.#own.send(watchRequest({ createRequest: { ...watcher.request, ...start } }));
  }

  #cancel(id: WatchId): void {
    const watcher = this.#watchers.get(id);
    if (watcher === undefined) return;
    this.#forget(watcher);
    if (watcher.ownId !== undefined) this.#cancelOnOwn(watcher.ownId);
    else this.#say({ header: this.#header, watchId: id, canceled: true });
    this.#sendProgress();
  }

  #cancelOnOwn(watchId: WatchId): void {
    this.#own.send(watchRequest({ cancelRequest: { watchId } }));
  }

  #forget(watcher: RelayedWatcher): void {
    this.#watchers.delete(watcher.id as WatchId);
    this.#unanswered.delete(watcher);
    this.#answered.delete(watcher);
    this.#resting.delete(watcher);
    this.#merger.freeBytes += watcher.bytes;
    this.#leaveGroup(watcher);
  }

  #leaveGroup(watcher: RelayedWatcher): void {
    watcher.group?.remove(watcher);
    watcher.group = undefined;
  }

  #close(failure: CallFailure | undefined): void {
    if (failure) this.#call.fail(failure.status, failure.message);
    else this.#call.end();
    this.#own.cancel();
    this.#outbox.close();
    for (const watcher of this.#watchers.values()) this.#forget(watcher);
    for (const { id, bytes } of this.#creating.splice(0)) {
      if (id === undefined) this.#merger.freeBytes += bytes;
    }
  }

  // ---- the own stream

  #receive(response: rpcpb.WatchResponse): void {
    if (response.created) return void this.#acknowledged(response);
    if (response.watchId === noWatchId) {
      for (const watcher of this.#onOwn.values()) this.#progressed(watcher, response);
      return void this.#sendProgress();
    }
    const watcher = this.#onOwn.get(response.watchId);
    if (watcher === undefined) return;
    const bytes = encode({ ...response, watchId: watcher.id as WatchId });
    this.#send(response, bytes, contentOf(response, watcher));
    if (response.canceled) {
      watcher.isOver = true;
      this.#leaveGroup(watcher);
      // After a compaction, the ID stays taken until the client cancels it.
      if (response.compactRevision === 0) this.#onOwn.delete(response.watchId);
      return;
    }
    watcher.next = Math.max(watcher.next, revisionAfter(response));
    const waiting = this.#afterFragments ?? [];
    this.#afterFragments = response.fragment ? waiting : undefined;
    if (response.fragment) return;
    for (const other of waiting) this.#say(other);
    this.#sendProgress();
    watcher.group?.offer(watcher);
  }

  #acknowledged(response: rpcpb.WatchResponse): void {
    const watcher = this.#creating.shift();
    if (watcher === undefined) return;
    if (watcher.id === undefined) this.#admit(watcher, response);
    else if (response.canceled) {
      // Its token may have expired. A client that connects again logs in, and resumes.
      const text = `the proxy cannot resume a watch: ${response.cancelReason}`;
      return void this.#close(new CallFailure(Status.unavailable, text));
    }
    if (response.canceled) return;
    if (!this.#isLive(watcher)) return void this.#cancelOnOwn(response.watchId);
    watcher.ownId = response.watchId;
    this.#onOwn.set(response.watchId, watcher);
    watcher.group?.add(watcher);
    // A watcher that starts in the past stays on its own stream, where a compaction may be reported.
    if (watcher.next >= revisionAfter(response)) watcher.group?.offer(watcher);
  }

  /** Answers the client's request. It chooses IDs as a member does. */
  #admit(watcher: RelayedWatcher, response: rpcpb.WatchResponse): void {
    const { request } = watcher;
    this.#awaitsId = false;
    this.#paceRequests();
    if (response.canceled || (request.watchId !== 0 && this.#watchers.has(request.watchId))) {
      const cancelReason =
        response.cancelReason || "mvcc: duplicate watch ID provided on the WatchStream";
      this.#merger.freeBytes += watcher.bytes;
      return void this.#say({ ...response, watchId: noWatchId, canceled: true, cancelReason });
    }
    let id = request.watchId;
    if (id === 0) {
      do id = this.#nextId++ as WatchId;
      while (this.#watchers.has(id));
    }
    watcher.id = id;
    watcher.next ||= revisionAfter(response);
    if (!request.fragment) watcher.group = this.#merger.groupOf(this.#identity, request);
    this.#watchers.set(id, watcher);
    this.#say({ ...response, watchId: id });
  }

  #isLive(watcher: RelayedWatcher): boolean {
    return watcher.id !== undefined && this.#watchers.get(watcher.id) === watcher;
  }

  // ---- feeds

  #follow(watcher: RelayedWatcher): boolean {
    if (watcher.ownId === undefined || !this.#canSend) return false;
    this.#leaveOwn(watcher);
    if (watcher.owed > 0) watcher.group?.askProgress();
    return true;
  }

  #leaveOwn(watcher: RelayedWatcher): void {
    if (watcher.ownId === undefined) return;
    this.#cancelOnOwn(watcher.ownId);
    this.#onOwn.delete(watcher.ownId);
    watcher.ownId = undefined;
  }

  #take(watcher: RelayedWatcher, response: rpcpb.WatchResponse, encoded: Uint8Array): boolean {
    if (response.watchId === noWatchId) {
      this.#progressed(watcher, response);
      this.#sendProgress();
      return true;
    }
    const watchId = watcher.id as WatchId;
    const events = response.events.filter(({ kv }) => (kv?.modRevision ?? 0) >= watcher.next);
    const first = events[0]?.kv?.modRevision;
    if (first !== undefined && !this.#canSend) {
      this.#rest(watcher, first);
      this.#goOn(this.#outbox.isEmpty);
      return false;
    }
    const isNotice = response.events.length === 0 && isReached(watcher, response);
    if (first !== undefined || (isNotice && watcher.request.progressNotify && this.#canSend)) {
      // Concatenated messages merge, so all followers share the bytes of the events.
      const isWhole = events.length === response.events.length;
      const body = isWhole ? encoded : encode({ ...response, events });
      if (!isWhole) this.#merger.outboxes.allocatedBytes += body.length;
      this.#send(response, [body, encode({ watchId })], contentOf({ events }, watcher));
    }
    watcher.next = Math.max(watcher.next, revisionAfter(response));
    return true;
  }

  // ---- a client that is behind

  /** A watcher that awaits an acknowledgement must stay where the member was told to begin. */
  #mayRest(watcher: RelayedWatcher): boolean {
    if (!this.#isLive(watcher) || watcher.isOver || watcher.request.fragment) return false;
    const follows = watcher.group?.followers.has(watcher) === true;
    return follows || watcher.ownId !== undefined || this.#resting.has(watcher);
  }

  #rest(watcher: RelayedWatcher, next: number): void {
    watcher.next = next;
    watcher.owed = 0;
    watcher.group?.followers.delete(watcher);
    this.#leaveOwn(watcher);
    this.#resting.add(watcher);
  }

  #goOn(isReady: boolean): void {
    this.#own.taken();
    this.#paceRequests();
    if (!isReady) return;
    for (const watcher of this.#resting) this.#watchOnOwn(watcher);
    this.#resting.clear();
  }

  // ---- progress requests

  #askProgress(): void {
    this.#unanswered = new Set(this.#watchers.values());
    const groups = new Set<Group>();
    for (const watcher of this.#unanswered) {
      if (watcher.group?.followers.has(watcher)) groups.add(watcher.group);
      else if (watcher.ownId === undefined) continue;
      watcher.owed++;
    }
    askProgress(this.#own);
    for (const group of groups) group.askProgress();
  }

  #progressed(watcher: RelayedWatcher, response: rpcpb.WatchResponse): void {
    if (watcher.owed === 0 || !this.#isLive(watcher) || !isReached(watcher, response)) return;
    watcher.next = revisionAfter(response);
    this.#note(response);
    watcher.owed--;
    this.#unanswered.delete(watcher);
    this.#answered.add(watcher);
  }

  /** One answer for the stream if a revision holds for all watchers, and else one for each. */
  #sendProgress(): void {
    if (this.#answered.size === 0 || this.#unanswered.size > 0 || this.#afterFragments) return;
    const header = this.#header;
    if ([...this.#watchers.values()].every(({ next }) => next > header.revision)) {
      this.#say({ header, watchId: noWatchId });
    } else {
      for (const { id, next } of this.#answered) {
        const revision = (next - 1) as Revision;
        this.#say({ header: { ...header, revision }, watchId: id as WatchId });
      }
    }
    this.#answered.clear();
  }

  // ---- to the client

  #say(response: Partial<rpcpb.WatchResponse>): void {
    if (this.#afterFragments) this.#afterFragments.push(response);
    else this.#send(response, encode(response), isAnswer(response) ? "answer" : "progress");
  }

  #send(
    response: Partial<rpcpb.WatchResponse>,
    bytes: MessageBytes,
    content: Content<RelayedWatcher>,
  ): void {
    this.#note(response);
    this.#outbox.send(bytes, content);
  }

  #note({ header }: Partial<rpcpb.WatchResponse>): void {
    if (header !== undefined && header.revision >= this.#header.revision) this.#header = header;
  }
}

const encode = (response: Partial<rpcpb.WatchResponse>): Uint8Array =>
  rpcpb.encodeWatchResponse(rpcpb.newWatchResponse(response));

const isAnswer = ({ created, canceled }: Partial<rpcpb.WatchResponse>): boolean =>
  created === true || canceled === true;

function contentOf(
  response: Partial<rpcpb.WatchResponse>,
  watcher: RelayedWatcher,
): Content<RelayedWatcher> {
  const firstRevision = response.events?.[0]?.kv?.modRevision;
  if (isAnswer(response)) return "answer";
  return firstRevision === undefined ? "progress" : { watcher, firstRevision };
}

/** Whether progress may be reported to a watcher. Its source may be behind it, or behind its start. */
function isReached({ next, request }: RelayedWatcher, response: rpcpb.WatchResponse): boolean {
  const after = revisionAfter(response);
  return after >= next && after > request.startRevision;
}
