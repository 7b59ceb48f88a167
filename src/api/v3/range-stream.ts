/**
 * KV.RangeStream: a range in pieces of about max-request-bytes, all of one revision. Source: etcd
 * server/etcdserver/v3_server.go rangeStream.
 *
 * Nothing is pinned for a reader: when it is slower than compaction, the stream ends with Compacted.
 */

import type { AuthInfo } from "../../core/auth/index.ts";
import {
  checkRange,
  decodeKeyValue,
  hasRevisionFilters,
  isDefaultOrder,
  type RangeRequest,
  type RangeResult,
  SortTarget,
} from "../../core/mvcc/index.ts";
import { prefixOf } from "../../core/usage/index.ts";
import { EtcdError, type EtcdErrorCode, rpcpb, Writer } from "../../proto/index.ts";
import { type MessageBytes, type Method, Status, type StreamCall } from "../../rpc/index.ts";
import type { CallAccount, Reply } from "../../server/index.ts";
import { hasChanged, openAccount, permitRead } from "./access.ts";
import { decodeOrFail, fail, header, openStream, refuse } from "./context.ts";
import { hideV2 } from "./hide-v2.ts";
import { LongAnswer, sizeOfKvs } from "./long-answers.ts";
import { Turn } from "./turn.ts";
import type { ApiContext } from "./types.ts";

/** Keys in the first piece. The count then doubles or halves to approach max-request-bytes. */
const firstKeys = 10;

export const rangeStreamMethod = (ctx: ApiContext): Method => ({
  kind: "stream",
  type: "server_stream",
  open: (call) => open(ctx, call),
});

function open(ctx: ApiContext, call: StreamCall): void {
  const reading: { current: Reading | undefined } = { current: undefined };
  const stop = (): void => reading.current?.stop();
  const release = openStream(ctx, call, { onLost: stop });
  if (release === undefined) return;
  const account = openAccount(ctx, call);
  call.onCancel = () => {
    release();
    stop();
  };
  call.onDrain = () => reading.current?.next();
  call.onMessage = (bytes) => {
    call.onMessage = undefined;
    const size = bytes.byteLength;
    ctx.member.gate.enter(account, bytes, true, (kept) => {
      if (typeof kept !== "string" && !call.ended) serve(kept);
      else {
        release();
        account.received(size);
        if (typeof kept === "string") refuse(ctx, call, kept);
      }
    });
  };
  const serve = (bytes: Uint8Array): void => {
    const request = decodeOrFail(call, rpcpb.decodeRangeRequest, bytes);
    if (request !== undefined) account.prefix = prefixOf(request.key);
    account.received(bytes.byteLength);
    if (request === undefined || !check(call, request)) {
      release();
      return;
    }
    hideV2(request);
    const begin = (request: rpcpb.RangeRequest, who: AuthInfo | undefined): void => {
      if (call.ended) return;
      reading.current = new Reading(ctx, call, account, request, release, who);
      reading.current.next();
    };
    if (!ctx.member.authority.enabled) {
      begin(request, undefined);
      return;
    }
    const { key, rangeEnd, serializable } = request;
    const refuse = (error: EtcdError): void => {
      release();
      fail(call, error);
    };
    const read = {
      serializable,
      check: (who: AuthInfo) => ctx.member.state.auth.store.checkRead(who, key, rangeEnd),
    };
    permitRead(ctx, call, read, refuse, (who) => begin({ ...request, serializable: true }, who));
  };
}

function check(call: StreamCall, request: rpcpb.RangeRequest): boolean {
  const refused = checkRange(request);
  if (refused !== undefined) {
    fail(call, new EtcdError(refused.replace(/^Err/, "") as EtcdErrorCode));
    return false;
  }
  if (!isDefaultOrder(request)) {
    call.fail(Status.unimplemented, "RangeStream does not support custom sort orders");
    return false;
  }
  if (hasRevisionFilters(request)) {
    call.fail(Status.unimplemented, "RangeStream does not support revision filters");
    return false;
  }
  return true;
}

/** Each piece waits for its own turn. */
class Reading extends Turn {
  readonly #ctx: ApiContext;
  readonly #call: StreamCall;
  readonly #account: CallAccount;
  readonly #release: () => void;
  /** The user whose permission was checked. */
  readonly #who: AuthInfo | undefined;
  /** What is still to be read; the revision is fixed by the first piece. */
  #rest: RangeRequest;
  /** Keys still wanted; Infinity without a limit. */
  #wanted: number;
  /**
   * The sort target, applied only if the response fits in one piece. Longer responses are ordered
   * by key. etcd sorts each piece and continues after its last key, which skips and repeats keys.
   */
  #target: number;
  #pieceKeys = firstKeys;
  #sent = 0;
  /** The store's revision when the first piece was read. */
  #revision = 0;
  #busy = false;
  #stopped = false;

