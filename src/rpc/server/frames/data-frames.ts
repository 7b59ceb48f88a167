/** Checks DATA frames (RFC 9113 section 6.1) and passes their payload to the call. */

import { ErrorCode, Flag, getUint32 } from "../../http2/wire.ts";
import type { ServerCall } from "../call.ts";
import type { Faults } from "./faults.ts";
import type { FrameTarget } from "./frame-target.ts";

const prefixBytes = 5;
/**
 * When a large request is rejected, a full window of its frames may already be in flight. So this
 * many large frames count as one unproductive frame.
 */
const framesUnderWay = 16;
const largeFrameBytes = 1024;

export class DataFrames {
  readonly #connection: FrameTarget;
  readonly #faults: Faults;
  /** Calls that have buffered data from the current chunk. */
  #waiting: ServerCall[] = [];

  constructor(connection: FrameTarget, faults: Faults) {
    this.#connection = connection;
    this.#faults = faults;
  }

  /** Takes one frame, payload at [begin, end); false when the connection is over. */
  data(flags: number, id: number, chunk: Buffer, begin: number, end: number): boolean {
    let from = begin;
    let to = end;
    if (id === 0) return this.#faults.protocol("DATA on stream 0");
    if ((flags & Flag.padded) !== 0) {
      const padding = from < to ? chunk[from]! : 256;
      from++;
      to -= padding;
      if (from > to) return this.#faults.protocol("more padding than frame");
    }
    const size = end - begin;
    if (!this.#connection.takeWindow(size)) {
      return this.#faults.fatal(ErrorCode.flowControlError, "the connection's window is overrun");
    }
    const call = this.#connection.streams.get(id);
    if (call === undefined) return this.#stray(id, size);
    if (call.remoteEnded) return this.#faults.reset(id, ErrorCode.streamClosed);
    if (size > call.receiveWindow) return this.#faults.reset(id, ErrorCode.flowControlError);
    const ends = (flags & Flag.endStream) !== 0;
    call.receivedBytes += to - from;
    if (ends && !lengthMatches(call)) return this.#faults.reset(id, ErrorCode.protocolError);
    if (to === from && !ends && !this.#faults.nuisance()) return false;

    const first = call.receivedBytes === to - from;
    if (
      ends &&
      first &&
      isWholeRequest(call, chunk, from, to, this.#connection.receiveMessageBytes)
    ) {
      call.receiveWhole(chunk.subarray(from + prefixBytes, to));
      return true;
    }
    return this.#piece(call, chunk, from, to, size, ends);
  }

  /** The present chunk has been read. */
  chunkEnded(): void {
    if (this.#waiting.length === 0) return;
    for (const call of this.#waiting) call.detach();
    this.#waiting = [];
  }

  #piece(
    call: ServerCall,
    chunk: Buffer,
    from: number,
    to: number,
    size: number,
    ends: boolean,
  ): boolean {
    call.receiveWindow -= size;
    call.uncredited += size;
    call.receive(chunk, from, to);
    if (ends) call.receiveEnd();
    else this.#connection.credit(call);
    if (call.pendingBytes > 0) this.#waiting.push(call);
    if (this.#connection.account.hold(call)) return true;
    const message = "too many bytes of unfinished messages";
    return this.#faults.fatal(ErrorCode.enhanceYourCalm, message);
  }

  #stray(id: number, size: number): boolean {
    switch (this.#connection.streams.state(id)) {
      case "idle":
        return this.#faults.idleStream("DATA");
      case "reset":
        return this.#faults.nuisance(size < largeFrameBytes ? 1 : 1 / framesUnderWay);
      default:
        return this.#faults.reset(id, ErrorCode.streamClosed);
    }
  }
}

/** Whether a complete body matches its content-length, if it has one (section 8.1.1). */
export function lengthMatches(call: ServerCall): boolean {
  const { contentLength } = call.head;
  return contentLength < 0 || contentLength === call.receivedBytes;
}

/** The usual unary request: one uncompressed message that fills the only DATA frame. */
function isWholeRequest(
  call: ServerCall,
  chunk: Buffer,
  from: number,
  to: number,
  maxBytes: number,
): boolean {
  const length = to - from - prefixBytes;
  return (
    length >= 0 &&
    length <= maxBytes &&
    call.takesWhole &&
    chunk[from] === 0 &&
    getUint32(chunk, from + 1) === length
  );
}
