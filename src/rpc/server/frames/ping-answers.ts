// Answers a client's pings. See src/rpc/DESIGN.md#bandwidth-pings.

import { equalBytes } from "../../../lib/bytes/bytes.ts";
import type { Cancel, Clock } from "../../../ports/index.ts";
import { frameOf } from "../../http2/control-frames.ts";
import { Flag, FrameType } from "../../http2/wire.ts";

/** The payload with which grpc-go estimates the bandwidth (internal/transport/bdp_estimator.go). */
const bandwidthPing = Uint8Array.of(2, 4, 16, 16, 9, 14, 7, 7);
const bandwidthAnswer = frameOf(FrameType.ping, Flag.ack, bandwidthPing);
/** The client's window has at least 64 KiB. It grows only if two thirds of it come between two answers. */
const heldBytesMax = 32 * 1024;
/** The client takes the wait for a round trip, and a long one would keep its window from growing. */
const heldMsMax = 500;
/** The client takes the mean of its first ten round trips. It forgets a later slow one quickly. */
const promptAnswers = 10;

interface Wire {
  readonly clock: Clock;
  /** The total of the connection's DATA frames. */
  readonly sentBytes: () => number;
  readonly send: (frame: Uint8Array) => void;
}

/**
 * grpc-go sends a bandwidth ping after any data, unless its last one is unanswered. At light load, each
 * response and each event would thus cost a further read and write. So that answer waits, while little
 * data flows. All other pings are answered at once.
 */
export class PingAnswers {
  readonly #wire: Wire;
  #bandwidthPings = 0;
  #answeredAtBytes = 0;
  /** Set while an answer is held. */
  #cancelHold: Cancel | undefined;

  constructor(wire: Wire) {
    this.#wire = wire;
  }

  answer(payload: Uint8Array): void {
    this.#release();
    if (!equalBytes(payload, bandwidthPing)) {
      this.#wire.send(frameOf(FrameType.ping, Flag.ack, payload));
    } else if (++this.#bandwidthPings <= promptAnswers || this.#hasSentMuch) {
      this.#answerBandwidth();
    } else {
      this.#cancelHold = this.#wire.clock.after(heldMsMax, () => this.#release());
    }
  }

  /** Call it after data was sent. */
  dataSent(): void {
    if (this.#cancelHold !== undefined && this.#hasSentMuch) this.#release();
  }

  /** Drops a held answer. */
  stop(): void {
    this.#cancelHold?.();
    this.#cancelHold = undefined;
  }

  get #hasSentMuch(): boolean {
    return this.#wire.sentBytes() - this.#answeredAtBytes >= heldBytesMax;
  }

  #release(): void {
    if (this.#cancelHold === undefined) return;
    this.stop();
    this.#answerBandwidth();
  }

  #answerBandwidth(): void {
    this.#answeredAtBytes = this.#wire.sentBytes();
    this.#wire.send(bandwidthAnswer);
  }
}