  constructor(
    ctx: ApiContext,
    call: StreamCall,
    account: CallAccount,
    request: RangeRequest,
    release: () => void,
    who: AuthInfo | undefined,
  ) {
    super(call, true);
    account.turn = this;
    this.#ctx = ctx;
    this.#call = call;
    this.#account = account;
    this.#release = release;
    this.#who = who;
    this.#rest = { ...request, sortTarget: SortTarget.Key };
    this.#target = request.sortTarget;
    this.#wanted = request.limit > 0 ? request.limit : Number.POSITIVE_INFINITY;
  }

  stop(): void {
    this.#stopped = true;
    this.end();
  }

  /** Reads one piece and sends it, if nothing is under way. */
  next(): void {
    if (this.#busy || this.#stopped) return;
    this.#busy = true;
    const hit = this.#ctx.member.faults.hit("beforeRangeStreamChunk");
    if (typeof hit === "object") void hit.then(() => this.#read());
    else this.#read();
  }

  protected keep(): number {
    return this.#rest.key.byteLength + this.#rest.rangeEnd.byteLength;
  }

  protected again(): void {
    this.#read();
  }

  protected refuse(): void {
    this.#fail(this.#ctx.member.measures.refusals.refuse("RequestQueueFull"));
  }

  #read(): void {
    const limit = Math.min(this.#pieceKeys, this.#wanted);
    const answered: Reply<RangeResult> = (error, result) => {
      this.#busy = false;
      if (this.#stopped) return;
      const stale = hasChanged(this.#ctx, this.#who) ?? this.#beganOpen();
      if (result === undefined) this.#fail(error);
      else if (stale !== undefined) this.#fail(stale);
      else if (this.#rest.countOnly) this.#end({ count: result.count });
      else if (this.#isUnsorted(result)) this.next();
      else this.#piece(result);
    };
    this.#ctx.member.reads.range({ ...this.#rest, limit }, answered, this.#account);
  }

  /** Returns an error if authentication was enabled after this anonymous stream began. */
  #beganOpen(): EtcdError | undefined {
    const isOpen = this.#who === undefined && this.#ctx.member.authority.enabled;
    return isOpen ? new EtcdError("AuthOldRevision") : undefined;
  }

  /** If this is the only piece and needs sorting, prepares to reread it at the same revision. */
  #isUnsorted({ more, revision }: RangeResult): boolean {
    const sortTarget = this.#target;
    this.#target = SortTarget.Key;
    if (more || sortTarget === SortTarget.Key) return false;
    const at = this.#rest.revision <= 0 ? revision : this.#rest.revision;
    this.#revision = revision;
    this.#rest = { ...this.#rest, sortTarget, revision: at, serializable: true };
    return true;
  }

  #piece(result: RangeResult): void {
    const { kvs, more } = result;
    if (this.#revision === 0) {
      this.#revision = result.revision;
      const revision = this.#rest.revision <= 0 ? result.revision : this.#rest.revision;
      // Later pieces use the same revision, so they need no read index.
      this.#rest = { ...this.#rest, revision, serializable: true };
    }
    const before = this.#sent;
    this.#sent += kvs.length;
    this.#wanted -= kvs.length;
    if (!more || this.#wanted <= 0) {
      this.#end({ kvs: kvs as Uint8Array[], more, count: before + result.count });
      return;
    }
    let bytes = 0;
    for (const kv of kvs) bytes += kv.byteLength;
    const target = this.#ctx.member.options.maxRequestBytes;
    if (bytes < target / 2) this.#pieceKeys *= 2;
    else if (bytes > target * 2) this.#pieceKeys = Math.max(1, this.#pieceKeys >> 1);
    const last = decodeKeyValue(kvs.at(-1) as Uint8Array).key;
    this.#rest = { ...this.#rest, key: Buffer.concat([last, Uint8Array.of(0)]) };
    this.#account.sent(bytes);
    const writable = this.#call.send(pieceOf(kvs), this.receipt(bytes));
    if (writable) this.#ctx.clock.soon(() => this.next());
  }

  #end(rest: Partial<rpcpb.EncodedRangeResponse>): void {
    const at = this.#revision || this.#ctx.member.kv.revision;
    const rangeResponse = rpcpb.newEncodedRangeResponse({
      ...rest,
      header: header(this.#ctx, at),
    });
    this.#stopped = true;
    const message = rpcpb.encodeEncodedRangeStreamResponse({ rangeResponse });
    this.#account.sent(message.byteLength);
    this.#call.send(message, this.receipt(message.byteLength));
    this.#release();
    this.#call.end();
  }

  #fail(error: unknown): void {
    this.stop();
    this.#release();
    fail(this.#call, error);
  }
}

/** RangeStreamResponse: range_response. */
const responseTag = 0x0a;

/** A RangeStreamResponse with key values alone, as `rpcpb` encodes it. */
function pieceOf(kvs: readonly Uint8Array[]): MessageBytes {
  const piece = new LongAnswer();
  const w = new Writer(1 + maxLengthBytes);
  w.u32(responseTag);
  w.u32(sizeOfKvs(kvs));
  piece.bytes(w.bytes.subarray(0, w.pos));
  piece.kvs(kvs);
  return piece.end();
}

const maxLengthBytes = 5;
