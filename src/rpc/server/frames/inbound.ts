/** Handles each type of frame from a client. Section numbers refer to RFC 9113. */

import {
  ErrorCode,
  Flag,
  FrameType,
  frameHeaderBytes,
  getUint32,
  maxFrameBytes,
  maxWindowBytes,
  putFrameHeader,
  Setting,
} from "../../http2/wire.ts";
import type { MethodEntry } from "../method-table.ts";
import { DataFrames } from "./data-frames.ts";
import { Faults } from "./faults.ts";
import type { FrameTarget } from "./frame-target.ts";
import { HeaderBlocks } from "./header-blocks.ts";

const settingsAck = new Uint8Array(frameHeaderBytes);
putFrameHeader(settingsAck, 0, 0, FrameType.settings, Flag.ack, 0);

/**
 * WINDOW_UPDATEs that a client may send per stream, per DATA frame and per byte. Many messages
 * share a frame, and some clients update both windows for each message, which has at least 5 bytes.
 */
const updatesPerStream = 2;
const updatesPerDataFrame = 10;
const updatesPerByte = 2 / 5;
/** Each answered call earns one free reset, up to this many. */
const mostFreeResets = 100_000;
/** A new initial window updates every open stream. This many streams count as one more frame. */
const streamsPerNuisance = 64;

/** Cancelling a call that is at least this old does not count as a rapid reset. */
const patienceMs = 1000;

export class Inbound {
  /** The client's first SETTINGS have come. */
  started = false;

  readonly #connection: FrameTarget;
  readonly #faults: Faults;
  readonly #data: DataFrames;
  readonly #headers: HeaderBlocks;
  #windowUpdates = 0;
  /** Fully answered calls, minus the resets that arrived for closed streams. */
  #freeResets = 0;

  constructor(connection: FrameTarget, methods: ReadonlyMap<string, MethodEntry>) {
    this.#connection = connection;
    this.#faults = new Faults(connection);
    this.#data = new DataFrames(connection, this.#faults);
    this.#headers = new HeaderBlocks(connection, this.#faults, methods);
  }

  /** A call was answered to its end; a reset by its client may be on its way. */
  answered(): void {
    if (this.#freeResets < mostFreeResets) this.#freeResets++;
  }

  /** All whole frames of a chunk were taken. */
  chunkEnded(): void {
    this.#data.chunkEnded();
  }

  /** Takes one frame, payload at [from, to); false when the connection is over. */
  frame(type: number, flags: number, id: number, chunk: Buffer, from: number, to: number): boolean {
    const { unfinished } = this.#headers;
    if (unfinished !== 0 && (type !== FrameType.continuation || id !== unfinished)) {
      return this.#faults.protocol("a header block was interrupted");
    }
    if (!this.started && (type !== FrameType.settings || (flags & Flag.ack) !== 0)) {
      return this.#faults.protocol("the first frame is not SETTINGS");
    }
    return this.#dispatch(type, flags, id, chunk, from, to) && !this.#connection.dead;
  }

  #dispatch(
    type: number,
    flags: number,
    id: number,
    chunk: Buffer,
    from: number,
    to: number,
  ): boolean {
    switch (type) {
      case FrameType.data:
        return this.#data.data(flags, id, chunk, from, to);
      case FrameType.headers:
        return this.#headers.headers(flags, id, chunk, from, to);
      case FrameType.windowUpdate:
        return this.#windowUpdate(id, chunk, from, to);
      case FrameType.rstStream:
        return this.#rstStream(id, to - from);
      case FrameType.ping:
        return this.#ping(flags, id, chunk, from, to);
      case FrameType.settings:
        return this.#settings(flags, id, chunk, from, to);
      case FrameType.continuation:
        return this.#headers.continuation(flags, chunk, from, to);
      case FrameType.priority:
        return this.#priority(id, chunk, from, to);
      case FrameType.goAway:
        if (id !== 0) return this.#faults.protocol("GOAWAY on a stream");
        return this.#faults.nuisance();
      case FrameType.pushPromise:
        return this.#faults.protocol("PUSH_PROMISE from a client");
      default:
        return this.#faults.nuisance();
    }
  }

  // ---- 6.3, 6.4

