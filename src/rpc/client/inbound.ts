/** Handles each type of frame from a server. Section numbers refer to RFC 9113. */
import { HpackDecoder } from "../http2/hpack.ts";
import { ReceiveWindow } from "../http2/receive-window.ts";
import {
  Flag,
  FrameType,
  frameHeaderBytes,
  getUint32,
  maxFrameBytes,
  maxWindowBytes,
  putFrameHeader,
  Setting,
  wordsFrame,
} from "../http2/wire.ts";
import type { ClientCall } from "./call.ts";
import type { ClientOutbox } from "./outbox.ts";

/** Decoded size of the headers or trailers of one answer. */
export const headerListBytes = 64 * 1024;
/** Most frames in one header block. */
const maxContinuations = 64;

const settingsAck = new Uint8Array(frameHeaderBytes);
putFrameHeader(settingsAck, 0, 0, FrameType.settings, Flag.ack, 0);

/** What incoming frames may read and change in their connection. */
interface ClientFrameTarget {
  readonly outbox: ClientOutbox;
  readonly calls: ReadonlyMap<number, ClientCall>;
  readonly dead: boolean;
  readonly idleFrom: number;
  answered: boolean;
  isAway: boolean;
  control(frame: Uint8Array): void;
  settled(): void;
  goAway(lastId: number, code: number): void;
  reset(id: number, code: number): void;
  fail(message: string): false;
  flushSoon(): void;
}

export class ClientInbound {
  readonly #connection: ClientFrameTarget;
  readonly #decoder = new HpackDecoder(headerListBytes);
  readonly #window: ReceiveWindow;
  #started = false;
  /** A header block that continues in the next frame. */
  #block: Buffer[] | undefined;
  #blockBytes = 0;
  #blockStream = 0;
  #blockEnds = false;

  constructor(connection: ClientFrameTarget, windowBytes: number) {
    this.#connection = connection;
    this.#window = new ReceiveWindow(windowBytes);
  }

  /** How much larger the connection's window is than the protocol's initial one. */
  get surplus(): number {
    return this.#window.surplus;
  }

