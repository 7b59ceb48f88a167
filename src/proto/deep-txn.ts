/**
 * Reads an entry whose txn nests too deeply for the stack. Only --max-txn-ops limits the depth in
 * etcd 3.5 and 3.6, and 3.7 takes five times as much as our client port.
 */
import * as levelpb from "./gen/levelpb.ts";
import * as rpcpb from "./gen/rpcpb.ts";
import { Reader } from "./wire.ts";

/** As in core/mvcc's TxnRequest. */
interface Condition {
  readonly sibling: number;
  readonly succeeded: boolean;
}

type Step = rpcpb.TxnRequest & { readonly onlyIf: Condition | undefined };

interface Unread {
  readonly op: levelpb.RequestOp;
  readonly onlyIf: Condition | undefined;
}

/**
 * The result has the same effect, but is flat: each txn and each other operation becomes one step,
 * which names the branch that it was in. That is sound because no compare sees a write of its own
 * entry. The result must not be encoded again, and its response has another shape. Throws ProtoError.
 */
export function decodeDeepTxnEntry(data: Uint8Array): rpcpb.InternalRaftRequest {
  const { id, header, txn } = levelpb.readInternalRaftRequest(new Reader(data, "stored"));
  const steps: Step[] = [];
  const unread: Unread[] = [{ op: levelpb.newRequestOp({ requestTxn: txn }), onlyIf: undefined }];
  for (let next = unread.pop(); next !== undefined; next = unread.pop()) {
    const { op, onlyIf } = next;
    if (op.requestTxn === undefined) {
      steps.push({ compare: [], success: [{ ...op, requestTxn: undefined }], failure: [], onlyIf });
      continue;
    }
    const { compare, success, failure } = levelpb.readTxnRequest(
      new Reader(op.requestTxn, "stored"),
    );
    const sibling = steps.push({ compare, success: [], failure: [], onlyIf }) - 1;
    for (const succeeded of [false, true]) {
      const branch = succeeded ? success : failure;
      for (const op of branch.reverse()) unread.push({ op, onlyIf: { sibling, succeeded } });
    }
  }
  const success = steps.map((requestTxn) => rpcpb.newRequestOp({ requestTxn }));
  return rpcpb.newInternalRaftRequest({ id, header, txn: rpcpb.newTxnRequest({ success }) });
}