  #priority(id: number, chunk: Buffer, from: number, to: number): boolean {
    if (id === 0) return this.#faults.protocol("PRIORITY on stream 0");
    if (to - from !== 5) return this.#faults.reset(id, ErrorCode.frameSizeError);
    if ((getUint32(chunk, from) & 0x7fffffff) === id) {
      return this.#faults.reset(id, ErrorCode.protocolError);
    }
    return this.#faults.nuisance();
  }

  #rstStream(id: number, size: number): boolean {
    if (size !== 4) return this.#faults.size("RST_STREAM");
    if (id === 0) return this.#faults.protocol("RST_STREAM on stream 0");
    if (this.#isIdle(id)) return this.#faults.idleStream("RST_STREAM");
    const call = this.#connection.streams.get(id);
    if (call === undefined) {
      this.#connection.streams.resetByClient(id);
      if (this.#freeResets === 0) return this.#faults.nuisance();
      this.#freeResets--;
      return true;
    }
    // Clients routinely reset streams that they no longer need. Only the reset of an unanswered
    // call wasted our work.
    const { headersSent, startMs } = call;
    this.#connection.cancelled(id);
    // A client that waits before it cancels cannot flood us, because open calls are limited.
    const isPatient = this.#connection.nowMs - startMs >= patienceMs;
    return headersSent || isPatient || this.#faults.nuisance();
  }

  // ---- 6.5

  #settings(flags: number, id: number, chunk: Buffer, from: number, to: number): boolean {
    if (id !== 0) return this.#faults.protocol("SETTINGS on a stream");
    if ((flags & Flag.ack) !== 0) {
      if (to !== from) return this.#faults.size("SETTINGS acknowledgement");
      return this.#faults.nuisance();
    }
    if ((to - from) % 6 !== 0) return this.#faults.size("SETTINGS");
    this.started = true;
    let window = -1;
    for (let at = from; at < to; at += 6) {
      const name = (chunk[at]! << 8) | chunk[at + 1]!;
      const value = getUint32(chunk, at + 2);
      if (!this.#setting(name, value)) return false;
      if (name === Setting.initialWindowSize) window = value;
    }
    if (window >= 0 && !this.#initialWindow(window)) return false;
    this.#connection.control(settingsAck);
    return this.#faults.nuisance();
  }

  #setting(name: number, value: number): boolean {
    const { outbox } = this.#connection;
    switch (name) {
      case Setting.headerTableSize:
        outbox.encoder.setTableSize(value);
        break;
      case Setting.enablePush:
        if (value > 1) return this.#faults.protocol("SETTINGS_ENABLE_PUSH beyond 1");
        break;
      case Setting.initialWindowSize:
        if (value > maxWindowBytes) return this.#windowTooLarge("SETTINGS_INITIAL_WINDOW_SIZE");
        break;
      case Setting.maxFrameSize:
        if (value < maxFrameBytes || value > 2 ** 24 - 1) {
          return this.#faults.protocol("SETTINGS_MAX_FRAME_SIZE out of range");
        }
        outbox.maxFrameBytes = Math.min(value, 64 * 1024);
        break;
      case Setting.away:
        this.#connection.speak();
        break;
      default:
        break;
    }
    return true;
  }

  /** Applies only the frame's last value, because each change visits all streams. */
  #initialWindow(bytes: number): boolean {
    if (bytes === this.#connection.outbox.initialWindowBytes) return true;
    if (!this.#faults.nuisance(this.#connection.streams.size / streamsPerNuisance)) return false;
    if (this.#connection.setInitialWindow(bytes, maxWindowBytes)) return true;
    return this.#windowTooLarge("SETTINGS_INITIAL_WINDOW_SIZE");
  }

  // ---- 6.7, 6.9

  #ping(flags: number, id: number, chunk: Buffer, from: number, to: number): boolean {
    if (id !== 0) return this.#faults.protocol("PING on a stream");
    if (to - from !== 8) return this.#faults.size("PING");
    const payload = chunk.subarray(from, to);
    if ((flags & Flag.ack) === 0) {
      this.#connection.ping(payload);
      return true;
    }
    this.#connection.pingAnswered(payload);
    return this.#faults.nuisance();
  }

  #windowUpdate(id: number, chunk: Buffer, from: number, to: number): boolean {
    if (to - from !== 4) return this.#faults.size("WINDOW_UPDATE");
    const { streams, outbox } = this.#connection;
    const due =
      updatesPerStream * streams.opened +
      updatesPerDataFrame * outbox.dataFrames +
      updatesPerByte * outbox.dataBytes;
    if (++this.#windowUpdates > due && !this.#faults.nuisance()) return false;
    const bytes = getUint32(chunk, from) & 0x7fffffff;
    if (id === 0) {
      if (bytes === 0) return this.#faults.protocol("WINDOW_UPDATE of 0");
      return this.#connection.openWindow(bytes) || this.#windowTooLarge("the connection's window");
    }
    if (this.#isIdle(id)) return this.#faults.idleStream("WINDOW_UPDATE");
    if (streams.get(id) === undefined) return true;
    if (bytes === 0) return this.#faults.reset(id, ErrorCode.protocolError);
    if (this.#connection.openStreamWindow(id, bytes, maxWindowBytes)) return true;
    return this.#faults.reset(id, ErrorCode.flowControlError);
  }

  #windowTooLarge(what: string): false {
    return this.#faults.fatal(ErrorCode.flowControlError, `${what} is too large`);
  }

  #isIdle(id: number): boolean {
    return (id & 1) === 0 || id > this.#connection.streams.lastId;
  }
}
