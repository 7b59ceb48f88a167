/** One call on the server: the handler's API and the state of its HTTP/2 stream. */
import { discarded } from "../../collector/index.ts";
import { AssertionError, assert } from "../../lib/assert.ts";
import { messageOf } from "../../lib/caught.ts";
import type { Gzip } from "../compression.ts";
import type { FrameWriter } from "../http2/frame-writer.ts";
import { maxFrameBytes } from "../http2/wire.ts";
import { MessageReader, PageReader } from "../message-reader.ts";
import { Status, type StatusCode } from "../status.ts";
import type {
  CancelReason,
  MessageBytes,
  Metadata,
  RemoteEnd,
  StreamCall,
  UnaryCall,
} from "../types.ts";
import type { RequestHead } from "./frames/request-head.ts";
import { Inbox } from "./inbox.ts";
import { type Account, tooLargeText } from "./limits/account.ts";
import type { SendReceipt } from "./limits/place.ts";
import type { Room } from "./limits/room.ts";
import type { MethodEntry } from "./method-table.ts";
import { ReceiptQueue } from "./receipt-queue.ts";
import { queuedLength, SendQueue } from "./send-queue.ts";
import type { WheelEntry } from "./timer-wheel.ts";

/** What a call needs from its connection. */
export interface CallOwner {
  readonly server: {
    bytesReceived: number;
    bytesSent: number;
    readonly room: Room;
    readonly answerBytesMax: number;
    readonly goAwayAfter: readonly string[] | undefined;
  };
  readonly peer: RemoteEnd;
  readonly account: Account;
  readonly gzip: Gzip;
  readonly receiveMessageBytes: number;
  readonly streamQueueBytes: number;
  readonly isBlocked: boolean;
  wake(call: ServerCall): void;
  deliverLater(call: ServerCall): void;
  credit(call: ServerCall): void;
  ended(call: ServerCall, code: StatusCode): void;
  reset(call: ServerCall): void;
  drain(): void;
  drop(): void;
  handlerFailed(call: ServerCall, error: unknown): void;
}

export class ServerCall implements UnaryCall, StreamCall, WheelEntry {
  readonly id: number;
  readonly head: RequestHead<MethodEntry>;
  readonly entry: MethodEntry;
  readonly deadlineMs: number;
  readonly startMs: number;
  onCancel: ((reason: CancelReason) => void) | undefined = undefined;
  onDrain: (() => void) | undefined = undefined;

  // The stream, kept by connection and outbox.
  /** Bytes we may still send; may be negative after the client shrank its windows. */
  sendWindow: number;
  /** Bytes the client may still send. */
  receiveWindow: number;
  /** Received and not yet given back to the client's window. */
  uncredited = 0;
  /** Data received in all, for content-length. */
  receivedBytes = 0;
  /** Bytes of messages not yet taken by the handler, as last counted by the account. */
  heldBytes = 0;
  /** The client has half-closed the stream. */
  remoteEnded = false;
  /** The stream is gone from the connection: nothing may be written for it. */
  closed = false;
  /** In the outbox's queue, or waiting for the connection's window. */
  inOutbox = false;
  headersSent = false;
  /** The status to send after the queued messages, or -1 while the call is running. */
  status: StatusCode | -1 = -1;
  statusMessage = "";
  /** The answer is a page of plain HTTP, without messages and trailers. */
  isPage = false;
  httpStatus = 200;
  headers: string[] | undefined = undefined;
  trailers: string[] | undefined = undefined;
  /** `send` returned false, so `onDrain` must be called later. */
  drainOwed = false;

  wheelNext: WheelEntry | undefined = undefined;
  wheelPrevious: WheelEntry | undefined = undefined;

  readonly #connection: CallOwner;
  readonly #queue = new SendQueue();
  readonly #isUnary: boolean;
  /** Most calls send too little to need one. */
  #receipts: ReceiptQueue | undefined = undefined;
  #ended = false;
  /** Exists only for streams and for requests that span several frames. */
  #inbox: Inbox | undefined = undefined;
  /** The body of the answer to a request that is not gRPC. */
  #refusal: Uint8Array | undefined = undefined;

