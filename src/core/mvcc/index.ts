/**
 * The multi-version store: revisions, key index, transactions, watchers, compaction, hashes.
 * Values live behind the ValueStore port; the key index lives here, in memory.
 */

export { CheckpointDecoder, type CheckpointEncoder } from "./key-index/checkpoint.ts";
export { History } from "./key-index/history.ts";
export { decodeKeyValue, encodeKeyValue, type KeyValue } from "./key-value.ts";
export { hasRevisionFilters, isDefaultOrder } from "./requests/range.ts";
export {
  type CheckResult,
  checkDeleteRange,
  checkPut,
  checkRange,
  checkTxn,
  checkTxnInTurns,
  isTxnReadonly,
  isTxnSerializable,
} from "./requests/request-check.ts";
export { decodeRevisionKey, encodeRevisionKey, type RevisionKey } from "./revision-key.ts";
export { KvStore } from "./store.ts";
export type * from "./types.ts";
export { CompareResult, CompareTarget, SortOrder, SortTarget, WatchFilter } from "./types.ts";
export type { WatchStream } from "./watch/stream.ts";
