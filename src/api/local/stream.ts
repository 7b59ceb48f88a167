/** An in-process gRPC stream with backpressure in both directions. */

import type { Clock } from "../../ports/index.ts";
import {
  type MessageBytes,
  progressBytes,
  queuedLength,
  type SendReceipt,
  type StreamCall,
} from "../../rpc/index.ts";
import { LocalCall, type LocalFailure, type Origin, partsOf, type SlowClient } from "./call.ts";

/** The client's callbacks. `message` and `end` never run inside a method of the stream. */
export interface StreamSink {
  /** Other streams may share the parts, such as the events of a watch. */
  message(parts: readonly Uint8Array[]): void;
  /** The stream has ended. `failure` is undefined for OK. */
  end(failure: LocalFailure | undefined): void;
  /** Asks the client to pause or resume its writes. */
  hold?(isHeld: boolean): void;
}

/** Bytes that may wait for the sink before the handler is told to stop. */
const queueBytesMax = 1 << 20;

/** Requests that may wait for the handler before the client is told to stop. */
const inboxMax = 100;

interface OutboxMessage {
  readonly parts: readonly Uint8Array[];
  readonly bytes: number;
  receipt: SendReceipt | undefined;
}

/** A stream whose two ends are both in this process. */
export class LocalStream extends LocalCall implements StreamCall {
  onDrain: (() => void) | undefined;
  readonly #sink: StreamSink;
  #onMessage: ((message: Uint8Array) => void) | undefined;
  #onEnd: (() => void) | undefined;
  readonly #inbox: Uint8Array[] = [];
  #inboxEnded = false;
  readonly #outbox: OutboxMessage[] = [];
  /** The receipt of the message that made the sink pause. Its client has yet to take it. */
  #untaken: SendReceipt | undefined;
  #outcome: { readonly failure: LocalFailure | undefined } | undefined;
  #queuedBytes = 0;
  #unreportedBytes = 0;
  #drainOwed = false;
  #isReadable = true;
  #isPaused = false;
  #isHeld = false;
  #scheduled = false;

  constructor(path: string, origin: Origin, clock: Clock, sink: StreamSink, client?: SlowClient) {
    super(path, origin, clock, client);
    this.#sink = sink;
  }

  // ---- the client's side

  /** Queues a request. Calls the sink's `hold` if too many are waiting. */
  write(message: Uint8Array): void {
    if (this.ended) return;
    this.#inbox.push(message);
    this.#updateHold();
    this.#schedule();
  }

  /** No more requests. */
  endWrites(): void {
    this.#inboxEnded = true;
    this.#schedule();
  }

  /** Pauses or resumes delivery to the sink. */
  set readable(isReadable: boolean) {
    this.#isReadable = isReadable;
    if (isReadable) this.#schedule();
  }

  /** The sink's client has taken `bytes` more. That is progress for every message that waits for it. */
  passedOn(bytes: number): void {
    this.#unreportedBytes += bytes;
    if (this.#unreportedBytes < progressBytes) return;
    this.#untaken?.sent(this.#unreportedBytes);
    for (const { receipt } of this.#outbox) receipt?.sent(this.#unreportedBytes);
    this.#unreportedBytes = 0;
  }

  /** Also frees the room of the responses that the sink has not got. */
  override cancel(): void {
    super.cancel();
    this.#taken();
    for (const message of this.#outbox) {
      message.receipt?.done();
      message.receipt = undefined;
    }
  }

  // ---- the handler's side

  get onMessage(): ((message: Uint8Array) => void) | undefined {
    return this.#onMessage;
  }

  set onMessage(callback: ((message: Uint8Array) => void) | undefined) {
    this.#onMessage = callback;
    this.#schedule();
  }

  get onEnd(): (() => void) | undefined {
    return this.#onEnd;
  }

  set onEnd(callback: (() => void) | undefined) {
    this.#onEnd = callback;
    this.#schedule();
  }

  get queuedBytes(): number {
    return this.#queuedBytes;
  }

  get writable(): boolean {
    return !this.ended && this.#queuedBytes < queueBytesMax;
  }

  send(message: MessageBytes, receipt?: SendReceipt): boolean {
    if (this.ended) {
      receipt?.done();
      return false;
    }
    const bytes = queuedLength(message);
    this.#outbox.push({
      parts: partsOf(message),
      bytes,
      receipt,
    });
    receipt?.sent(0);
    this.#queuedBytes += bytes;
    this.#schedule();
    if (!this.writable) this.#drainOwed = true;
    return this.writable;
  }

  sendHeaders(): void {}

  end(): void {
    if (this.finish()) this.#over(undefined);
  }

  pause(): void {
    this.#isPaused = true;
    this.#updateHold();
  }

  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    this.#updateHold();
    this.#schedule();
  }

  #updateHold(): void {
    const isHeld = this.#isPaused || this.#inbox.length >= inboxMax;
    if (isHeld === this.#isHeld) return;
    this.#isHeld = isHeld;
    this.#sink.hold?.(isHeld);
  }

  protected failed(failure: LocalFailure): void {
    this.#over(failure);
  }

  #over(failure: LocalFailure | undefined): void {
    this.#outcome = { failure };
    this.#schedule();
  }

  #schedule(): void {
    if (this.#scheduled) return;
    this.#scheduled = true;
    this.clock.soon(() => {
      this.#scheduled = false;
      this.#deliverIn();
      this.#deliverOut();
    });
  }

  #deliverIn(): void {
    while (!this.ended && !this.#isPaused && this.#onMessage !== undefined) {
      const message = this.#inbox.shift();
      if (message === undefined) break;
      const take = this.#onMessage;
      this.guard(() => take(message));
    }
    this.#updateHold();
    if (this.ended || this.#inbox.length > 0 || !this.#inboxEnded) return;
    const onEnd = this.#onEnd;
    this.#onEnd = undefined;
    this.guard(() => onEnd?.());
  }

  #taken(): void {
    this.#untaken?.done();
    this.#untaken = undefined;
  }

  #deliverOut(): void {
    while (this.#isReadable) {
      this.#taken();
      const message = this.#outbox.shift();
      if (message === undefined) break;
      this.#queuedBytes -= message.bytes;
      this.#untaken = message.receipt;
      this.#sink.message(message.parts);
    }
    if (this.#outbox.length > 0) return;
    if (this.#outcome !== undefined) {
      const { failure } = this.#outcome;
      this.#outcome = undefined;
      this.#sink.end(failure);
      return;
    }
    if (!this.#drainOwed || this.ended) return;
    this.#drainOwed = false;
    this.guard(() => this.onDrain?.());
  }
}
