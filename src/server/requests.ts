/**
 * Tracks pending proposals: their IDs, bytes and reply callbacks. An ID is a 24-bit prefix and a
 * 40-bit counter, modelled on etcd pkg/idutil.
 */
import type { AuthInfo } from "../core/auth/index.ts";
import { widened } from "../lib/bytes/bytes.ts";
import { ChurnMap } from "../lib/collections/churn-map.ts";
import {
  decodeLogEntry,
  EtcdError,
  encodeLogEntry,
  plainEncoding,
  rpcpb,
  sizeHalves,
  sizeU32,
  Writer,
} from "../proto/index.ts";
import type { Caller } from "./caller.ts";
import { asV3Request, decodeV2Entry } from "./v2-entries.ts";

/** Receives the error or the result of a request. */
export type Reply<T> = (error: EtcdError | undefined, value?: T) => void;

/** A proposal that waits to be applied. */
export interface Pending {
  /** The low 40 bits of the request id; unique in this process. */
  readonly seq: number;
  /** The decoded request, so that a leader need not decode its own entry. */
  readonly request: rpcpb.InternalRaftRequest;
  readonly data: Uint8Array;
  /** The size of `data`. If the client's message was encoded anew, it counts too: `request` points into it. */
  readonly heldBytes: number;
  readonly expiresMs: number;
  readonly reply: Reply<unknown>;
  /** Set if the proposal may be dropped once this caller has left. */
  caller: Caller | undefined;
  /** Set for a client's request, which passes admission. */
  write: ClientWrite | undefined;
}

/** Is told what becomes of a client's proposal. Either `applied` or `end` is called, once. */
export interface ClientWrite {
  readonly stage: "waiting" | "admitted" | "over";
  applying(): void;
  /** `slices` are the turns of a long entry. */
  applied(busyMs: number, slices: number): void;
  end(): void;
}

const seqBits = 40n;
const seqMask = (1n << seqBits) - 1n;
const seqLimit = 2 ** 40;
const two32 = 2 ** 32;
/** InternalRaftRequest.header and RequestHeader.ID. */
const headerTag = 100 * 8 + 2;
const headerIdTag = 8;

/**
 * The pending proposals. On a leader, a committed entry has the same
 * buffer that was proposed. On a follower it is a copy, which is matched by its ID.
 */
export class PendingRequests {
  readonly #byData = new ChurnMap<Uint8Array, Pending>();
  readonly #bySeq = new ChurnMap<number, Pending>();
  readonly #prefix: bigint;
  /** The prefix, shifted to its place in the high 32 bits of an ID. */
  readonly #high: number;
  #next: number;
  #bytes = 0;
  #failed = 0;
  /** The proposals that an earlier leader got, and when those that are still pending count as lost. */
  #inDoubt: { readonly seqs: ReadonlySet<number>; lostMs: number } | undefined;
  /** Called for each failed request, before its reply. */
  onFailed: (pending: Pending) => void = () => undefined;

  /** 64 random bits, fresh for every start, so that ids do not repeat. */
  readonly seed: bigint;

  constructor(seed: bigint) {
    this.seed = seed;
    this.#prefix = (seed >> seqBits) & 0xffffffn;
    this.#high = Number(this.#prefix) * 2 ** (Number(seqBits) - 32);
    this.#next = Number(seed & 0xffffffffn);
  }

  get count(): number {
    return this.#bySeq.size;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Number of requests that timed out, were abandoned or were stopped since the start. */
  get failed(): number {
    return this.#failed;
  }

  /**
   * Registers a request and assigns its ID. `who` is the user, whose permissions
   * are checked when the entry is applied.
   */
  add(
    request: rpcpb.InternalRaftRequest,
    expiresMs: number,
    reply: Reply<unknown>,
    who?: AuthInfo,
  ): Pending {
    const seq = this.#nextSeq();
    request.header = headerOf(this.#idOf(seq), who);
    const data = encodeLogEntry(request);
    return this.#register({
      seq,
      request,
      data,
      heldBytes: data.byteLength,
      expiresMs,
      reply,
      caller: undefined,
      write: undefined,
    });
  }

