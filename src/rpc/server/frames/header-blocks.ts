/** HEADERS and CONTINUATION (RFC 9113 sections 6.2, 6.10): blocks become requests and trailers. */

import { discarded } from "../../../collector/index.ts";
import { HpackDecoder } from "../../http2/hpack.ts";
import { ErrorCode, Flag, getUint32, maxFrameBytes } from "../../http2/wire.ts";
import type { ServerCall } from "../call.ts";
import type { MethodEntry } from "../method-table.ts";
import { lengthMatches } from "./data-frames.ts";
import type { Faults } from "./faults.ts";
import type { FrameTarget } from "./frame-target.ts";
import { HeadCache, SimilarHeads } from "./head-cache.ts";
import { parseRequestHead, type RequestHead, validTrailers } from "./request-head.ts";

/** Most frames in one header block. */
const maxContinuations = 64;
/** Larger headers are not cached, to keep a connection's memory small. */
const rememberedHeadBytes = 4096;

export class HeaderBlocks {
  readonly #connection: FrameTarget;
  readonly #faults: Faults;
  readonly #methods: ReadonlyMap<string, MethodEntry>;
  readonly #decoder: HpackDecoder;
  readonly #heads = new HeadCache<RequestHead<MethodEntry>>();
  readonly #similar = new SimilarHeads<MethodEntry>();
  /** A header block that continues in the next frame. */
  #block: Buffer[] | undefined;
  #blockBytes = 0;
  #blockStream = 0;
  #blockEnds = false;
  /** The unfinished block, in the form in which the account counts a call. */
  readonly #held = { closed: false, pendingBytes: 0, heldBytes: 0 };

  constructor(connection: FrameTarget, faults: Faults, methods: ReadonlyMap<string, MethodEntry>) {
    this.#connection = connection;
    this.#faults = faults;
    this.#methods = methods;
    this.#decoder = new HpackDecoder(connection.headerListBytes);
  }

  /** The stream whose block must be continued by the next frame; 0 when none. */
  get unfinished(): number {
    return this.#block === undefined ? 0 : this.#blockStream;
  }

  headers(flags: number, id: number, chunk: Buffer, begin: number, end: number): boolean {
    let from = begin;
    let to = end;
    if ((id & 1) === 0) {
      return this.#faults.protocol("HEADERS on a stream that clients cannot open");
    }
    if ((flags & Flag.padded) !== 0) {
      const padding = from < to ? chunk[from]! : 256;
      from++;
      to -= padding;
    }
    if ((flags & Flag.priority) !== 0) {
      if (to - from >= 5 && (getUint32(chunk, from) & 0x7fffffff) === id) {
        return this.#faults.protocol("a stream depends on itself");
      }
      from += 5;
    }
    if (from > to) return this.#faults.protocol("HEADERS shorter than its own fields");
    const ends = (flags & Flag.endStream) !== 0;
    if ((flags & Flag.endHeaders) !== 0) return this.#whole(id, ends, chunk, from, to);
    this.#block = [Buffer.from(chunk.subarray(from, to))];
    this.#blockBytes = to - from;
    this.#blockStream = id;
    this.#blockEnds = ends;
    return this.#hold(this.#blockBytes);
  }

  continuation(flags: number, chunk: Buffer, from: number, to: number): boolean {
    const block = this.#block;
    if (block === undefined) return this.#faults.protocol("CONTINUATION without HEADERS");
    this.#blockBytes += to - from;
    block.push(Buffer.from(chunk.subarray(from, to)));
    const most = this.#connection.headerListBytes + maxFrameBytes;
    if (this.#blockBytes > most || block.length > maxContinuations) {
      return this.#faults.fatal(ErrorCode.enhanceYourCalm, "a header block too large");
    }
    if ((flags & Flag.endHeaders) === 0) return this.#hold(this.#blockBytes);
    this.#block = undefined;
    this.#hold(0);
    const whole = Buffer.concat(block, this.#blockBytes);
    return this.#whole(this.#blockStream, this.#blockEnds, whole, 0, whole.length);
  }

  /** Each byte counts twice, for the pieces and for the block that they will make. */
  #hold(bytes: number): boolean {
    const held = this.#held;
    // No client of etcd needs a second frame, so these bytes are likely to be thrown away.
    if (bytes > 0) discarded(bytes - held.pendingBytes / 2);
    held.pendingBytes = 2 * bytes;
    return this.#connection.account.hold(held) || this.#overdrawn();
  }

