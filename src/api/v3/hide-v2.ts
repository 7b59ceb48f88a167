/**
 * Keeps v3 clients away from the keys that hold v2's data. Requests are changed before they are
 * proposed, so every member applies the same entry, whatever its release.
 */
import { emptyBytes } from "../../lib/bytes/bytes.ts";
import { isV2Key, v2Prefix } from "../../lib/keys/reserved-keys.ts";
import { rpcpb } from "../../proto/index.ts";

/**
 * Changes the range of a read, delete or compare in place, so that it has none of v2's keys.
 * Returns true if it did. The caller must then encode the request again before proposing it.
 */
export function hideV2(range: { key: Uint8Array; rangeEnd: Uint8Array }): boolean {
  const { key, rangeEnd } = range;
  if (isV2Key(key)) {
    // The range is empty. Any single key may exist, because an older release accepted its put.
    range.key = v2Prefix;
    range.rangeEnd = v2Prefix;
    return true;
  }
  const isUnbounded = rangeEnd.length === 1 && rangeEnd[0] === 0;
  if (!isUnbounded && !isV2Key(rangeEnd)) return false;
  range.rangeEnd = v2Prefix;
  return true;
}

/** A watch refuses an empty range. So a watch inside the prefix gets one key, and filters out all its events. */
export function hideV2InWatch(request: rpcpb.WatchCreateRequest): void {
  hideV2(request);
  if (!isV2Key(request.key)) return;
  request.rangeEnd = emptyBytes;
  request.filters = [rpcpb.FilterType.NOPUT, rpcpb.FilterType.NODELETE];
}

/**
 * Applies `hideV2` to a transaction and all that is nested in it. A put of a v2 key is "refused".
 * Call it after `checkTxn`, which must judge duplicate keys by the ranges that the client sent.
 */
export function hideV2InTxn(txn: rpcpb.TxnRequest): "unchanged" | "changed" | "refused" {
  let isChanged = false;
  for (const compare of txn.compare) if (hideV2(compare)) isChanged = true;
  for (const branch of [txn.success, txn.failure]) {
    for (const op of branch) {
      if (op.requestPut !== undefined && isV2Key(op.requestPut.key)) return "refused";
      if (op.requestRange !== undefined && hideV2(op.requestRange)) isChanged = true;
      if (op.requestDeleteRange !== undefined && hideV2(op.requestDeleteRange)) isChanged = true;
      if (op.requestTxn === undefined) continue;
      const nested = hideV2InTxn(op.requestTxn);
      if (nested === "refused") return nested;
      if (nested === "changed") isChanged = true;
    }
  }
  return isChanged ? "changed" : "unchanged";
}
