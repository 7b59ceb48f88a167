// A watch that moves between members and resumes where it was. It records every response.

import { setTimeout as delay } from "node:timers/promises";
import {
  type Client,
  EventType,
  keyRange,
  type mvccpb,
  RpcError,
  revision,
  type rpcpb,
  toText,
} from "../../src/client/index.ts";
import type { Dice } from "./dice.ts";
import { type Change, Finding, type Span, type WatchSession } from "./history.ts";
import { rowOf } from "./requests.ts";

export interface WatcherOptions {
  readonly span: Span;
  /** The watcher never asks for an earlier revision. */
  readonly firstRevision: number;
  readonly wantsPrevious: boolean;
  /** A slow watcher sometimes stops reading, and sometimes resumes at an earlier revision. */
  readonly isSlow: boolean;
  readonly sessions: WatchSession[];
  readonly dice: Dice;
  readonly now: () => number;
}

export class Watcher {
  /** The first revision that the watcher has not passed. */
  next: number;
  /** While true, the watcher neither stops reading nor goes back. */
  isFinishing = false;
  readonly #options: WatcherOptions;

  constructor(options: WatcherOptions) {
    this.#options = options;
    this.next = options.firstRevision;
  }

  /** Watches at one member for a few seconds, or until the connection breaks. */
  async visit(client: Client, member: string, endpoint: string, end: AbortSignal): Promise<void> {
    const { span, firstRevision, wantsPrevious, sessions, dice } = this.#options;
    if (this.#hesitates(30)) this.next = Math.max(firstRevision, this.next - dice.between(1, 500));
    const session = { member, span, startRevision: this.next, wantsPrevious, messages: [] };
    const signal = AbortSignal.any([end, AbortSignal.timeout(dice.between(1000, 6000))]);
    try {
      using stream = await client.watch.open({ endpoint, signal });
      sessions.push(session);
      stream.create({
        ...keyRange(span.key, { prefix: span.isPrefix }),
        startRevision: revision(this.next),
        prevKv: wantsPrevious,
        progressNotify: true,
      });
      using _asking = setInterval(() => stream.progress(), 300);
      let isCreated = false;
      for await (const response of stream) {
        if (response.canceled || isCreated) this.#take(response, session);
        if (response.canceled) return;
        isCreated ||= response.created;
        if (this.#hesitates(0.5)) await delay(dice.between(500, 3000), undefined, { signal });
      }
    } catch (error) {
      if (error instanceof Finding || !(signal.aborted || error instanceof RpcError)) throw error;
    }
  }

  #hesitates(percent: number): boolean {
    const { isSlow, dice } = this.#options;
    return isSlow && !this.isFinishing && dice.between(1, 1000) <= percent * 10;
  }

  #take(response: rpcpb.WatchResponse, { messages, member }: WatchSession): void {
    const atMs = this.#options.now();
    if (response.compactRevision > 0) {
      messages.push({ atMs, kind: "compacted", revision: response.compactRevision });
      this.next = response.compactRevision;
    } else if (response.canceled) {
      // Permissions changed while the watch was created. The next visit tries again.
      if (response.cancelReason.endsWith("revision of auth store is old")) return;
      throw new Finding("watch: reliable", `${member} canceled a watch: ${response.cancelReason}`);
    } else if (response.events.length > 0) {
      const changes = response.events.map(changeOf);
      messages.push({ atMs, kind: "events", changes });
      this.next = changes.at(-1)!.revision + 1;
    } else {
      const reached = response.header?.revision ?? 0;
      messages.push({ atMs, kind: "progress", revision: reached });
      this.next = Math.max(this.next, reached + 1);
    }
  }
}

const changeOf = ({ type, kv, prevKv }: mvccpb.Event): Change => ({
  revision: kv!.modRevision,
  key: toText(kv!.key),
  row: type === EventType.DELETE ? undefined : rowOf(kv!),
  previous: prevKv && rowOf(prevKv),
});