  #overdrawn(): boolean {
    return this.#faults.fatal(ErrorCode.enhanceYourCalm, "too many bytes of open requests");
  }

  #whole(id: number, ends: boolean, chunk: Buffer, from: number, to: number): boolean {
    const decoder = this.#decoder;
    const known = this.#heads.find(decoder.generation, chunk, from, to);
    if (known !== undefined && id > this.#connection.streams.lastId) {
      return this.#request(id, known, ends);
    }
    const { generation } = decoder;
    if (decoder.decode(chunk, from, to) === "bad") {
      const message = "a header block that does not decode";
      return this.#faults.fatal(ErrorCode.compressionError, message);
    }
    this.#connection.onFields?.(decoder.fields);
    const call = this.#connection.streams.get(id);
    if (call !== undefined) return this.#trailers(call, ends);
    if (id <= this.#connection.streams.lastId) return this.#stray(id);
    if (decoder.tooLarge) return this.#refuse(id, ErrorCode.enhanceYourCalm);
    const head = this.#parse();
    if (head === undefined) return this.#refuse(id, ErrorCode.protocolError);
    if (decoder.generation === generation && decoder.listBytes <= rememberedHeadBytes) {
      this.#heads.add(generation, chunk, from, to, head);
    }
    return this.#request(id, head, ends);
  }

  #parse(): RequestHead<MethodEntry> | undefined {
    const { fields, listBytes } = this.#decoder;
    const similar = this.#similar.find(fields);
    if (similar !== undefined) return similar;
    const head = parseRequestHead(fields, this.#methods);
    if (head !== undefined && listBytes <= rememberedHeadBytes) this.#similar.add(fields, head);
    return head;
  }

  #request(id: number, head: RequestHead<MethodEntry>, ends: boolean): boolean {
    if (this.#connection.refusing) return true;
    if (this.#connection.full) return this.#refuse(id, ErrorCode.refusedStream);
    if (ends && head.contentLength > 0) return this.#refuse(id, ErrorCode.protocolError);
    this.#connection.newCall(id, head, ends);
    const call = head.heldBytes > 0 ? this.#connection.streams.get(id) : undefined;
    return call === undefined || this.#connection.account.hold(call) || this.#overdrawn();
  }

  #trailers(call: ServerCall, ends: boolean): boolean {
    if (call.remoteEnded) return this.#faults.reset(call.id, ErrorCode.streamClosed);
    if (!ends || this.#decoder.tooLarge || !validTrailers(this.#decoder.fields)) {
      return this.#faults.reset(call.id, ErrorCode.protocolError);
    }
    if (!lengthMatches(call)) return this.#faults.reset(call.id, ErrorCode.protocolError);
    call.receiveEnd();
    this.#connection.account.hold(call);
    return true;
  }

  #stray(id: number): boolean {
    switch (this.#connection.streams.state(id)) {
      case "reset":
        return this.#faults.nuisance();
      case "closed":
        return this.#faults.fatal(ErrorCode.streamClosed, "HEADERS on a closed stream");
      default:
        return this.#faults.protocol("a stream id lower than one before");
    }
  }

  /** Ends a stream before it became a call. */
  #refuse(id: number, code: ErrorCode): boolean {
    // The last GOAWAY has named `lastId`, which must not rise after it.
    if (this.#connection.refusing) return this.#faults.idleStream("HEADERS");
    this.#connection.streams.lastId = id;
    this.#connection.streams.close(id, true);
    return this.#faults.reset(id, code);
  }
}
