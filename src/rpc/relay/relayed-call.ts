/** What a handler on the main thread gets for a call that a client thread serves. */

import { AssertionError } from "../../lib/assert.ts";
import { messageOf, stackOf } from "../../lib/caught.ts";
import type { ChurnMap } from "../../lib/collections/churn-map.ts";
import type { Clock, Logger } from "../../ports/index.ts";
import { detached } from "../server/inbox.ts";
import { type Ledger, tooLargeText } from "../server/limits/account.ts";
import type { SendReceipt } from "../server/limits/place.ts";
import type { Room } from "../server/limits/room.ts";
import type { SharedLimits } from "../server/limits/share.ts";
import { queuedLength } from "../server/send-queue.ts";
import { Status, type StatusCode } from "../status.ts";
import type {
  CancelReason,
  MessageBytes,
  Metadata,
  RemoteEnd,
  StreamCall,
  UnaryCall,
} from "../types.ts";
import { type Link, noBytes, recordCost } from "./link.ts";
import type { Receipts } from "./receipts.ts";
import { creditPart, Down, requestWindow } from "./records.ts";

/** What all calls of one link share. */
export interface CallHome {
  readonly link: Link;
  readonly calls: ChurnMap<number, RelayedCall>;
  readonly clock: Clock;
  readonly logger: Logger;
  /** `heldBytes` counts the requests that wait for a handler. */
  readonly ledger: Ledger;
  readonly limits: SharedLimits;
  /** The whole limit on unsent bytes. It also bounds what waits for the link. */
  readonly answerBytesMax: number;
  readonly room: Room | undefined;
  readonly receipts: Receipts;
}

export interface CallHead {
  readonly connection: number;
  readonly path: string;
  readonly authority: string;
  readonly peer: RemoteEnd;
  readonly metadata: Metadata;
}

export class RelayedCall implements UnaryCall, StreamCall {
  readonly deadlineMs: number;
  ended = false;
  onCancel: ((reason: CancelReason) => void) | undefined = undefined;
  onDrain: (() => void) | undefined = undefined;
  /** Bytes sent for which the thread has given no credit. */
  queuedBytes = 0;
  /** A page or a tunnel. It has no status, so it fails by an abort. */
  isPlain = false;
  readonly #home: CallHome;
  readonly #id: number;
  readonly #head: CallHead;
  readonly #window: number;
  #isDrainOwed = false;
  /** Undefined in a unary call. */
  #requests: Requests | undefined = undefined;

  /** `window` is the limit of `queuedBytes`, and 0 for a unary call. */
  constructor(home: CallHome, id: number, head: CallHead, deadlineMs: number, window: number) {
    this.#home = home;
    this.#id = id;
    this.#head = head;
    this.deadlineMs = deadlineMs;
    this.#window = window;
    if (window > 0) this.#requests = new Requests(this, home, id);
    home.calls.set(id, this);
  }

  // ---- what handlers see

  get path(): string {
    return this.#head.path;
  }

  get authority(): string {
    return this.#head.authority;
  }

  get peer(): RemoteEnd {
    return this.#head.peer;
  }

  get metadata(): Metadata {
    return this.#head.metadata;
  }

  get room(): Room | undefined {
    return this.#home.room;
  }

  get writable(): boolean {
    return !this.ended && this.queuedBytes < this.#window;
  }

  get onMessage(): ((message: Uint8Array) => void) | undefined {
    return this.#requests?.onMessage;
  }

