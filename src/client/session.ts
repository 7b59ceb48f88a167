// A lease that is renewed in the background. Locks and elections are built on it.

import type { LeaseId } from "../core/types.ts";
import { longestTimerMs } from "../lib/longest-timer.ts";
import type { Client } from "./client.ts";
import { isEtcdError, RpcError } from "./errors.ts";

const retryMs = 500;

/**
 * Renews a lease until the session ends, like etcd's client/v3/concurrency/session.go. It
 * reconnects for as long as the lease can still be valid.
 */
export class Session implements AsyncDisposable {
  readonly client: Client;
  readonly lease: LeaseId;
  /**
   * Aborts when the lease is gone, when no renewal was answered for a whole TTL, or when the session
   * is closed. Another session may hold this session's locks from then on.
   */
  readonly ended: AbortSignal;
  readonly #end: AbortController;
  readonly #kept: Promise<void>;
  /** Ends the session unless a renewal is answered first. */
  #expiry: NodeJS.Timeout | undefined;

  private constructor(client: Client, lease: LeaseId, ttl: number) {
    this.client = client;
    this.lease = lease;
    this.#end = new AbortController();
    this.ended = this.#end.signal;
    this.#kept = this.#keepAlive(ttl).finally(() => clearTimeout(this.#expiry));
  }

  /** `ttl` in seconds: how long the lease outlives a crashed owner. Throws RpcError. */
  static async open(client: Client, ttl = 60): Promise<Session> {
    const answer = await client.lease.grant(ttl);
    return new Session(client, answer.id, answer.ttl);
  }

  /** Stops the renewals and lets the lease expire. */
  async orphan(): Promise<void> {
    this.#end.abort();
    await this.#kept;
  }

  /** Stops the renewals and deletes the lease with its keys. Throws RpcError. */
  async close(): Promise<void> {
    await this.orphan();
    await this.client.lease.revoke(this.lease);
  }

  /** Like `close`, but a lease that is already gone is not an error. */
  async [Symbol.asyncDispose](): Promise<void> {
    try {
      await this.close();
    } catch (error) {
      if (!isEtcdError(error, "LeaseNotFound")) throw error;
    }
  }

  /** A silent connection raises no error in time, so a timer has to end the session. */
  #expireAfter(ms: number): void {
    clearTimeout(this.#expiry);
    this.#expiry =
      ms > longestTimerMs
        ? setTimeout(() => this.#expireAfter(ms - longestTimerMs), longestTimerMs)
        : setTimeout(() => this.#end.abort(), ms);
  }

  async #keepAlive(grantedTtl: number): Promise<void> {
    const signal = this.ended;
    this.#expireAfter(grantedTtl * 1000);
    while (!signal.aborted) {
      try {
        for await (const { ttl } of this.client.lease.keepAlive(this.lease, { signal })) {
          this.#expireAfter(Math.max(ttl, 0) * 1000);
        }
        break; // the lease is gone
      } catch (error) {
        if (signal.aborted) return;
        if (!(error instanceof RpcError)) throw error;
        if (this.client.isClosed) break;
        const { setTimeout: delay } = process.getBuiltinModule("node:timers/promises");
        await delay(retryMs, undefined, { signal }).catch(() => undefined);
      }
    }
    this.#end.abort();
  }
}
