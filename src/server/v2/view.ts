/** Reads v2's rows from the v3 store, and fetches those that are not in memory. */
import {
  decodeKeyValue,
  type KvStore,
  type Missing,
  type RangeResult,
  type RowRef,
} from "../../core/mvcc/index.ts";
import type { Revision } from "../../core/types.ts";
import {
  decodeHead,
  ForeignRowError,
  type Head,
  headKey,
  type RowRange,
  type Rows,
  type V2Error,
  v2Error,
  v2IndexKey,
} from "../../core/v2store/index.ts";
import { assert } from "../../lib/assert.ts";
import { fromLatin1, toLatin1 } from "../../lib/bytes/bytes.ts";
import { rpcpb } from "../../proto/index.ts";
import { RowHold } from "../apply/row-hold.ts";
import type { StateMachine } from "../apply/state-machine.ts";
import { serverError } from "./host.ts";

/** Single rows that one attempt fetches. A batch that is full after a few large rows needs no more. */
const missingRowsMax = 64;

/** The store during one turn of the loop. A row that is not in memory reads as absent and is noted. */
export class View implements Rows {
  readonly missing: RowRef[] = [];
  readonly #kv: KvStore;

  constructor(kv: KvStore) {
    this.#kv = kv;
  }

  get(key: string): Uint8Array | undefined {
    const row = this.#kv.lookUp(key);
    if (row instanceof Uint8Array) return decodeKeyValue(row).value;
    if (row !== undefined) this.#note(row);
    return undefined;
  }

  /** Needs no row in memory. */
  has(key: string): boolean {
    return this.#kv.lookUp(key) !== undefined;
  }

  head(): Head {
    return decodeHead(this.get(headKey));
  }

  /** The revision must not be compacted. */
  headAt(revision: number): Head {
    const request = rpcpb.newRangeRequest({ key: v2IndexKey, revision: revision as Revision });
    const row = this.#range(request)?.kvs[0];
    return decodeHead(row && decodeKeyValue(row).value);
  }

  /** 0 if the key does not exist. Like `count` and `keys`, it needs no row in memory. */
  modRevision(key: string, at: number = this.#kv.revision): Revision {
    const request = rpcpb.newRangeRequest({
      key: fromLatin1(key),
      revision: at as Revision,
      keysOnly: true,
    });
    const row = this.#range(request)?.kvs[0];
    return row === undefined ? (0 as Revision) : decodeKeyValue(row).modRevision;
  }

  count(range: RowRange): number {
    return this.#range(rpcpb.newRangeRequest({ ...boundsOf(range), countOnly: true }))?.count ?? 0;
  }

  keys(range: RowRange, limit: number): string[] {
    const found = this.#range(rpcpb.newRangeRequest({ ...boundsOf(range), limit, keysOnly: true }));
    return (found?.kvs ?? []).map((row) => toLatin1(decodeKeyValue(row).key));
  }

  #range(request: rpcpb.RangeRequest): RangeResult | undefined {
    const outcome = this.#kv.range(request);
    assert(outcome.kind !== "error", "v2 reads only revisions that exist");
    if (outcome.kind === "range") return outcome;
    this.#note(outcome);
    return undefined;
  }

  #note({ rows }: Missing): void {
    if (this.missing.length >= missingRowsMax) return;
    const isNew = ({ main, sub }: RowRef): boolean =>
      !this.missing.some((row) => row.main === main && row.sub === sub);
    this.missing.push(...rows.filter(isNew));
  }
}

export const boundsOf = ({ start, end }: RowRange) => ({
  key: fromLatin1(start),
  rangeEnd: fromLatin1(end),
});

/**
 * Runs `compute` until it finds all its rows in memory, so it must have no side effects. `reply` runs in the same
 * turn as the last attempt, which may be this turn.
 */
export function withView<T>(
  state: StateMachine,
  compute: (view: View) => T,
  reply: (result: T | V2Error) => void,
): void {
  const rows = new RowHold();
  const finish = (result: T | V2Error): void => {
    rows.release();
    reply(result);
  };
  const attempt = (): void => {
    const view = new View(state.kv);
    const result = decoding(() => compute(view));
    if (view.missing.length === 0) {
      finish(result);
      return;
    }
    rows.take(state.backend);
    state.fetch(view.missing).then(
      () => state.whenWhole(attempt),
      () => finish(serverError("Stopped")),
    );
  };
  state.whenWhole(attempt);
}

/** The v3 clients of an older member can write under v2's prefix. Such a row must not end this process. */
export function decoding<T>(decode: () => T): T | V2Error {
  try {
    return decode();
  } catch (error) {
    if (!(error instanceof ForeignRowError)) throw error;
    return v2Error("Internal", error.message);
  }
}
