/** The base class of in-process unary calls and streams. */
import { AssertionError } from "../../lib/assert.ts";
import { messageOf } from "../../lib/caught.ts";
import type { Clock } from "../../ports/index.ts";
import {
  type CancelReason,
  type MessageBytes,
  type Metadata,
  type RemoteEnd,
  type Room,
  Status,
  type StatusCode,
} from "../../rpc/index.ts";

/** The client on whose behalf a call is made. It determines authentication and the deadline. */
export interface Origin {
  readonly peer: RemoteEnd;
  readonly metadata: Metadata;
  readonly authority: string;
  /** A `Clock.nowMs` value, or Infinity for no deadline. */
  readonly deadlineMs: number;
}

export interface LocalFailure {
  readonly code: StatusCode;
  readonly message: string;
}

/** For a caller that passes the responses on to a client, which may be slow. */
export interface SlowClient {
  readonly room: Room;
  disconnect(): void;
}

/** A call that ends once: by an answer, a failure, its deadline or its caller. */
export abstract class LocalCall {
  readonly path: string;
  readonly peer: RemoteEnd;
  readonly metadata: Metadata;
  readonly authority: string;
  readonly deadlineMs: number;
  onCancel: ((reason: CancelReason) => void) | undefined;
  protected readonly clock: Clock;
  readonly #client: SlowClient | undefined;
  #ended = false;
  #stopTimer: (() => void) | undefined;

  constructor(path: string, origin: Origin, clock: Clock, client?: SlowClient) {
    this.#client = client;
    this.path = path;
    this.peer = origin.peer;
    this.metadata = origin.metadata;
    this.authority = origin.authority;
    this.deadlineMs = origin.deadlineMs;
    this.clock = clock;
    if (origin.deadlineMs === Number.POSITIVE_INFINITY) return;
    const leftMs = Math.max(0, origin.deadlineMs - clock.nowMs());
    this.#stopTimer = clock.after(leftMs, () => this.#abandon("deadline"));
  }

  get ended(): boolean {
    return this.#ended;
  }

  get room(): Room | undefined {
    return this.#client?.room;
  }

  disconnect(): void {
    this.#client?.disconnect();
  }

  /** Local calls discard headers and trailers. */
  setHeader(_name: string, _value: string): void {}
  setTrailer(_name: string, _value: string): void {}

  fail(code: StatusCode, message: string): void {
    if (this.finish()) this.failed({ code, message });
  }

  /** Cancels the call. The caller gets no reply. */
  cancel(): void {
    this.#abandon("cancelled");
  }

  /** Runs a handler. A broken invariant ends the process; anything else it throws ends this call. */
  guard(run: () => void): void {
    try {
      run();
    } catch (error) {
      if (error instanceof AssertionError) throw error;
      this.fail(Status.unknown, messageOf(error));
    }
  }

  /** Marks the call as ended. Returns false if it had already ended. */
  protected finish(): boolean {
    if (this.#ended) return false;
    this.#ended = true;
    this.#stopTimer?.();
    return true;
  }

  protected abstract failed(failure: LocalFailure): void;

  #abandon(reason: CancelReason): void {
    if (!this.finish()) return;
    this.guard(() => this.onCancel?.(reason));
    if (reason === "deadline") {
      this.failed({ code: Status.deadlineExceeded, message: "context deadline exceeded" });
    }
  }
}

export const partsOf = (message: MessageBytes): readonly Uint8Array[] =>
  message instanceof Uint8Array ? [message] : message;
