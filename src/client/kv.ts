// `client.kv`: reads, writes, transactions and compaction.

import type { LeaseId, Revision } from "../core/types.ts";
import { bytesOfText, textOfBytes } from "../lib/bytes/byte-text.ts";
import { afterPrefix } from "../lib/bytes/bytes.ts";
import * as rpcpb from "../proto/gen/rpcpb.ts";
import type { CallOptions, Calls } from "./calls.ts";
import { methods } from "./methods.ts";
import { serverStream } from "./stream.ts";

/**
 * A key or value. Strings are sent as UTF-8. A string from `toText` is sent as its original bytes.
 */
export type Bytes = string | Uint8Array;

export const toBytes = (b: Bytes): Uint8Array => (typeof b === "string" ? bytesOfText(b) : b);

/** A key or value as text. `toBytes` returns the same bytes, even if they are not UTF-8. */
export const toText = (bytes: Uint8Array): string => textOfBytes(bytes);

/** As a range end, this means no upper bound. As a key, it is the lowest possible key. */
const zeroByte: Uint8Array = Buffer.from([0]);

/**
 * The exclusive end of the range of keys with this prefix. Trailing 0xff bytes are dropped and the
 * last byte is incremented. If no byte remains, the range has no upper bound. Follows clientv3's
 * GetPrefixRangeEnd.
 */
export function prefixEnd(prefix: Bytes): Uint8Array {
  return afterPrefix(toBytes(prefix)) ?? zeroByte;
}

/** Builds a range: one key, a prefix, all keys from `key` on, or [key, rangeEnd). */
export function keyRange(
  key: Bytes,
  span: { prefix?: boolean; fromKey?: boolean; rangeEnd?: Bytes } = {},
): { key: Uint8Array; rangeEnd: Uint8Array } {
  const start = toBytes(key);
  if (span.prefix === true) {
    return { key: start.length === 0 ? zeroByte : start, rangeEnd: prefixEnd(start) };
  }
  if (span.fromKey === true) {
    return { key: start.length === 0 ? zeroByte : start, rangeEnd: zeroByte };
  }
  return { key: start, rangeEnd: toBytes(span.rangeEnd ?? "") };
}

export interface GetOptions extends CallOptions {
  readonly prefix?: boolean;
  readonly fromKey?: boolean;
  readonly rangeEnd?: Bytes;
  readonly limit?: number;
  readonly revision?: number;
  readonly serializable?: boolean;
  readonly keysOnly?: boolean;
  readonly countOnly?: boolean;
}

export interface PutOptions extends CallOptions {
  readonly lease?: LeaseId;
  readonly prevKv?: boolean;
}

export interface DeleteOptions extends CallOptions {
  readonly prefix?: boolean;
  readonly fromKey?: boolean;
  readonly rangeEnd?: Bytes;
  readonly prevKv?: boolean;
}

export const buildRangeRequest = (key: Bytes, options: GetOptions): rpcpb.RangeRequest =>
  rpcpb.newRangeRequest({
    ...keyRange(key, options),
    limit: options.limit ?? 0,
    revision: (options.revision ?? 0) as Revision,
    serializable: options.serializable ?? false,
    keysOnly: options.keysOnly ?? false,
    countOnly: options.countOnly ?? false,
  });

export const buildPutRequest = (key: Bytes, value: Bytes, options: PutOptions): rpcpb.PutRequest =>
  rpcpb.newPutRequest({
    key: toBytes(key),
    value: toBytes(value),
    prevKv: options.prevKv ?? false,
    ...(options.lease === undefined ? {} : { lease: options.lease }),
  });

export const buildDeleteRequest = (
  key: Bytes,
  options: DeleteOptions,
): rpcpb.DeleteRangeRequest => ({
  ...keyRange(key, options),
  prevKv: options.prevKv ?? false,
});

/** The KV service. */
export class Kv {
  readonly #client: Calls;

  constructor(client: Calls) {
    this.#client = client;
  }

  get(key: Bytes, options: GetOptions = {}): Promise<rpcpb.RangeResponse> {
    return this.#client.call(methods.range, buildRangeRequest(key, options), options);
  }

  /** The value of one key as text, or undefined if the key is missing. */
  async getText(
    key: Bytes,
    options: CallOptions & Pick<GetOptions, "revision" | "serializable"> = {},
  ): Promise<string | undefined> {
    const [found] = (await this.get(key, options)).kvs;
    return found === undefined ? undefined : toText(found.value);
  }

  /** Like `get`, but accepts every field of RangeRequest, such as the sort order. */
  range(request: Partial<rpcpb.RangeRequest>, options?: CallOptions): Promise<rpcpb.RangeResponse> {
    return this.#client.call(methods.range, rpcpb.newRangeRequest(request), options);
  }

  /**
   * Reads a range in chunks, all at one revision. The server holds one chunk at a time. The last
   * chunk has `count` and `more`. Throws Unimplemented for custom sort orders and revision filters.
   */
  async *rangeStream(
    request: Partial<rpcpb.RangeRequest>,
    options?: CallOptions,
  ): AsyncGenerator<rpcpb.RangeResponse> {
    const full = rpcpb.newRangeRequest(request);
    const stream = serverStream(this.#client, methods.rangeStream, full, options);
    for await (const { rangeResponse } of stream) if (rangeResponse) yield rangeResponse;
  }

  put(key: Bytes, value: Bytes, options: PutOptions = {}): Promise<rpcpb.PutResponse> {
    return this.#client.call(methods.put, buildPutRequest(key, value, options), options);
  }

  delete(key: Bytes, options: DeleteOptions = {}): Promise<rpcpb.DeleteRangeResponse> {
    return this.#client.call(methods.deleteRange, buildDeleteRequest(key, options), options);
  }

  /** Runs `success` if every comparison holds, else `failure`. See `compare` and `op`. */
  txn(request: Partial<rpcpb.TxnRequest>, options?: CallOptions): Promise<rpcpb.TxnResponse> {
    return this.#client.call(methods.txn, rpcpb.newTxnRequest(request), options);
  }

  /** Discards history before `revision`. With `physical`, waits until it is removed from disk. */
  compact(
    revision: number,
    options: CallOptions & { readonly physical?: boolean } = {},
  ): Promise<rpcpb.CompactionResponse> {
    const request = { revision: revision as Revision, physical: options.physical ?? false };
    return this.#client.call(methods.compact, request, options);
  }
}
