/** The cluster's caps. They are the value of a reserved key (DESIGN.md#caps). */

import type { AuthInfo } from "../../core/auth/index.ts";
import { decodeKeyValue, type KeyValue, type TxnResult } from "../../core/mvcc/index.ts";
import type { Revision } from "../../core/types.ts";
import { emptyBytes, fromLatin1 } from "../../lib/bytes/bytes.ts";
import { capsKey } from "../../lib/keys/reserved-keys.ts";
import type { Clock, Logger } from "../../ports/index.ts";
import { EtcdError, ProtoError, rpcpb, usagepb } from "../../proto/index.ts";
import { RowHold } from "../apply/row-hold.ts";
import type { StateMachine } from "../apply/state-machine.ts";
import type { Caller } from "../caller.ts";
import type { ReadIndexRounds } from "../raft/read-index.ts";
import type { Reply } from "../requests.ts";
import { Limiter } from "./limiter.ts";

const capsMax = 1000;
const userBytesMax = 256;

interface CapsOptions {
  readonly state: StateMachine;
  readonly proposals: {
    txn(
      txn: rpcpb.TxnRequest,
      encoded: Uint8Array,
      reply: Reply<TxnResult>,
      who?: AuthInfo,
      caller?: Caller,
    ): void;
  };
  readonly rounds: ReadIndexRounds;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly timeoutMs: number;
}

interface Stored {
  /** The key's mod revision, or 0 without the key. */
  readonly revision: Revision;
  readonly caps: readonly usagepb.Cap[];
}

const isLimiting = ({ requests, bytes, busyMs }: usagepb.Cap): boolean =>
  requests + bytes + busyMs > 0;

export class Caps {
  readonly #deps: CapsOptions;
  readonly #limiters = new Map<string, Limiter>();
  #stored: Stored = { revision: 0 as Revision, caps: [] };
  #isLoading = false;

  constructor(options: CapsOptions) {
    this.#deps = options;
  }

  limiterOf(user: string): Limiter | undefined {
    return this.#limiters.size > 0 ? this.#limiters.get(user) : undefined;
  }

  /** Call this periodically. It follows the changes that other members have proposed. */
  sweep(): void {
    const { clock, timeoutMs } = this.#deps;
    for (const limiter of this.#limiters.values()) limiter.expire(clock.nowMs() - timeoutMs);
    if (this.#isLoading) return;
    this.#isLoading = true;
    this.#load(() => {
      this.#isLoading = false;
    });
  }

  stop(): void {
    for (const limiter of this.#limiters.values()) limiter.expire(Number.POSITIVE_INFINITY);
  }

  /** A linearizable read. */
  list(reply: Reply<Stored>, caller: Caller): void {
    this.#deps.rounds.wait((error) => (error ? reply(error) : this.#load(reply)), caller);
  }

  /**
   * Sets one cap by compare-and-swap, and replies with all. `who` must have the role root.
   * Errors: those of a write, InvalidCap and TooManyCaps.
   */
  set(cap: usagepb.Cap, who: AuthInfo | undefined, reply: Reply<Stored>, caller: Caller): void {
    if (cap.user === "" || Buffer.byteLength(cap.user) > userBytesMax || cap.busyMs > 1000) {
      reply(new EtcdError("InvalidCap"));
      return;
    }
    this.list((error, stored) => {
      if (stored === undefined) return reply(error);
      const caps = stored.caps.filter(({ user }) => user !== cap.user);
      if (isLimiting(cap)) caps.push(cap);
      else if (caps.length === stored.caps.length) return reply(undefined, stored);
      if (caps.length > capsMax) return reply(new EtcdError("TooManyCaps"));
      caps.sort((a, b) => (a.user < b.user ? -1 : 1));
      const txn = replacing(stored.revision, caps);
      const written: Reply<TxnResult> = (failed, result) => {
        if (result === undefined) reply(failed);
        else if (result.succeeded) this.list(reply, caller);
        else if (caller.ended) reply(new EtcdError("Canceled"));
        else this.set(cap, who, reply, caller);
      };
      this.#deps.proposals.txn(txn, rpcpb.encodeTxnRequest(txn), written, who, caller);
    }, caller);
  }

  #load(reply: Reply<Stored>, rows = new RowHold()): void {
    const { state } = this.#deps;
    state.whenWhole(() => {
      const row = state.kv.lookUp(capsKey);
      if (row === undefined || row instanceof Uint8Array) {
        this.#adopt(row && decodeKeyValue(row));
        rows.release();
        reply(undefined, this.#stored);
        return;
      }
      rows.take(state.backend);
      state.fetch(row.rows).then(
        () => this.#load(reply, rows),
        () => {
          rows.release();
          reply(new EtcdError("Stopped"));
        },
      );
    });
  }

  #adopt(kv: KeyValue | undefined): void {
    const revision = (kv?.modRevision ?? 0) as Revision;
    if (revision === this.#stored.revision) return;
    const { clock, logger } = this.#deps;
    const caps = this.#decode(kv?.value ?? emptyBytes);
    this.#stored = { revision, caps };
    const byUser = new Map(caps.map((cap) => [cap.user, cap]));
    for (const [user, limiter] of this.#limiters) {
      limiter.change(byUser.get(user) ?? usagepb.newCap({ user }));
      if (!byUser.delete(user)) this.#limiters.delete(user);
    }
    for (const [user, cap] of byUser) this.#limiters.set(user, new Limiter(cap, clock, logger));
    logger.info("the caps of users have changed", { caps: caps.length });
  }

  /** A client of etcd or of Quoin 0.1 can have written anything to this key. */
  #decode(value: Uint8Array): usagepb.Cap[] {
    try {
      return usagepb.decodeStoredCaps(value).caps.filter(({ user }) => user !== "");
    } catch (error) {
      if (!(error instanceof ProtoError)) throw error;
      this.#deps.logger.warn("the stored caps cannot be read, so no user has one; set them again");
      return [];
    }
  }
}

/** Without caps the key is deleted, which also works while the quota is used up. */
function replacing(modRevision: Revision, caps: usagepb.Cap[]): rpcpb.TxnRequest {
  const key = fromLatin1(capsKey);
  const value = usagepb.encodeStoredCaps({ caps });
  const write =
    caps.length > 0
      ? { requestPut: rpcpb.newPutRequest({ key, value }) }
      : { requestDeleteRange: rpcpb.newDeleteRangeRequest({ key }) };
  const compare = rpcpb.newCompare({ key, target: rpcpb.CompareTarget.MOD, modRevision });
  return rpcpb.newTxnRequest({ compare: [compare], success: [rpcpb.newRequestOp(write)] });
}
