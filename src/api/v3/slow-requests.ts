/**
 * Log lines about requests that took long, with etcd's messages and fields: keys, counts and sizes, never
 * values. Source: etcd server/etcdserver/api/v3rpc/interceptor.go, etcdserver/txn/util.go.
 */
import { isTxnReadonly, type OpResult } from "../../core/mvcc/index.ts";
import { formatMs } from "../../lib/text/duration.ts";
import { type EtcdError, requestText, rpcpb } from "../../proto/index.ts";
import { type MessageBytes, queuedLength, type UnaryCall } from "../../rpc/index.ts";
import type { ApiContext } from "./types.ts";

/** One request and what was answered. */
interface Answered {
  readonly call: UnaryCall;
  /** Empty if it is unknown. */
  readonly user: string;
  readonly tookMs: number;
  readonly request: unknown;
  readonly requestBytes: number;
  readonly error: EtcdError | undefined;
  readonly message: MessageBytes | undefined;
  /** The unencoded KV response. Decoding a long `message` again would block the event loop. */
  readonly result: OpResult | undefined;
}

interface Stats {
  readonly requests: number;
  readonly requestBytes: number;
  readonly responses: number;
  readonly text: string;
}

/** Warns of a request that took longer than --warning-unary-request-duration or --warning-apply-duration. */
export function logSlow(ctx: ApiContext, answered: Answered): void {
  const { call, tookMs, message } = answered;
  const { warningApplyMs = Number.POSITIVE_INFINITY } = ctx.member.options;
  if (tookMs > warningApplyMs) logSlowRead(ctx, answered, warningApplyMs);
  if (tookMs <= (ctx.slowRequestMs ?? Number.POSITIVE_INFINITY)) return;
  if (!ctx.member.measures.slowRequestLines.allows(ctx.clock.nowMs())) return;
  const stats = statsOf(answered);
  ctx.logger.warn("request stats", {
    "start time": new Date(ctx.clock.wallMs() - tookMs).toISOString(),
    "time spent": formatMs(tookMs),
    remote: call.peer.address,
    ...userField(answered),
    "response type": call.path,
    "request count": stats?.requests ?? -1,
    "request size": stats?.requestBytes ?? -1,
    "response count": stats?.responses ?? -1,
    "response size": stats === undefined ? -1 : queuedLength(message ?? []),
    "request content": stats?.text ?? "",
  });
}

const userField = ({ user }: Answered): { user?: string } => (user === "" ? {} : { user });

/** Undefined for methods of which etcd logs only the duration. */
function statsOf({ call, request, requestBytes, result }: Answered): Stats | undefined {
  switch (call.path) {
    case "/etcdserverpb.KV/Range": {
      const text = requestText.range(request as rpcpb.RangeRequest);
      const responses = result?.kind === "range" ? result.count : 0;
      return { requests: 0, requestBytes, responses, text };
    }
    case "/etcdserverpb.KV/Put": {
      const text = requestText.put(request as rpcpb.PutRequest);
      return { requests: 1, requestBytes, responses: 0, text };
    }
    case "/etcdserverpb.KV/DeleteRange": {
      const text = requestText.deleteRange(request as rpcpb.DeleteRangeRequest);
      const responses = result?.kind === "deleteRange" ? result.deleted : 0;
      return { requests: 0, requestBytes, responses, text };
    }
    case "/etcdserverpb.KV/Txn":
      return txnStats(request as rpcpb.TxnRequest, result);
    default:
      return undefined;
  }
}

/** Statistics of the branch that ran. All zero if the transaction returned an error. */
function txnStats(txn: rpcpb.TxnRequest, result: OpResult | undefined): Stats {
  if (result?.kind !== "txn") return { requests: 0, requestBytes: 0, responses: 0, text: "" };
  const taken = result.succeeded ? txn.success : txn.failure;
  const requestBytes = taken.reduce((sum, op) => sum + rpcpb.sizeRequestOp(op), 0);
  return { requests: taken.length, requestBytes, responses: 0, text: requestText.txn(txn) };
}

/** Reads are not applied, but etcd logs and counts slow ones as slow applies. */
function logSlowRead(ctx: ApiContext, answered: Answered, warningApplyMs: number): void {
  const { call, tookMs, request, error, message, result } = answered;
  const txn = call.path === "/etcdserverpb.KV/Txn" ? (request as rpcpb.TxnRequest) : undefined;
  if (txn ? !isTxnReadonly(txn) : call.path !== "/etcdserverpb.KV/Range") return;
  ctx.member.measures.slowApplies++;
  if (!ctx.member.measures.slowApplyLines.allows(ctx.clock.nowMs())) return;
  const responses = result?.kind === "txn" ? result.responses : [];
  const counts = txn ? `responses:<${responses.map(countOf).join(" ")}>` : countOf(result);
  ctx.logger.warn("apply request took too long", {
    took: formatMs(tookMs),
    "expected-duration": formatMs(warningApplyMs),
    prefix: txn ? "read-only txn " : "read-only range ",
    ...userField(answered),
    request: txn ? requestText.txn(txn) : requestText.range(request as rpcpb.RangeRequest),
    response: error === undefined ? `${counts} size:${queuedLength(message ?? [])}` : "",
    ...(error === undefined ? {} : { error: error.message }),
  });
}

const countOf = (result: OpResult | undefined): string =>
  result?.kind === "range" ? `range_response_count:${result.kvs.length}` : "";