  constructor(
    connection: CallOwner,
    id: number,
    head: RequestHead<MethodEntry>,
    entry: MethodEntry,
    nowMs: number,
    sendWindow: number,
    receiveWindow: number,
  ) {
    this.#connection = connection;
    this.id = id;
    this.head = head;
    this.entry = entry;
    this.#isUnary = entry.method.kind === "unary";
    this.startMs = nowMs;
    this.deadlineMs = nowMs + head.timeoutMs;
    this.sendWindow = sendWindow;
    this.receiveWindow = receiveWindow;
  }

  // ---- what handlers see

  get path(): string {
    return this.head.path;
  }

  get peer(): RemoteEnd {
    return this.#connection.peer;
  }

  get metadata(): Metadata {
    return this.head.metadata;
  }

  get authority(): string {
    return this.head.authority;
  }

  get ended(): boolean {
    return this.#ended;
  }

  get isBlocked(): boolean {
    return this.#queue.left >= this.sendWindow || this.#connection.isBlocked;
  }

  get room(): Room {
    return this.#connection.server.room;
  }

  get queuedBytes(): number {
    return this.#queue.bytes;
  }

  get writable(): boolean {
    return !this.#ended && this.#queue.bytes < this.#connection.streamQueueBytes;
  }

  get onMessage(): ((message: Uint8Array) => void) | undefined {
    return this.#inbox?.onMessage;
  }