  /** Takes one frame, payload at [from, to); false when the connection is over. */
  frame(type: number, flags: number, id: number, chunk: Buffer, from: number, to: number): boolean {
    const continues = type === FrameType.continuation && id === this.#blockStream;
    if (this.#block !== undefined && !continues) {
      return this.#connection.fail("a header block was interrupted");
    }
    if (!this.#started && (type !== FrameType.settings || (flags & Flag.ack) !== 0)) {
      return this.#connection.fail("the first frame is not SETTINGS");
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
        return this.#data(flags, id, chunk, from, to);
      case FrameType.headers:
        return this.#headers(flags, id, chunk, from, to);
      case FrameType.continuation:
        return this.#continuation(flags, chunk, from, to);
      case FrameType.windowUpdate:
        return this.#windowUpdate(id, chunk, from, to);
      case FrameType.rstStream:
        if (to - from !== 4 || this.#isIdle(id))
          return this.#connection.fail("RST_STREAM out of place");
        this.#connection.reset(id, getUint32(chunk, from));
        return true;
      case FrameType.settings:
        return this.#settings(flags, id, chunk, from, to);
      case FrameType.ping:
        return this.#ping(flags, id, chunk, from, to);
      case FrameType.goAway:
        if (to - from < 8 || id !== 0) return this.#connection.fail("GOAWAY out of place");
        this.#connection.goAway(getUint32(chunk, from) & 0x7fffffff, getUint32(chunk, from + 4));
        return true;
      case FrameType.pushPromise:
        return this.#connection.fail("PUSH_PROMISE although push is disabled");
      default:
        return true;
    }
  }

  // ---- 6.1

  #data(flags: number, id: number, chunk: Buffer, begin: number, end: number): boolean {
    const piece = unpadded(flags, chunk, begin, end);
    if (piece === undefined || this.#isIdle(id)) return this.#connection.fail("DATA out of place");
    const size = end - begin;
    const credit = this.#window.take(size);
    if (credit < 0) return this.#connection.fail("the connection's window is overrun");
    if (credit > 0) this.#connection.control(wordsFrame(FrameType.windowUpdate, 0, credit));
    const call = this.#connection.calls.get(id);
    if (call === undefined) return true;
    const ends = (flags & Flag.endStream) !== 0;
    if (call.receiveData(chunk, piece.from, piece.to, size, ends)) return true;
    return this.#connection.fail("DATA before headers, or beyond the stream's window");
  }

  // ---- 6.2, 6.10

  #headers(flags: number, id: number, chunk: Buffer, begin: number, end: number): boolean {
    const piece = unpadded(flags, chunk, begin, end);
    if (piece === undefined || this.#isIdle(id))
      return this.#connection.fail("HEADERS out of place");
    const from = piece.from + ((flags & Flag.priority) !== 0 ? 5 : 0);
    if (from > piece.to) return this.#connection.fail("HEADERS shorter than its own fields");
    const ends = (flags & Flag.endStream) !== 0;
    if ((flags & Flag.endHeaders) !== 0) return this.#whole(id, ends, chunk, from, piece.to);
    this.#block = [Buffer.from(chunk.subarray(from, piece.to))];
    this.#blockBytes = piece.to - from;
    this.#blockStream = id;
    this.#blockEnds = ends;
    return true;
  }

  #continuation(flags: number, chunk: Buffer, from: number, to: number): boolean {
    const block = this.#block;
    if (block === undefined) return this.#connection.fail("CONTINUATION without HEADERS");
    this.#blockBytes += to - from;
    block.push(Buffer.from(chunk.subarray(from, to)));
    if (this.#blockBytes > headerListBytes + maxFrameBytes || block.length > maxContinuations) {
      return this.#connection.fail("a header block too large");
    }
    if ((flags & Flag.endHeaders) === 0) return true;
    this.#block = undefined;
    const whole = Buffer.concat(block, this.#blockBytes);
    return this.#whole(this.#blockStream, this.#blockEnds, whole, 0, whole.length);
  }

  #whole(id: number, ends: boolean, chunk: Buffer, from: number, to: number): boolean {
    if (this.#decoder.decode(chunk, from, to) === "bad") {
      return this.#connection.fail("a header block that does not decode");
    }
    const call = this.#connection.calls.get(id);
    if (call === undefined) return true;
    if (this.#decoder.tooLarge) return this.#connection.fail("headers too large");
    if (call.receiveFields(this.#decoder.fields, ends)) {
      this.#connection.answered = true;
      return true;
    }
    return this.#connection.fail("HEADERS in the middle of a response");
  }

  // ---- 6.5, 6.7, 6.9

  #settings(flags: number, id: number, chunk: Buffer, from: number, to: number): boolean {
    if (id !== 0 || (to - from) % 6 !== 0) return this.#connection.fail("SETTINGS out of place");
    if ((flags & Flag.ack) !== 0) return true;
    this.#started = true;
    const { outbox } = this.#connection;
    for (let at = from; at < to; at += 6) {
      const value = getUint32(chunk, at + 2);
      switch ((chunk[at]! << 8) | chunk[at + 1]!) {
        case Setting.headerTableSize:
          outbox.tableBytes = Math.min(outbox.tableBytes, value);
          break;
        case Setting.maxConcurrentStreams:
          outbox.maxStreams = value;
          break;
        case Setting.initialWindowSize:
          if (!this.#initialWindow(value)) return this.#connection.fail("a window too large");
          break;
        case Setting.maxFrameSize:
          outbox.maxFrameBytes = Math.min(Math.max(value, maxFrameBytes), 64 * 1024);
          break;
        case Setting.away:
          this.#connection.isAway = value === 1;
          break;
        default:
          break;
      }
    }
    this.#connection.control(settingsAck);
    this.#connection.settled();
    return true;
  }

  #initialWindow(bytes: number): boolean {
    const { outbox, calls } = this.#connection;
    const change = bytes - outbox.initialWindowBytes;
    outbox.initialWindowBytes = bytes;
    for (const call of calls.values()) {
      call.sendWindow += change;
      if (call.queue.left > 0) outbox.wake(call);
    }
    return bytes <= maxWindowBytes;
  }

  #ping(flags: number, id: number, chunk: Buffer, from: number, to: number): boolean {
    if (id !== 0 || to - from !== 8) return this.#connection.fail("PING out of place");
    if ((flags & Flag.ack) !== 0) return true;
    const answer = new Uint8Array(frameHeaderBytes + 8);
    putFrameHeader(answer, 0, 8, FrameType.ping, Flag.ack, 0);
    answer.set(chunk.subarray(from, to), frameHeaderBytes);
    this.#connection.control(answer);
    return true;
  }

  #windowUpdate(id: number, chunk: Buffer, from: number, to: number): boolean {
    if (to - from !== 4) return this.#connection.fail("WINDOW_UPDATE of a wrong size");
    const bytes = getUint32(chunk, from) & 0x7fffffff;
    if (id === 0) {
      if (!this.#connection.outbox.openWindow(bytes))
        return this.#connection.fail("a window too large");
      this.#connection.flushSoon();
      return true;
    }
    const call = this.#connection.calls.get(id);
    if (call === undefined) return true;
    call.sendWindow += bytes;
    if (call.sendWindow > maxWindowBytes) return this.#connection.fail("a window too large");
    if (call.queue.left > 0) this.#connection.outbox.wake(call);
    this.#connection.flushSoon();
    return true;
  }

  #isIdle(id: number): boolean {
    return (id & 1) === 0 || id >= this.#connection.idleFrom;
  }
}

/** The payload's range without padding (6.1, 6.2). Undefined if the padding exceeds the frame. */
function unpadded(
  flags: number,
  chunk: Buffer,
  from: number,
  to: number,
): { from: number; to: number } | undefined {
  if ((flags & Flag.padded) === 0) return { from, to };
  const padding = from < to ? chunk[from]! : 256;
  return from + 1 > to - padding ? undefined : { from: from + 1, to: to - padding };
}
