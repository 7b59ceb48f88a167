/** Responses of watches and renewals, encoded by hand around a header that is encoded once. */
import type { WatchRecord } from "../../core/mvcc/index.ts";
import { type LeaseId, noLease } from "../../core/types.ts";
import { rpcpb, sizeCounter, sizeId, sizeU32, Writer } from "../../proto/index.ts";
import type { MessageBytes } from "../../rpc/index.ts";
import { bufferBytes, LongAnswer, referenceBytes } from "./long-answers.ts";

/** Field 1 of every response. */
const headerTag = 0x0a;
/** LeaseKeepAliveResponse: ID and TTL. */
const idTag = 0x10;
const ttlTag = 0x18;
/** WatchResponse: watch_id and events. */
const watchIdTag = 0x10;
const eventTag = 0x5a;
/** Fewer bytes of events are copied for each watcher, because a socket's write would copy them anyway. */
const sharedBytesMin = 4 * 1024;

/** The last encoding that began with an event. It lasts while a queue has that event. */
const encodings = new WeakMap<
  Uint8Array,
  { readonly events: readonly Uint8Array[]; readonly parts: readonly Uint8Array[] }
>();

/**
 * Encodes frequent responses and caches the last encoded header. With its 64-bit ids, a header
 * costs more to encode than the rest of a short response.
 */
export class BulkResponses {
  #revision = -1;
  #term = -1;
  #field: Uint8Array = new Uint8Array(0);

  /** Encodes a WatchResponse that has only events. The bytes equal those of `rpcpb`. */
  watchEvents(header: rpcpb.ResponseHeader, record: WatchRecord): MessageBytes {
    const { watchId, events } = record;
    const field = this.#fieldOf(header);
    let eventBytes = 0;
    for (const { length } of events) eventBytes += 1 + sizeU32(length) + length;
    const isShared = eventBytes >= sharedBytesMin;
    const headBytes = field.length + (watchId === 0 ? 0 : 1 + sizeCounter(watchId));
    const w = new Writer(headBytes + (isShared ? 0 : eventBytes));
    put(w, field);
    if (watchId !== 0) {
      w.u32(watchIdTag);
      w.counter(watchId);
    }
    if (isShared) return inParts(w.bytes, record);
    for (const event of events) {
      w.u32(eventTag);
      w.blob(event);
    }
    return w.bytes;
  }

  /** A LeaseKeepAliveResponse, as `rpcpb` encodes it. */
  keepAlive(header: rpcpb.ResponseHeader, id: LeaseId, ttl: number): Uint8Array {
    const field = this.#fieldOf(header);
    const idSize = id === noLease ? 0 : 1 + sizeId(id);
    const w = new Writer(field.length + idSize + (ttl === 0 ? 0 : 1 + sizeCounter(ttl)));
    put(w, field);
    if (id !== noLease) {
      w.u32(idTag);
      w.id(id);
    }
    if (ttl !== 0) {
      w.u32(ttlTag);
      w.counter(ttl);
    }
    return w.bytes;
  }

  /** The encoded header field. Cluster id and member id never change, so they are not compared. */
  #fieldOf(header: rpcpb.ResponseHeader): Uint8Array {
    const { revision, raftTerm } = header;
    if (this.#revision === revision && this.#term === raftTerm) return this.#field;
    const body = rpcpb.encodeResponseHeader(header);
    // A header is shorter than 128 bytes: two ids and two counters.
    this.#field = Buffer.concat([Uint8Array.of(headerTag, body.length), body]);
    this.#revision = revision;
    this.#term = raftTerm;
    return this.#field;
  }
}

/**
 * `head` and the field `events`. New events are encoded once for all watchers that get the same ones,
 * and many old ones go into pooled buffers. Large events are not copied at all.
 */
function inParts(head: Uint8Array, { events, isOld }: WatchRecord): readonly Uint8Array[] {
  const known = encodings.get(events[0]!);
  const isSame = known?.events.length === events.length;
  if (isSame && events.every((event, i) => event === known.events[i]))
    return [head, ...known.parts];
  let size = 0;
  for (const { length } of events)
    size += 1 + sizeU32(length) + (length < referenceBytes ? length : 0);
  if (isOld === true && size >= bufferBytes) {
    const answer = new LongAnswer();
    answer.bytes(head);
    answer.kvs(events, eventTag);
    return answer.end();
  }
  const w = new Writer(size);
  const parts: Uint8Array[] = [];
  let from = 0;
  for (const event of events) {
    w.u32(eventTag);
    if (event.length < referenceBytes) w.blob(event);
    else {
      w.u32(event.length);
      parts.push(w.bytes.subarray(from, w.pos), event);
      from = w.pos;
    }
  }
  if (from < size) parts.push(w.bytes.subarray(from));
  // Old events stay in a cache, which would keep their encoding too.
  if (isOld !== true) encodings.set(events[0]!, { events, parts });
  return [head, ...parts];
}

/** Copies in a loop, which is faster than `set` for so few bytes. */
function put(w: Writer, bytes: Uint8Array): void {
  const { bytes: out, pos } = w;
  for (let i = 0; i < bytes.length; i++) out[pos + i] = bytes[i]!;
  w.pos = pos + bytes.length;
}