  set onMessage(f) {
    if (this.#inbox !== undefined) this.#inbox.onMessage = f;
  }

  get onEnd(): (() => void) | undefined {
    return this.#inbox?.onEnd;
  }

  set onEnd(f) {
    if (this.#inbox !== undefined) this.#inbox.onEnd = f;
  }

  setHeader(name: string, value: string): void {
    this.headers = withField(this.headers, name, value);
  }

  setTrailer(name: string, value: string): void {
    this.trailers = withField(this.trailers, name, value);
  }

  respond(message: MessageBytes, receipt?: SendReceipt): void {
    const bytes = queuedLength(message);
    const { answerBytesMax } = this.#connection.server;
    if (bytes > answerBytesMax) {
      this.fail(Status.resourceExhausted, tooLargeText(bytes, answerBytesMax));
    }
    if (this.#ended) {
      receipt?.done();
      return;
    }
    this.#enqueue(message, bytes, receipt);
    this.#finish(Status.ok, "");
  }

  fail(code: StatusCode, message: string): void {
    if (this.#ended) return;
    if (this.#isUnary && this.receivedBytes > maxFrameBytes) discarded(this.receivedBytes);
    this.#finish(code, message);
    if (this.#connection.server.goAwayAfter?.includes(message)) this.goAway();
  }

  /** Makes the client use a new connection for its next calls. */
  goAway(): void {
    this.#connection.drain();
  }

  disconnect(): void {
    this.#connection.drop();
  }

  send(message: MessageBytes, receipt?: SendReceipt): boolean {
    if (this.#ended) {
      receipt?.done();
      return false;
    }
    this.#enqueue(message, queuedLength(message), receipt);
    this.#connection.wake(this);
    if (this.#queue.bytes < this.#connection.streamQueueBytes) return true;
    this.drainOwed = true;
    return false;
  }

  sendHeaders(): void {
    if (this.#ended || this.headersSent) return;
    this.#connection.wake(this);
  }

  end(): void {
    if (!this.#ended) this.#finish(Status.ok, "");
  }

  pause(): void {
    this.#inbox?.pause();
  }

  resume(): void {
    this.#inbox?.resume();
  }

  // ---- incoming, called by the connection

  /** Bytes of large headers, and of messages that are incomplete or wait for the handler. */
  get pendingBytes(): number {
    return this.#ended ? 0 : this.head.heldBytes + (this.#inbox?.bytes ?? 0);
  }

  /** True while complete messages wait: the client's window is then not refilled. */
  get backlogged(): boolean {
    return this.#inbox?.backlogged ?? false;
  }

  /** Starts the handler of a stream; unary ones start with the end of their request. */
  open(): void {
    const { method } = this.entry;
    if (method.kind !== "stream") return;
    this.#inbox = this.#newInbox();
    this.guard((call) => method.open(call), this);
  }

  /** Rejects the request in plain HTTP. The body is discarded, and `text` is sent when it ends. */
  refuse(httpStatus: number, text: string): void {
    this.#beginPage();
    this.httpStatus = httpStatus;
    this.headers = ["content-type", "text/plain; charset=utf-8"];
    this.#refusal = Buffer.from(`${text}\n`);
  }

  /** Makes this a request for a page, which is a stream of bytes both ways; starts its handler. */
  openPage(): void {
    this.#beginPage();
    this.#inbox = new Inbox(this, false, new PageReader());
    const { method } = this.entry;
    assert(method.kind === "stream", "pages are streams");
    this.guard((call) => method.open(call), this);
  }

  /** Whether `receiveWhole` may be used. */
  get takesWhole(): boolean {
    return !this.#ended && this.#refusal === undefined && this.entry.method.kind === "unary";
  }

  /** A whole unary request in one frame. */
  receiveWhole(request: Uint8Array): void {
    this.counted(request.length);
    this.remoteEnded = true;
    this.#handle(request);
  }

  /** Bytes [from, to) of the stream. */
  receive(chunk: Buffer, from: number, to: number): void {
    if (this.#ended || this.#refusal !== undefined) return;
    this.#inbox ??= this.#newInbox();
    this.#inbox.receive(chunk, from, to);
  }

  /** The chunk that `receive` was given has been read to its end. */
  detach(): void {
    this.#inbox?.detach();
  }

  /** The client has half-closed the stream. */
  receiveEnd(): void {
    this.remoteEnded = true;
    if (this.#ended) return;
    if (this.#refusal !== undefined) {
      this.#queue.push(this.#refusal, this.#refusal.length);
      this.#connection.account.queued(this.#refusal.length, this.#isUnary);
      this.#finish(Status.internal, "");
      return;
    }
    this.#inbox ??= this.#newInbox();
    const request = this.#inbox.end();
    if (request !== undefined) this.#handle(request);
  }

  /** Delivers waiting messages and the half-close to a stream's handler, until it pauses. */
  deliver(): void {
    this.#inbox?.deliver();
  }

  /** The client reset the stream, or the connection is gone. */
  cancel(reason: CancelReason): void {
    if (this.heldBytes > 0) discarded(this.heldBytes);
    this.closed = true;
    if (!this.#ended) {
      this.#release(Status.cancelled);
      this.#dropQueue();
      this.#notifyCancelled(reason);
    } else {
      this.#dropQueue();
    }
  }

  onDue(): void {
    if (this.#ended) return;
    const { midMessage } = this.#queue;
    this.#dropQueue();
    if (midMessage) this.#connection.reset(this);
    else this.#setStatus(Status.deadlineExceeded, "context deadline exceeded");
    this.#release(Status.deadlineExceeded);
    this.#notifyCancelled("deadline");
  }

  /** Aborts a plain HTTP response by resetting the stream. */
  abort(): void {
    if (this.#ended) return;
    this.#dropQueue();
    this.#connection.reset(this);
    this.#release(Status.cancelled);
  }

  // ---- called by the inbox

  /** Counts a received message. */
  counted(bytes: number): void {
    if (this.isPage) return;
    this.entry.messagesReceived++;
    this.#connection.server.bytesReceived += bytes;
  }

  /** Refills the stream's window after the handler has taken messages. */
  credit(): void {
    this.#connection.credit(this);
  }

  /** Calls `deliver` in a later turn. */
  deliverLater(): void {
    this.#connection.deliverLater(this);
  }

  /** Fails the call and notifies a running stream handler. */
  cut(code: StatusCode, message: string): void {
    const running = this.entry.method.kind === "stream";
    this.fail(code, message);
    if (running) this.#notifyCancelled("cancelled");
  }

  /** Runs a handler's callback; what it throws ends the call. */
  guard<T>(f: (argument: T) => void, argument: T): void {
    try {
      f(argument);
    } catch (error) {
      this.#failed(error);
    }
  }

  // ---- outgoing, called by the outbox

  /** Bytes left of all messages, prefixes included; 0 when the queue is empty. */
  get leftBytes(): number {
    return this.#queue.left;
  }

  /** Writes the next `n` <= leftBytes bytes. */
  writeNext(w: FrameWriter, n: number): void {
    this.#connection.account.queued(-this.#queue.write(w, n), this.#isUnary);
    this.#receipts?.written(w, n);
  }

  /** Calls `onDrain` if it is owed and the queue has fallen to half of its limit. */
  maybeDrain(): void {
    if (!this.drainOwed || this.#ended) return;
    if (this.#queue.bytes > this.#connection.streamQueueBytes / 2) return;
    this.drainOwed = false;
    if (this.onDrain !== undefined) this.guard(this.onDrain as (_: undefined) => void, undefined);
  }

  // ---- inside

  #beginPage(): void {
    this.isPage = true;
    this.#queue.sendPage();
  }

  #newInbox(): Inbox {
    const gzip = this.head.gzip ? this.#connection.gzip : undefined;
    const reader = new MessageReader(this.#connection.receiveMessageBytes, gzip);
    return new Inbox(this, this.#isUnary, reader);
  }

  #handle(request: Uint8Array): void {
    const { method } = this.entry;
    assert(method.kind === "unary", "only unary calls collect a request");
    try {
      method.handle(request, this);
    } catch (error) {
      this.#failed(error);
    }
  }

  #enqueue(message: MessageBytes, length: number, receipt: SendReceipt | undefined): void {
    let bytes = length;
    if (!this.isPage) {
      this.entry.messagesSent++;
      this.#connection.server.bytesSent += bytes;
    }
    if (this.head.gzip) {
      const deflated = this.#connection.gzip.deflate(message, bytes);
      bytes = queuedLength(deflated);
      this.#queue.push(deflated, bytes);
    } else {
      this.#queue.push(message, bytes);
    }
    if (receipt !== undefined) {
      this.#receipts ??= new ReceiptQueue();
      this.#receipts.add(receipt, this.#queue.left);
    }
    this.#connection.account.queued(bytes, this.#isUnary);
  }

  #finish(code: StatusCode, message: string): void {
    this.#setStatus(code, message);
    this.#release(code);
  }

  #setStatus(code: StatusCode, message: string): void {
    this.status = code;
    this.statusMessage = message;
    this.#connection.wake(this);
  }

  #release(code: StatusCode): void {
    this.#ended = true;
    this.#inbox = undefined;
    this.#connection.ended(this, code);
  }

  #dropQueue(): void {
    this.#connection.account.queued(-this.#queue.bytes, this.#isUnary);
    this.#queue.clear();
    this.#receipts?.clear();
  }

  #notifyCancelled(reason: CancelReason): void {
    const { onCancel } = this;
    this.onCancel = undefined;
    if (onCancel !== undefined) this.guard(onCancel, reason);
  }

  /** A broken invariant ends the process; anything else ends this call. */
  #failed(error: unknown): void {
    if (error instanceof AssertionError) throw error;
    this.#connection.handlerFailed(this, error);
    if (this.isPage) {
      this.abort();
      return;
    }
    this.fail(Status.unknown, messageOf(error));
  }
}

function withField(fields: string[] | undefined, name: string, value: string): string[] {
  assert(/^[a-z0-9_.-]+$/.test(name), `${name} is not a valid header name`);
  assert(/^[\x20-\x7e]*$/.test(value), `the value of header ${name} is not ASCII`);
  const all = fields ?? [];
  all.push(name, value);
  return all;
}
