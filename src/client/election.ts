// Leader election among client sessions.

import type { Revision } from "../core/types.ts";
import { emptyBytes, equalBytes } from "../lib/bytes/bytes.ts";
import type { mvccpb } from "../proto/client/index.ts";
import * as rpcpb from "../proto/gen/rpcpb.ts";
import { toBytes } from "./kv.ts";
import type { Session } from "./session.ts";
import { createdAt, firstCreated, waiterKey, waitForDeletes } from "./waiting.ts";
import { isCompacted } from "./watch.ts";

/** The leader's key and value, with the header of the response that held them. */
export interface Proclamation {
  readonly header: rpcpb.ResponseHeader | undefined;
  readonly kv: mvccpb.KeyValue;
}

/**
 * Elects one leader among the sessions that campaign for a name. The owner of the oldest key under
 * `<name>/` leads, as in etcd's client/v3/concurrency/election.go.
 */
export class Election {
  /** The candidate's key. */
  readonly key: string;
  readonly #session: Session;
  readonly #prefix: string;
  #createRevision = 0 as Revision;

  constructor(session: Session, name: string) {
    this.#session = session;
    this.#prefix = `${name}/`;
    this.key = waiterKey(this.#prefix, session.lease);
  }

  /**
   * Resolves when this session leads. Aborting the signal withdraws the candidate. Throws RpcError,
   * the signal's reason, or Error if the session expired during the wait.
   */
  async campaign(value: string, signal?: AbortSignal): Promise<void> {
    const { client, lease } = this.#session;
    const key = toBytes(this.key);
    const put = rpcpb.newPutRequest({ key, value: toBytes(value), lease });
    const range = rpcpb.newRangeRequest({ key });
    // The signal must not cancel this write, or the key could exist without the caller knowing.
    signal?.throwIfAborted();
    const answer = await client.kv.txn({
      compare: [createdAt(this.key, 0 as Revision)],
      success: [rpcpb.newRequestOp({ requestPut: put })],
      failure: [rpcpb.newRequestOp({ requestRange: range })],
    });
    this.#createRevision = answer.header?.revision ?? (0 as Revision);
    if (!answer.succeeded) {
      const before = answer.responses[0]?.responseRange?.kvs[0];
      this.#createRevision = before?.createRevision ?? this.#createRevision;
      if (!equalBytes(before?.value ?? emptyBytes, toBytes(value))) await this.proclaim(value);
    }
    try {
      const older = (this.#createRevision - 1) as Revision;
      await waitForDeletes(client, this.#prefix, older, signal);
      const { kvs } = await client.kv.get(key, signal === undefined ? {} : { signal });
      if (kvs.length === 0) throw new Error("election: session is expired");
    } catch (error) {
      await this.resign().catch(() => undefined);
      throw error;
    }
  }

  /** The leader's key and value, or undefined if there is no candidate. Throws RpcError. */
  async leader(): Promise<mvccpb.KeyValue | undefined> {
    return (await this.#session.client.kv.range(firstCreated(this.#prefix))).kvs[0];
  }

  /** Changes the leader's value. Throws Error if this candidate's key is gone. */
  async proclaim(value: string): Promise<void> {
    const { client, lease } = this.#session;
    const put = rpcpb.newPutRequest({ key: toBytes(this.key), value: toBytes(value), lease });
    const answer = await client.kv.txn({
      compare: [createdAt(this.key, this.#createRevision)],
      success: [rpcpb.newRequestOp({ requestPut: put })],
    });
    if (!answer.succeeded) throw new Error("election: not leader");
  }

  /** Deletes this candidate's key, so that the next candidate can lead. Throws RpcError. */
  async resign(): Promise<void> {
    const range = rpcpb.newDeleteRangeRequest({ key: toBytes(this.key) });
    await this.#session.client.kv.txn({
      compare: [createdAt(this.key, this.#createRevision)],
      success: [rpcpb.newRequestOp({ requestDeleteRange: range })],
    });
  }

  /**
   * Yields the current leader, and then each change of leader or value. It may skip a short-lived
   * leader. Ends when the signal aborts. Throws RpcError.
   */
  async *observe(signal: AbortSignal): AsyncGenerator<Proclamation> {
    const { client } = this.#session;
    while (!signal.aborted) {
      try {
        const { header, kvs } = await client.kv.range(firstCreated(this.#prefix), { signal });
        const [first] = kvs;
        const startRevision = header?.revision ?? 0;
        const leader =
          first === undefined ? await this.#firstPut(startRevision, signal) : { header, kv: first };
        yield leader;
        yield* this.#changes(leader, startRevision, signal);
      } catch (error) {
        // After a compaction, the next round reads the current leader again.
        if (!signal.aborted && !isCompacted(error)) throw error;
      }
    }
  }

  async #firstPut(startRevision: number, signal: AbortSignal): Promise<Proclamation> {
    const options = { prefix: true, startRevision, signal };
    for await (const answer of this.#session.client.watch.watch(this.#prefix, options)) {
      const put = answer.events.find(({ type }) => type === 0);
      if (put?.kv !== undefined) return { header: answer.header, kv: put.kv };
    }
    throw new Error("election: observer lost");
  }

  /** Yields the leader's new values until its key is deleted. */
  async *#changes(
    { kv }: Proclamation,
    seen: number,
    signal: AbortSignal,
  ): AsyncGenerator<Proclamation> {
    const startRevision = Math.max(kv.modRevision, seen) + 1;
    const options = { startRevision, signal };
    for await (const answer of this.#session.client.watch.watch(kv.key, options)) {
      for (const event of answer.events) {
        if (event.type === 1 || event.kv === undefined) return;
        yield { header: answer.header, kv: event.kv };
      }
    }
  }
}
