/** Paces a stream that has a source of its own, such as a watch (src/rpc/DESIGN.md#streams-of-events). */
import type { Cancel } from "../../../ports/index.ts";
import type { MessageBytes, StreamCall } from "../../types.ts";
import { queuedLength } from "../send-queue.ts";
import { Place } from "./place.ts";
import { freeAnswerBytes, type Room } from "./room.ts";

const KiB = 1024;
const MiB = 1024 * KiB;

/** The busy streams share this much before their clients have shown that they read. */
const firstWindowsBytes = 16 * MiB;
const windowBytesMin = 16 * KiB;
const windowBytesMax = MiB;
/** A window that was the limit grows by this part of what its client takes. An unused one shrinks by this part. */
const windowStep = 1 / 4;
const sliceBytesMax = 256 * KiB;
/** What a queued message takes beside its bytes. */
const messageOverheadBytes = 128;
/** Short messages share one place when they add up to this. A place for each would slow a fan-out. */
const unplacedBytesMax = 4 * KiB;
/** How long a stream keeps its turn while its source builds the messages again. */
const turnMs = 1000;

/** The place of the messages that were sent together. */
class Slice extends Place {
  onDone: (() => void) | undefined = undefined;

  override done(): void {
    const { onDone } = this;
    this.onDone = undefined;
    super.done();
    onDone?.();
  }
}

export class Outlet {
  readonly #call: StreamCall;
  readonly #room: Room | undefined;
  readonly #onReady: () => void;
  /** Oldest first. */
  readonly #offered = new Set<Slice>();
  #offeredBytes = 0;
  #unplacedBytes = 0;
  /** The place that was asked for and is not used yet. */
  #asked: Slice | undefined;
  #cancelTurn: Cancel | undefined;
  #earnedBytes = 0;
  #awaitsClient = false;
  #isClosed = false;

  /**
   * `onReady` says that `admits` may have become true. It may run inside a method of the call, so it
   * must only schedule work. The owner must also ask again in the call's `onDrain`.
   */
  constructor(call: StreamCall, onReady: () => void) {
    this.#call = call;
    this.#room = call.room;
    this.#onReady = onReady;
  }

  /** How much may be unsent. A client that never reads gets little, because a window must be earned. */
  get windowBytes(): number {
    const share = firstWindowsBytes / (this.#room?.busyStreams || 1);
    return Math.floor(Math.min(windowBytesMax, Math.max(windowBytesMin, share, this.#earnedBytes)));
  }

  /** How much to send at a time. */
  get sliceBytes(): number {
    if (this.#asked?.state === "held") return this.#asked.bytes;
    return Math.min(sliceBytesMax, this.windowBytes);
  }

  /** Whether the client has stopped reading this stream. Waiting for other clients does not count. */
  get isUnread(): boolean {
    const [oldest] = this.#offered;
    return oldest !== undefined && this.#room?.stalls.isUnread(oldest) === true;
  }

  /** Whether messages of `bytes` may be encoded and sent now. */
  admits(bytes: number): boolean {
    const room = this.#room;
    if (!this.#call.writable || this.#asked?.state === "waiting") return false;
    if (room === undefined) return true;
    if (this.#offeredBytes >= this.windowBytes && this.#asked?.state !== "held") {
      this.#awaitsClient = true;
      return false;
    }
    if (bytes === 0 || (bytes <= freeAnswerBytes && this.#offered.size === 0)) return true;
    this.#cancelTurn?.();
    this.#asked ??= new Slice(room, this.#call, true);
    if (room.tryTake(this.#asked, bytes)) return true;
    this.#earnedBytes /= 2;
    room.wait(this.#asked, Math.max(bytes, this.sliceBytes), 0, () => this.#hasTurn(room));
    return false;
  }

  /**
   * Sends a message that was admitted, and returns its length. `isLast` marks the last of those that
   * were admitted together.
   */
  send(message: MessageBytes, isLast: boolean): number {
    const bytes = queuedLength(message);
    this.#unplacedBytes += bytes + messageOverheadBytes;
    const needsPlace =
      isLast && (this.#asked?.state === "held" || this.#unplacedBytes > unplacedBytesMax);
    const room = needsPlace ? this.#room : undefined;
    this.#call.send(message, room && this.#offer(room));
    return bytes;
  }

  /** Gives up a place that was admitted, if nothing was sent for it. */
  withdraw(): void {
    this.#cancelTurn?.();
    this.#asked?.done();
  }

  /** Places of messages that are still queued stay until the call has written or dropped them. */
  close(): void {
    this.#isClosed = true;
    this.withdraw();
  }

  #hasTurn(room: Room): void {
    if (this.#isClosed) return;
    this.#cancelTurn = room.clock.after(turnMs, () => this.withdraw());
    this.#onReady();
  }

  #offer(room: Room): Slice {
    const slice = this.#asked ?? new Slice(room, this.#call, true);
    this.#cancelTurn?.();
    room.take(slice, this.#unplacedBytes);
    // The window bounds the stream already, and an unread one must not hold up its connection's lists.
    if (slice.part === "main") slice.unload();
    slice.onDone = () => this.#taken(room, slice);
    if (this.#offered.size === 0) room.busyStreams++;
    this.#offered.add(slice);
    this.#offeredBytes += slice.bytes;
    this.#unplacedBytes = 0;
    this.#asked = undefined;
    return slice;
  }

  #taken(room: Room, slice: Slice): void {
    this.#offered.delete(slice);
    if (this.#offered.size === 0) room.busyStreams--;
    this.#offeredBytes -= slice.bytes;
    const wasLimit = this.#offeredBytes + slice.bytes >= this.windowBytes / 2;
    if (wasLimit) this.#earnedBytes = this.windowBytes + windowStep * slice.bytes;
    else if (this.#offered.size === 0) this.#earnedBytes *= 1 - windowStep;
    if (!this.#awaitsClient || this.#isClosed) return;
    this.#awaitsClient = false;
    this.#onReady();
  }
}