  set onMessage(f) {
    if (this.#requests !== undefined) this.#requests.onMessage = f;
    this.#requests?.deliverSoon();
  }

  get onEnd(): (() => void) | undefined {
    return this.#requests?.onEnd;
  }

  set onEnd(f) {
    if (this.#requests !== undefined) this.#requests.onEnd = f;
    this.#requests?.deliverSoon();
  }

  setHeader(name: string, value: string): void {
    this.tell(Down.header, [name, value]);
  }

  setTrailer(name: string, value: string): void {
    this.tell(Down.trailer, [name, value]);
  }

  respond(message: MessageBytes, receipt?: SendReceipt): void {
    const { link, answerBytesMax, receipts } = this.#home;
    const bytes = queuedLength(message);
    if (bytes > answerBytesMax) {
      this.fail(Status.resourceExhausted, tooLargeText(bytes, answerBytesMax));
    } else if (link.waitingBytes > answerBytesMax) {
      // Reads wait long before this, so only the answers of writes can pile up so far.
      this.disconnect();
      this.#release();
    }
    if (this.ended) {
      receipt?.done();
      return;
    }
    this.#release();
    link.send(Down.respond, 0, this.#id, receipts.add(receipt), message);
  }

  disconnect(): void {
    this.#home.link.send(Down.disconnect, 0, this.#head.connection, 0, noBytes);
  }

  fail(code: StatusCode, message: string): void {
    if (this.ended) return;
    this.#release();
    this.#home.link.send(Down.finish, code, this.#id, 0, Buffer.from(message));
  }

  send(message: MessageBytes, receipt?: SendReceipt): boolean {
    if (this.ended) {
      receipt?.done();
      return false;
    }
    this.queuedBytes += queuedLength(message);
    this.#home.link.send(Down.message, 0, this.#id, this.#home.receipts.add(receipt), message);
    if (this.queuedBytes < this.#window) return true;
    this.#isDrainOwed = true;
    return false;
  }

  sendHeaders(): void {
    this.tell(Down.sendHeaders, null);
  }

  end(): void {
    this.fail(Status.ok, "");
  }

  pause(): void {
    if (this.#requests !== undefined) this.#requests.isPaused = true;
  }

  resume(): void {
    if (this.#requests?.isPaused !== true) return;
    this.#requests.isPaused = false;
    this.#requests.deliverSoon();
  }

  // ---- for the relay

  /** Sends a record with a JSON payload, unless the call has ended. */
  tell(kind: number, value: unknown): void {
    if (!this.ended) this.#home.link.sendJson(kind, this.#id, value);
  }

  abort(): void {
    this.tell(Down.abort, null);
    this.#release();
  }

  /** A request, or undefined for the client's half-close. */
  receive(message: Uint8Array | undefined): void {
    this.#requests?.receive(message);
  }

  credit(bytes: number): void {
    this.queuedBytes -= bytes;
    if (!this.#isDrainOwed || this.queuedBytes > this.#window / 2) return;
    this.#isDrainOwed = false;
    if (this.onDrain !== undefined) this.guard(this.onDrain, undefined);
  }

  cancel(reason: CancelReason): void {
    this.#release();
    const { onCancel } = this;
    this.onCancel = undefined;
    if (onCancel !== undefined) this.guard(onCancel, reason);
  }

  /** Ends the call against its handler's will. */
  cut(code: StatusCode, message: string): void {
    if (this.isPlain) this.abort();
    else this.fail(code, message);
    this.cancel("cancelled");
  }

  guard<T>(f: (argument: T) => void, argument: T): void {
    try {
      f(argument);
    } catch (error) {
      this.failed(error);
    }
  }

  /** A broken invariant ends the process. Any other exception of a handler ends this call. */
  failed(error: unknown): void {
    if (error instanceof AssertionError) throw error;
    const text = stackOf(error);
    this.#home.logger.error("a method handler failed", { method: this.path, error: text });
    if (this.isPlain) this.abort();
    else this.fail(Status.unknown, messageOf(error));
  }

  #release(): void {
    this.ended = true;
    this.#home.calls.delete(this.#id);
    this.#requests?.clear();
    this.#requests = undefined;
  }
}

/** A stream's requests, until its handler takes them. */
class Requests {
  onMessage: ((message: Uint8Array) => void) | undefined = undefined;
  onEnd: (() => void) | undefined = undefined;
  isPaused = false;
  readonly #call: RelayedCall;
  readonly #home: CallHome;
  readonly #id: number;
  /** Undefined stands for the half-close. */
  readonly #waiting: (Uint8Array | undefined)[] = [];
  /** The cost of the requests that were taken since the last credit. */
  #taken = 0;
  #isScheduled = false;

  constructor(call: RelayedCall, home: CallHome, id: number) {
    this.#call = call;
    this.#home = home;
    this.#id = id;
  }

  receive(message: Uint8Array | undefined): void {
    if (this.#waiting.length === 0 && this.#takes(message)) {
      this.#give(message);
      return;
    }
    const { ledger, limits } = this.#home;
    this.#waiting.push(message && detached(message));
    ledger.heldBytes += costOf(message);
    if (message === undefined || ledger.heldBytes <= limits.serverHeldBytes) return;
    this.#call.cut(Status.resourceExhausted, "too many bytes of requests wait: try again later");
  }

  deliverSoon(): void {
    if (this.#isScheduled || this.#waiting.length === 0) return;
    this.#isScheduled = true;
    this.#home.clock.soon(() => {
      this.#isScheduled = false;
      while (this.#waiting.length > 0 && this.#takes(this.#waiting[0])) {
        const message = this.#waiting.shift();
        this.#home.ledger.heldBytes -= costOf(message);
        this.#give(message);
      }
    });
  }

  clear(): void {
    for (const message of this.#waiting.splice(0)) this.#home.ledger.heldBytes -= costOf(message);
  }

  #takes(message: Uint8Array | undefined): boolean {
    return !this.isPaused && (message === undefined ? this.onEnd : this.onMessage) !== undefined;
  }

  #give(message: Uint8Array | undefined): void {
    if (message === undefined) {
      this.#call.guard(this.onEnd as () => void, undefined);
      return;
    }
    this.#taken += costOf(message);
    if (this.#taken >= requestWindow / creditPart) {
      this.#home.link.send(Down.credit, 0, this.#id, this.#taken, noBytes);
      this.#taken = 0;
    }
    this.#call.guard(this.onMessage as (message: Uint8Array) => void, message);
  }
}

const costOf = (message: Uint8Array | undefined): number =>
  message === undefined ? 0 : message.length + recordCost;
