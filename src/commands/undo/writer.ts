// Writes an undo's batches as transactions that compare each key's revision.

import { setTimeout as sleep } from "node:timers/promises";
import { CommandError } from "../../cli/index.ts";
import {
  type Client,
  compare,
  connectionProblem,
  isEtcdError,
  op,
  RpcError,
  type rpcpb,
  toText,
} from "../../client/index.ts";
import { equalBytes } from "../../lib/bytes/bytes.ts";
import { isSameContent } from "../look-back/changes.ts";
import type { LiveCluster } from "../look-back/past/cluster.ts";
import { isDeletion, type KeyVersion, type Selection } from "../look-back/past/types.ts";
import { livingLeases } from "./leases.ts";
import { bytesInTxn, type TxnLimits, usualLimits, type Write } from "./plan.ts";
import { RevisionSet } from "./revisions.ts";

export type LeftReason = "changed meanwhile" | "too large";

interface UndoWriterOptions {
  readonly client: Client;
  readonly cluster: LiveCluster;
  readonly selection: Selection;
  /** The revision that the diff saw. */
  readonly revision: number;
  /** Ends the work between two transactions, so that the outcome of each is known. */
  readonly signal: AbortSignal;
  readonly onLeft: (key: Uint8Array, reason: LeftReason) => void;
  /** Called when the server refuses a batch as too large. */
  readonly onSplit: () => void;
}

const sendsMax = 6;
const resendMs = 250;

export class UndoWriter {
  readonly #o: UndoWriterOptions;
  #limits: TxnLimits = usualLimits;
  /** The revisions of this writer's transactions. */
  readonly revisions = new RevisionSet();
  readonly counts = { written: 0, transactions: 0, alreadyDone: 0, leftAlone: 0, leaseEnded: 0 };
  /** True while the current transaction may have been applied. */
  #isUnanswered = false;
  #hasLostTrack = false;
  hasTooLarge = false;

  constructor(options: UndoWriterOptions) {
    this.#o = options;
  }

  /** Whether a transaction may have been applied that `revisions` does not have. */
  get isUncertain(): boolean {
    return this.#isUnanswered || this.#hasLostTrack;
  }

  /** Throws RpcError, or the signal's reason. */
  async write(batch: readonly Write[]): Promise<void> {
    for (let left = batch; left.length > 0;) {
      this.#o.signal.throwIfAborted();
      const count = fitting(left, this.#limits);
      left = [...(await this.#attempt(left.slice(0, count))), ...left.slice(count)];
    }
  }

  /** Returns the writes to try again. There are fewer of them, or the limits are lower. */
  async #attempt(writes: readonly Write[]): Promise<readonly Write[]> {
    try {
      const { succeeded, header, responses } = await this.#send(writes);
      if (!succeeded) {
        return (await this.#findLost(writes)) ? [] : await this.#unchanged(writes, responses);
      }
      this.#isUnanswered = false;
      this.#count(writes, header?.revision ?? 0);
      return [];
    } catch (error) {
      if (isEtcdError(error, "NoSpace")) await this.#findLost(writes);
      if (isEtcdError(error, "LeaseNotFound")) return await this.#withLivingLease(writes, error);
      if (!isTooLarge(error)) throw error;
      return this.#split(writes, isEtcdError(error, "TooManyOps"));
    }
  }

  /** Sending it twice is safe, because the first success makes the comparisons fail. */
  async #send(writes: readonly Write[]): Promise<rpcpb.TxnResponse> {
    const { client } = this.#o;
    const request = {
      compare: writes.map(({ key, modRevision }) => compare.modRevision(key, "=", modRevision)),
      success: writes.map((it) =>
        isDeletion(it) ? op.delete(it.key) : op.put(it.key, it.value, { lease: it.lease }),
      ),
      // A single write may need all the room, and its comparison tells as much.
      failure: writes.length === 1 ? [] : writes.map(({ key }) => op.get(key, { keysOnly: true })),
    };
    let isLost = false;
    for (let sends = 1; ; sends++) {
      this.#isUnanswered = true;
      try {
        return await client.kv.txn(request);
      } catch (error) {
        const isPassing = error instanceof RpcError && mayPass(error);
        if (isPassing && connectionProblem(error) === undefined) isLost = true;
        // An entry that crosses the quota takes effect, although its client gets this error.
        if (isEtcdError(error, "NoSpace")) isLost = true;
        if (!isPassing || sends === sendsMax) throw error;
      } finally {
        this.#isUnanswered = isLost;
      }
      this.#o.signal.throwIfAborted();
      await sleep(resendMs * 2 ** (sends - 1));
    }
  }

  /** Counts the writes if the history shows that an unanswered transaction has applied them. */
  async #findLost(writes: readonly Write[]): Promise<boolean> {
    if (!this.#isUnanswered) return false;
    let revision: number | undefined;
    try {
      revision = await this.#revisionOf(writes);
    } catch (error) {
      // The history was compacted. The comparisons still keep the other writes safe.
      if (!(error instanceof CommandError)) throw error;
      this.#hasLostTrack = true;
    }
    this.#isUnanswered = false;
    if (revision !== undefined) this.#count(writes, revision);
    return revision !== undefined;
  }

  /** The next revision that changed the first key, if it made these writes and no others. */
  async #revisionOf(writes: readonly Write[]): Promise<number | undefined> {
    const { cluster, selection, revision: seen } = this.#o;
    const firstKey = { text: toText((writes[0] as Write).key), isPrefix: false };
    const { revision: newest } = await cluster.head(firstKey);
    const from = Math.max(seen, this.revisions.last) + 1;
    for await (const [first] of cluster.versions(firstKey, from, newest)) {
      const revision = (first as KeyVersion).modRevision;
      let matched = 0;
      for await (const page of cluster.versions(selection, revision, revision)) {
        if (!page.every((kv) => isMadeBy(writes[matched++], kv))) return undefined;
      }
      return matched === writes.length ? revision : undefined;
    }
    return undefined;
  }

  #count(writes: readonly Write[], revision: number): void {
    this.revisions.add(revision);
    this.counts.written += writes.length;
    this.counts.transactions++;
  }