  /**
   * Like `add`, but reuses the bytes that the client has `sent`, if all members read them alike.
   * `field` is the request's field number in InternalRaftRequest, and must be below 16.
   */
  addEncoded(
    field: number,
    sent: Uint8Array,
    request: rpcpb.InternalRaftRequest,
    expiresMs: number,
    reply: Reply<unknown>,
    who?: AuthInfo,
  ): Pending {
    const seq = this.#nextSeq();
    // Compute the ID in 32-bit halves. With bigints it would cost as much as the rest of this call.
    const hi = this.#high + Math.floor(seq / two32);
    const lo = seq >>> 0;
    let header: rpcpb.RequestHeader | undefined;
    let headerBytes = 1 + sizeHalves(hi, lo);
    if (who !== undefined) {
      header = headerOf(this.#idOf(seq), who);
      request.header = header;
      headerBytes = rpcpb.sizeRequestHeader(header);
    }
    const encoded = plainEncoding(request, sent);
    const before = 1 + sizeU32(encoded.byteLength);
    const after = 2 + sizeU32(headerBytes) + headerBytes;
    const size = before + encoded.byteLength + after;
    // A large request arrives with spare bytes around it, so it is wrapped without copying.
    const w = new Writer(size, widened(encoded, before, after));
    w.u32(field * 8 + 2);
    w.blob(encoded);
    w.u32(headerTag);
    w.u32(headerBytes);
    if (header === undefined) {
      w.u32(headerIdTag);
      w.halves(hi, lo);
    } else rpcpb.writeRequestHeader(header, w);
    return this.#register({
      seq,
      request,
      data: w.bytes,
      heldBytes: encoded === sent ? size : size + sent.byteLength,
      expiresMs,
      reply,
      caller: undefined,
      write: undefined,
    });
  }

  /** The header that `addEncoded` writes only into the entry, and not into the request. */
  headerWithoutUser({ seq }: Pending): rpcpb.RequestHeader {
    return headerOf(this.#idOf(seq), undefined);
  }

  #nextSeq(): number {
    return this.#next++ % seqLimit;
  }

  #idOf(seq: number): bigint {
    return (this.#prefix << seqBits) | BigInt(seq);
  }

  #register(pending: Pending): Pending {
    this.#byData.set(pending.data, pending);
    this.#bySeq.set(pending.seq, pending);
    this.#bytes += pending.heldBytes;
    return pending;
  }

  has(data: Uint8Array): boolean {
    return this.#byData.has(data);
  }

  /** Removes and returns the proposal with this buffer. */
  takeByData(data: Uint8Array): Pending | undefined {
    const pending = this.#byData.get(data);
    if (pending !== undefined) this.#forget(pending);
    return pending;
  }

  /** Removes and returns the proposal with this ID. An entry without an ID passes 0. */
  takeById(id: bigint): Pending | undefined {
    if (id >> seqBits !== this.#prefix) return undefined;
    const pending = this.#bySeq.get(Number(id & seqMask));
    if (pending !== undefined) this.#forget(pending);
    return pending;
  }

  /** There is a new leader. `unseen` are the proposals that Raft has not taken yet. */
  leaderChanged(unseen: ReadonlySet<Uint8Array>): void {
    const given = [...this.#bySeq.values()].filter((pending) => !isUnseen(pending, unseen));
    this.#inDoubt = { seqs: new Set(given.map(({ seq }) => seq)), lostMs: Infinity };
  }

  /** All entries of earlier leaders are applied. What they had not logged expires at `lostMs`. */
  termApplied(lostMs: number): void {
    if (this.#inDoubt !== undefined) this.#inDoubt.lostMs = lostMs;
  }

  /** Fails the proposals that have expired, and those whose callers have left. */
  expire(nowMs: number, errorOf: (pending: Pending) => EtcdError): void {
    const lost = this.#inDoubt && this.#inDoubt.lostMs <= nowMs ? this.#inDoubt.seqs : undefined;
    if (lost !== undefined) this.#inDoubt = undefined;
    for (const pending of this.#bySeq.values()) {
      if (pending.expiresMs <= nowMs || lost?.has(pending.seq))
        this.#fail(pending, errorOf(pending));
      else if (pending.caller?.ended) this.#fail(pending, new EtcdError("Canceled"));
    }
  }

  failAll(error: EtcdError): void {
    for (const pending of [...this.#bySeq.values()]) this.#fail(pending, error);
  }

  #fail(pending: Pending, error: EtcdError): void {
    this.#failed++;
    this.#forget(pending);
    pending.write?.end();
    this.onFailed(pending);
    pending.reply(error);
  }

  #forget(pending: Pending): void {
    this.#byData.delete(pending.data);
    this.#bySeq.delete(pending.seq);
    this.#bytes -= pending.heldBytes;
  }
}

/** Whether Raft has not taken the proposal. `queued` are those that the Raft loop holds. */
export const isUnseen = ({ write, data }: Pending, queued: ReadonlySet<Uint8Array>): boolean =>
  write?.stage === "waiting" || queued.has(data);

const headerOf = (id: bigint, who: AuthInfo | undefined): rpcpb.RequestHeader => ({
  id,
  username: who?.username ?? "",
  authRevision: who?.revision ?? 0,
});

/** Decodes an entry, also one in the v2 form of etcd 3.5. */
export function decodeLogged(data: Uint8Array): rpcpb.InternalRaftRequest {
  const v2 = decodeV2Entry(data);
  return v2 === undefined ? decodeLogEntry(data) : asV3Request(v2);
}

/**
 * The error for a write that timed out. `unseen` means that Raft never accepted the write, so the
 * client can safely retry.
 */
export const timeoutError = (unseen: boolean): EtcdError =>
  new EtcdError(unseen ? "DeadlineExceeded" : "Timeout");
