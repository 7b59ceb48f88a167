// The responses that wait for one client's watch stream (src/proxy/DESIGN.md#clients-that-are-behind).

import { type MessageBytes, Outlet, queuedLength, type StreamCall } from "../../rpc/index.ts";

/** What a waiting response takes of the heap beside its bytes. */
const entryHeapBytes = 400;

/** What the outboxes of all streams share. */
export class OutboxMemory {
  /** All memory that was ever taken for a response. Outboxes keep no more than has been taken since their oldest. */
  allocatedBytes = 0;
  /** The outboxes in which something waits. */
  readonly waiting = new Set<Pick<Outbox<never>, "oldestAt" | "rewind">>();
  /** What one stream's responses may add up to, before its followers fall behind. */
  readonly streamBytes: number;
  readonly #bytesMax: number;
  #sweepAt = 0;

  constructor(bytesMax = 32 * 1024 * 1024, streamBytes = 6 * 1024 * 1024) {
    this.#bytesMax = bytesMax;
    this.streamBytes = streamBytes;
  }

  /** Counts a member's response. Call it before any watcher gets that, because watchers may fall behind here. */
  received(bytes: number): void {
    this.allocatedBytes += bytes;
    if (this.allocatedBytes < this.#sweepAt) return;
    this.#sweepAt = this.allocatedBytes + this.#bytesMax / 4;
    const keptFrom = this.#sweepAt - this.#bytesMax;
    for (const outbox of this.waiting) if (outbox.oldestAt < keptFrom) outbox.rewind();
  }
}

/** Events can be fetched again, and a progress notification can be left out. An answer must be sent. */
export type Content<Watcher> =
  { readonly watcher: Watcher; readonly firstRevision: number } | "progress" | "answer";

interface WaitingResponse<Watcher> {
  readonly message: MessageBytes;
  readonly bytes: number;
  readonly content: Content<Watcher>;
  readonly allocatedAt: number;
}

interface OutboxOwner<Watcher> {
  /** Whether `lost` may be called for the watcher. */
  mayLose(watcher: Watcher): boolean;
  /** The watcher's responses from this revision on were dropped. */
  lost(watcher: Watcher, revision: number): void;
  /** Responses have left. `isReady`: none waits, and the client can take more. */
  shrunk(isReady: boolean): void;
}

export class Outbox<Watcher> {
  /** How many of the waiting responses are answers. */
  answers = 0;
  readonly #memory: OutboxMemory;
  readonly #owner: OutboxOwner<Watcher>;
  readonly #outlet: Outlet;
  #entries: WaitingResponse<Watcher>[] = [];
  #bytes = 0;
  #isClosed = false;

  constructor(call: StreamCall, memory: OutboxMemory, owner: OutboxOwner<Watcher>) {
    this.#memory = memory;
    this.#owner = owner;
    this.#outlet = new Outlet(call, () => queueMicrotask(() => this.#flush()));
    call.onDrain = () => this.#flush();
  }

  get isEmpty(): boolean {
    return this.#entries.length === 0;
  }

  get isFull(): boolean {
    return this.#bytes >= this.#memory.streamBytes;
  }

  get oldestAt(): number {
    return this.#entries[0]?.allocatedAt ?? Number.POSITIVE_INFINITY;
  }

  send(message: MessageBytes, content: Content<Watcher>): void {
    const length = queuedLength(message);
    if (this.isEmpty && this.#outlet.admits(length)) return void this.#outlet.send(message, true);
    const memory = this.#memory;
    const bytes = length + entryHeapBytes;
    this.#entries.push({ message, bytes, content, allocatedAt: memory.allocatedBytes });
    this.#count(bytes, content, 1);
    memory.allocatedBytes += entryHeapBytes;
    memory.waiting.add(this);
  }

  /** Drops the events that can be fetched again, and all progress notifications. */
  rewind(): void {
    const lost = new Map<Watcher, number>();
    this.#entries = this.#entries.filter(({ bytes, content }) => {
      if (content === "answer") return true;
      if (content !== "progress") {
        if (!this.#owner.mayLose(content.watcher)) return true;
        lost.getOrInsert(content.watcher, content.firstRevision);
      }
      this.#count(bytes, content, -1);
      return false;
    });
    for (const [watcher, revision] of lost) this.#owner.lost(watcher, revision);
    this.#flush();
  }

  close(): void {
    this.#isClosed = true;
    this.#entries = [];
    this.#memory.waiting.delete(this);
    this.#outlet.close();
  }

  #count(bytes: number, content: Content<Watcher>, sign: 1 | -1): void {
    this.#bytes += sign * bytes;
    if (content === "answer") this.answers += sign;
  }

  #flush(): void {
    if (this.#isClosed) return;
    let sent = 0;
    for (const { message, bytes, content } of this.#entries) {
      if (!this.#outlet.admits(bytes - entryHeapBytes)) break;
      this.#outlet.send(message, true);
      this.#count(bytes, content, -1);
      sent++;
    }
    this.#entries.splice(0, sent);
    if (this.isEmpty) this.#memory.waiting.delete(this);
    this.#owner.shrunk(this.isEmpty && this.#outlet.admits(0));
  }
}
