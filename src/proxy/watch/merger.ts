// Serves equal watchers of one identity from one watch on a member (src/proxy/DESIGN.md#watches).

import { createHash } from "node:crypto";
import type { WatchId } from "../../core/types.ts";
import { rpcpb } from "../../proto/index.ts";
import type { CallSink } from "../../rpc/client/index.ts";
import type { UpstreamCall, UpstreamHead } from "../upstream.ts";
import { OutboxMemory } from "./outbox.ts";

export type WatchCall = Pick<UpstreamCall, "send" | "taken" | "cancel" | "isCongested">;
type OpenWatch = (head: UpstreamHead, sink: CallSink) => WatchCall;

/** A watcher, as its group sees it. */
export interface GroupWatcher {
  /** The client has all its events below this revision, and none from it on. */
  readonly next: number;
  /** Ends its watch on its own stream. False if it cannot follow now. */
  follow(): boolean;
  /** `encoded` is `response` without a watch ID. False if it follows no longer. */
  take(response: rpcpb.WatchResponse, encoded: Uint8Array): boolean;
  /** The feed has ended, and has delivered every event below `reached`. */
  fallBack(reached: number): void;
}

/** The ID of a response that belongs to no single watcher. */
export const noWatchId = -1 as WatchId;

export const watchRequest = (request: Partial<rpcpb.WatchRequest>): Uint8Array =>
  rpcpb.encodeWatchRequest(rpcpb.newWatchRequest(request));

/** Progress may go unanswered, so a request that would only queue up is dropped. */
export function askProgress(call: WatchCall | undefined): void {
  if (call?.isCongested === false) call.send(watchRequest({ progressRequest: {} }));
}

/**
 * The first revision of which a response says nothing. The header of events or of an
 * acknowledgement may be ahead of what the watcher has got.
 */
export const revisionAfter = ({ events, header }: rpcpb.WatchResponse): number =>
  (events.at(-1)?.kv?.modRevision ?? header?.revision ?? 0) + 1;

export class Merger {
  readonly open: OpenWatch;
  readonly groups = new Map<string, Group>();
  /** How many more bytes the watchers of all clients may take. */
  freeBytes: number;
  readonly outboxes: OutboxMemory;
  sparedResponses = 0;

  constructor(open: OpenWatch, freeBytes: number, outboxes = new OutboxMemory()) {
    this.outboxes = outboxes;
    this.open = open;
    this.freeBytes = freeBytes;
  }

  get sparedWatchers(): number {
    return [...this.groups.values()].reduce(
      (sum, it) => sum + Math.max(0, it.followers.size - 1),
      0,
    );
  }

  /** Call it every few seconds. A follower that falls back resumes from its feed's last answer. */
  askProgress(): void {
    for (const group of this.groups.values()) if (group.followers.size > 0) group.askProgress();
  }

  /** `identity` holds the watcher's credentials, and no other header. */
  groupOf(identity: UpstreamHead, request: rpcpb.WatchCreateRequest): Group {
    const { key, rangeEnd, prevKv, filters } = request;
    // The feed always asks for notifications, because some of its followers may want them.
    const alike = { key, rangeEnd, prevKv, filters, progressNotify: true };
    const create = watchRequest({ createRequest: rpcpb.newWatchCreateRequest(alike) });
    // Tokens and keys can be long, and V8 hashes a string of over 16,383 characters by its length.
    const hash = createHash("sha256").update(JSON.stringify(identity.metadata));
    const name = hash.update(create).digest("base64");
    return this.groups.getOrInsertComputed(name, () => new Group(this, name, identity, create));
  }
}

/** Equal watchers. From the second on they have a feed, which is a stream with one watch. */
export class Group {
  /** The watchers that get their events from the feed. */
  readonly followers = new Set<GroupWatcher>();
  readonly #watchers = new Set<GroupWatcher>();
  readonly #merger: Merger;
  readonly #name: string;
  readonly #head: UpstreamHead;
  readonly #create: Uint8Array;
  #feed: WatchCall | undefined;
  /** The feed will deliver every event from this revision on. Infinite until it is acknowledged. */
  #next = Number.POSITIVE_INFINITY;
  /**
   * The revision after the feed's last response, or 0. It is used only when the feed ends, because an
   * old etcd's answer to a progress request can overtake events, which followers must not skip.
   */
  #reached = 0;

  constructor(merger: Merger, name: string, head: UpstreamHead, create: Uint8Array) {
    this.#merger = merger;
    this.#name = name;
    // A member that is cut off from its leader ends the feed, instead of leaving it silent.
    const metadata = { ...head.metadata, hasleader: "true" };
    this.#head = { path: head.path, metadata, deadline: Number.POSITIVE_INFINITY };
    this.#create = create;
  }

  /** Call it whenever a member has accepted the watcher on its own stream. */
  add(watcher: GroupWatcher): void {
    this.#watchers.add(watcher);
    if (this.#feed !== undefined || this.#watchers.size < 2) return;
    this.#feed = this.#merger.open(this.#head, {
      // No client may hold the others back.
      backlogged: false,
      message: (bytes) => {
        this.#merger.outboxes.received(bytes.length);
        this.#receive(rpcpb.decodeWatchResponse(bytes));
      },
      end: () => this.#endFeed(),
    });
    this.#feed.send(this.#create);
  }

  remove(watcher: GroupWatcher): void {
    this.#watchers.delete(watcher);
    this.followers.delete(watcher);
    if (this.#watchers.size > 0) return;
    this.#endFeed();
    this.#merger.groups.delete(this.#name);
  }

  /** Lets the watcher follow, if the feed has not passed an event that it needs. */
  offer(watcher: GroupWatcher): void {
    if (watcher.next >= this.#next && watcher.follow()) this.followers.add(watcher);
  }

  askProgress(): void {
    askProgress(this.#feed);
  }

  #receive(response: rpcpb.WatchResponse): void {
    if (response.canceled) return void this.#endFeed();
    if (response.created) {
      this.#next = revisionAfter(response);
      for (const watcher of this.#watchers) this.offer(watcher);
      return;
    }
    this.#reached = revisionAfter(response);
    this.#next = Math.max(this.#next, this.#reached);
    const encoded = rpcpb.encodeWatchResponse({ ...response, watchId: 0 as WatchId });
    for (const it of this.followers) if (!it.take(response, encoded)) this.followers.delete(it);
    if (response.events.length === 0) return;
    this.#merger.sparedResponses += Math.max(0, this.followers.size - 1);
  }

  #endFeed(): void {
    this.#feed?.cancel();
    this.#feed = undefined;
    this.#next = Number.POSITIVE_INFINITY;
    for (const follower of this.followers) follower.fallBack(this.#reached);
    this.followers.clear();
    this.#reached = 0;
  }
}
