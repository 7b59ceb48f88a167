// `client.lease`: grants, renews and revokes leases.

import type { LeaseId } from "../core/types.ts";
import { longestTimerMs } from "../lib/longest-timer.ts";
import type { rpcpb } from "../proto/client/index.ts";
import type { CallOptions, Calls } from "./calls.ts";
import { RpcError } from "./errors.ts";
import { methods } from "./methods.ts";
import { openBidi } from "./stream.ts";

/** The Lease service. TTLs in seconds. */
export class Lease {
  readonly #client: Calls;

  constructor(client: Calls) {
    this.#client = client;
  }

  /** The server picks the id unless `id` is set. Throws LeaseExist, LeaseTTLTooLarge. */
  grant(
    ttl: number,
    options: CallOptions & { readonly id?: LeaseId } = {},
  ): Promise<rpcpb.LeaseGrantResponse> {
    return this.#client.call(
      methods.leaseGrant,
      { ttl, id: options.id ?? (0n as LeaseId) },
      options,
    );
  }

  /** Deletes the lease and its keys. Throws LeaseNotFound. */
  revoke(id: LeaseId, options?: CallOptions): Promise<rpcpb.LeaseRevokeResponse> {
    return this.#client.call(methods.leaseRevoke, { id }, options);
  }

  /** An unknown lease has ttl -1. */
  timeToLive(
    id: LeaseId,
    options: CallOptions & { readonly keys?: boolean } = {},
  ): Promise<rpcpb.LeaseTimeToLiveResponse> {
    return this.#client.call(methods.leaseTimeToLive, { id, keys: options.keys ?? false }, options);
  }

  leases(options?: CallOptions): Promise<rpcpb.LeaseLeasesResponse> {
    return this.#client.call(methods.leaseLeases, {}, options);
  }

  /**
   * Renews once. The response has ttl 0 if the lease is unknown or expired. The default timeout is
   * 5 seconds.
   */
  async keepAliveOnce(id: LeaseId, options?: CallOptions): Promise<rpcpb.LeaseKeepAliveResponse> {
    try {
      return await this.#renew(id, options);
    } catch (error) {
      if (!this.#isTokenRefused(error)) throw error;
      return await this.#renew(id, options);
    }
  }

  async #renew(id: LeaseId, options?: CallOptions): Promise<rpcpb.LeaseKeepAliveResponse> {
    const within = { timeoutMs: 5000, ...options };
    using stream = await openBidi(this.#client, methods.leaseKeepAlive, within);
    stream.send({ id });
    for await (const answer of stream) return answer;
    throw new Error("the keep-alive stream ended without an answer");
  }

  /** Also drops a refused token, so that the next stream logs in again. */
  #isTokenRefused(error: unknown): boolean {
    return error instanceof RpcError && this.#client.forgetToken(error.etcd);
  }

  /**
   * Renews after every third of the TTL and yields each response. Ends when the lease is gone.
   * Throws the signal's reason, or RpcError if the stream breaks. Use `Session` to reconnect
   * automatically.
   */
  async *keepAlive(
    id: LeaseId,
    options: CallOptions = {},
  ): AsyncGenerator<rpcpb.LeaseKeepAliveResponse> {
    using stream = await openBidi(this.#client, methods.leaseKeepAlive, options);
    let timer: NodeJS.Timeout | undefined;
    try {
      stream.send({ id });
      for await (const answer of stream) {
        yield answer;
        if (answer.ttl <= 0) return;
        const ms = Math.min((answer.ttl * 1000) / 3, longestTimerMs);
        timer = setTimeout(() => stream.send({ id }), ms);
      }
    } catch (error) {
      this.#isTokenRefused(error);
      throw error;
    } finally {
      clearTimeout(timer);
    }
  }
}