  /** Drops the keys whose revision has changed, so that they do not hold up the others. */
  async #unchanged(writes: readonly Write[], found: rpcpb.ResponseOp[]): Promise<Write[]> {
    const unchanged: Write[] = [];
    for (const [i, write] of writes.entries()) {
      const revision = found[i]?.responseRange?.kvs[0]?.modRevision ?? 0;
      if (writes.length > 1 && revision === write.modRevision) unchanged.push(write);
      else if (isDone(write, (await this.#o.client.kv.get(write.key)).kvs[0])) {
        this.counts.alreadyDone++;
      } else this.#leave(write, "changed meanwhile");
    }
    return unchanged;
  }

  async #withLivingLease(writes: readonly Write[], refusal: RpcError): Promise<Write[]> {
    const leases = writes.map(({ lease }) => lease);
    const living = await livingLeases(this.#o.client, leases);
    const kept = writes.filter(({ lease }) => living.has(lease));
    if (kept.length === writes.length) throw refusal;
    this.counts.leaseEnded += writes.length - kept.length;
    return kept;
  }

  #split(writes: readonly Write[], hasTooMany: boolean): readonly Write[] {
    if (writes.length === 1) {
      // A plain put might fit, but could overwrite another client's write.
      this.hasTooLarge = true;
      this.#leave(writes[0] as Write, "too large");
      return [];
    }
    const bytes = writes.reduce((sum, write) => sum + bytesInTxn(write), 0);
    const lower = hasTooMany ? { writes: writes.length >> 1 } : { bytes: bytes >> 1 };
    this.#limits = { ...this.#limits, ...lower };
    this.#o.onSplit();
    return writes;
  }

  #leave({ key }: Write, reason: LeftReason): void {
    this.counts.leftAlone++;
    this.#o.onLeft(key, reason);
  }
}

/** How many of the first writes fit one transaction. It is at least one. */
function fitting(writes: readonly Write[], limits: TxnLimits): number {
  let bytes = 0;
  const over = writes.findIndex((write, i) => {
    bytes += bytesInTxn(write);
    return i > 0 && (i === limits.writes || bytes > limits.bytes);
  });
  return over < 0 ? writes.length : over;
}

const isDone = (write: Write, found: KeyVersion | undefined): boolean =>
  found === undefined ? isDeletion(write) : !isDeletion(write) && isSameContent(write, found);

const isMadeBy = (write: Write | undefined, event: KeyVersion): boolean =>
  write !== undefined &&
  equalBytes(write.key, event.key) &&
  isDone(write, isDeletion(event) ? undefined : event);

/** gRPC refuses a request that is far too large before etcd sees it. */
const isTooLarge = (error: unknown): boolean =>
  isEtcdError(error, "TooManyOps") ||
  isEtcdError(error, "RequestTooLarge") ||
  (error instanceof RpcError && /message larger than max/.test(error.message));

/** These leave the outcome open. The last three also come from a proxy that resets the stream. */
const openCodes = new Set(["Unavailable", "DeadlineExceeded", "Internal", "Canceled", "Unknown"]);

const mayPass = ({ code, etcd }: RpcError): boolean =>
  openCodes.has(code) || etcd === "RequestTooManyRequests";
