/** One call on the client. It queues outgoing messages and passes incoming ones to its sink. */

import { longestTimerMs } from "../../lib/longest-timer.ts";
import { defaultWindowBytes } from "../http2/wire.ts";
import { gunzip, MessageReader } from "../message-reader.ts";
import { SendQueue } from "../server/send-queue.ts";
import { Status } from "../status.ts";
import { CallFailure, deadlineExceeded, resetFailure } from "./failure.ts";
import { type Fields, fieldMap, headFailure, trailersFailure } from "./response-head.ts";

/** Receives a call's results. `end` is called once and last, possibly from inside `cancel`. */
export interface CallSink {
  /** A whole message; the bytes belong to the sink. */
  message(bytes: Uint8Array): void;
  /** A message of `bytes` has arrived in part. It runs for each part, and may cancel the call. */
  arriving?(bytes: number): void;
  /** OK when `failure` is undefined. The trailers are empty when none came. */
  end(failure: CallFailure | undefined, trailers: Fields): void;
  /** True while messages wait in the sink. The stream's window is then not refilled. */
  readonly backlogged: boolean;
}

export interface CallStart {
  /** Alternating header names and values. */
  readonly fields: readonly string[];
  /** A `performance.now()` value, or Infinity for no deadline. */
  readonly deadline: number;
  readonly sink: CallSink;
  readonly receiveMessageBytes: number;
  readonly receiveWindowBytes: number;
}

const noTrailers: Fields = new Map();

/** What a call needs from its connection. */
interface ClientCallOwner {
  wake(call: ClientCall): void;
  credit(call: ClientCall, bytes: number): void;
  left(call: ClientCall, isOpen: boolean, isCancelled: boolean): void;
}

export class ClientCall {
  /** 0 until the call's HEADERS are written. */
  id = 0;
  readonly fields: readonly string[];
  readonly queue: SendQueue = new SendQueue();
  /** The stream's flow-control window. Valid once the call has an id. */
  sendWindow: number = defaultWindowBytes;
  ended = false;
  /** END_STREAM has been written. */
  halfClosed = false;

  readonly #connection: ClientCallOwner;
  readonly #sink: CallSink;
  readonly #deadline: number;
  readonly #windowBytes: number;
  readonly #maxBytes: number;
  #reader: MessageReader | undefined;
  #receiveWindow: number;
  #uncredited = 0;
  #isEnding = false;
  #timer: NodeJS.Timeout | undefined;

  constructor(connection: ClientCallOwner, start: CallStart) {
    this.#connection = connection;
    this.#sink = start.sink;
    this.#deadline = start.deadline;
    this.fields = start.fields;
    this.#windowBytes = start.receiveWindowBytes;
    this.#receiveWindow = start.receiveWindowBytes;
    this.#maxBytes = start.receiveMessageBytes;
    const ms = start.deadline - performance.now();
    // Only the server enforces a later deadline.
    if (ms > longestTimerMs) return;
    this.#timer = setTimeout(() => this.finish(deadlineExceeded(), true), Math.max(0, ms));
  }

  /** Queues one message; its bytes must not change any more. */
  send(message: Uint8Array): void {
    if (this.ended || this.#isEnding) return;
    this.queue.push(message, message.length);
    this.#connection.wake(this);
  }

  /** Half-closes the stream after the queued messages. */
  end(): void {
    if (this.ended || this.#isEnding) return;
    this.#isEnding = true;
    this.#connection.wake(this);
  }

  /** Ends the call with Cancelled, unless it has already ended. */
  cancel(): void {
    this.finish(new CallFailure(Status.cancelled, "Cancelled on client"), true);
  }

  /** Whether the frame just written must carry END_STREAM. */
  get isLast(): boolean {
    return this.#isEnding && this.queue.left === 0;
  }

  /** Refills the stream's window after the sink has consumed its messages. */
  taken(): void {
    if (this.ended || this.#sink.backlogged) return;
    if (this.#uncredited < this.#windowBytes / 2) return;
    this.#connection.credit(this, this.#uncredited);
    this.#receiveWindow += this.#uncredited;
    this.#uncredited = 0;
  }

  /** Handles response headers or trailers. Returns false on a protocol error. */
  receiveFields(list: readonly string[], ends: boolean): boolean {
    const fields = fieldMap(list);
    if (this.#reader !== undefined) {
      if (!ends) return false;
      this.#receiveTrailers(fields);
      return true;
    }
    const status = fields.get(":status") ?? "";
    if (!ends && /^1\d\d$/.test(status)) return true;
    const failure = headFailure(fields);
    if (failure !== undefined) this.finish(failure, !ends, fields);
    else if (ends) this.#receiveTrailers(fields);
    else {
      const isGzip = fields.get("grpc-encoding") === "gzip";
      this.#reader = new MessageReader(this.#maxBytes, isGzip ? { inflate: gunzip } : undefined);
    }
    return true;
  }

  /**
   * Handles the DATA payload [from, to), which used `size` bytes of the window. Returns false if it
   * overran the window or came before the headers.
   */
  receiveData(chunk: Buffer, from: number, to: number, size: number, ends: boolean): boolean {
    const reader = this.#reader;
    if (reader === undefined || size > this.#receiveWindow) return false;
    this.#receiveWindow -= size;
    this.#uncredited += size;
    let at = from;
    while (at < to && !this.ended) {
      at = reader.read(chunk, at, to);
      if (reader.failure !== undefined) {
        const { code, message } = reader.failure;
        this.finish(new CallFailure(code, message), !ends);
      } else if (reader.message !== undefined) {
        const { message } = reader;
        // Otherwise the reader would retain the whole chunk until the next read.
        reader.message = undefined;
        this.#sink.message(message);
      } else if (reader.announcedBytes > 0) this.#sink.arriving?.(reader.announcedBytes);
    }
    if (ends) this.#endWithout("server closed the stream without sending trailers");
    else this.taken();
    return true;
  }

  /** The server ended the stream by RST_STREAM. */
  receiveReset(code: number): void {
    this.finish(this.#explained(resetFailure(code)), false);
  }

  /** Ends the call. If `isOpen`, the server is sent RST_STREAM. */
  finish(failure: CallFailure | undefined, isOpen: boolean, trailers = noTrailers): void {
    if (this.ended) return;
    this.ended = true;
    clearTimeout(this.#timer);
    this.queue.clear();
    this.#connection.left(this, isOpen, failure !== undefined);
    this.#sink.end(failure, trailers);
  }

  #receiveTrailers(fields: Fields): void {
    const failure = trailersFailure(fields);
    if (failure === undefined && this.#reader?.midMessage === true) {
      this.#endWithout("the stream ended within a message");
    } else this.finish(failure && this.#explained(failure), !this.halfClosed, fields);
  }

  /** etcd cancels a call at its deadline, and that news can arrive before our own timer fires. */
  #explained(failure: CallFailure): CallFailure {
    const isLate = failure.status === Status.cancelled && performance.now() >= this.#deadline;
    return isLate ? deadlineExceeded() : failure;
  }

  #endWithout(text: string): void {
    this.finish(new CallFailure(Status.internal, text), !this.halfClosed);
  }
}
