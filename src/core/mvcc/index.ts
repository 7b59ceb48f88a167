/**
 * The multi-version store: revisions, key index, transactions, watchers, compaction, hashes.
 * Values live behind the ValueStore port; the key index lives here, in memory.
 */

export { CheckpointDecoder, type CheckpointEncoder, checkpointOf } from "./key-index/checkpoint.ts";
export { History } from "./key-index/history.ts";
export { recordBytes } from "./key-index/revision-table.ts";
export { decodeKeyValue, encodeKeyValue, type KeyValue } from "./key-value.ts";
export { hasRevisionFilters, isDefaultOrder } from "./requests/range.ts";
export {
  checkDeleteRange,
  checkPut,
  checkRange,
  checkTxnInTurns,
  isTxnReadonly,
  isTxnSerializable,
} from "./requests/request-check.ts";
export { checkRevision } from "./requests/txn.ts";
export { KvStore } from "./store.ts";
export { type QuotaRule, QuotaRules, type Tenant } from "./tenants/rules.ts";
export type { TenantSurvey, TenantUsage } from "./tenants/survey.ts";
export type * from "./types.ts";
export { CompareResult, CompareTarget, SortTarget } from "./types.ts";
export type { WatchStream } from "./watch/stream.ts";
