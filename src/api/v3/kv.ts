/** etcdserverpb.KV. Source: etcd server/etcdserver/api/v3rpc/key.go. */
import {
  type CompactResult,
  checkDeleteRange,
  checkPut,
  checkRange,
  checkTxnInTurns,
  type DeleteResult,
  isTxnReadonly,
  isTxnSerializable,
  type PutResult,
  type RangeResult,
  type TxnResult,
} from "../../core/mvcc/index.ts";
import type { Revision } from "../../core/types.ts";
import { isV2Key } from "../../lib/keys/reserved-keys.ts";
import type { Clock } from "../../ports/index.ts";
import { EtcdError, type EtcdErrorCode, rpcpb } from "../../proto/index.ts";
import type { Method, UnaryCall } from "../../rpc/index.ts";
import {
  type CallAccount,
  deleteResponse,
  putResponse,
  type Reply,
  rangeResponse,
  runForCaller,
  txnResponse,
} from "../../server/index.ts";
import { type GuardedRead, guardedRead, identify } from "./access.ts";
import { type Answer, header, unary } from "./context.ts";
import { hideV2, hideV2InTxn } from "./hide-v2.ts";
import { fillBuffer, LongAnswer } from "./long-answers.ts";
import { encodeInTurns, isLong } from "./long-txn-answers.ts";
import { rangeStreamMethod } from "./range-stream.ts";
import type { ApiContext } from "./types.ts";

export function kvMethods(ctx: ApiContext): [string, Method][] {
  return [
    ["/etcdserverpb.KV/Range", rangeMethod(ctx)],
    ["/etcdserverpb.KV/RangeStream", rangeStreamMethod(ctx)],
    ["/etcdserverpb.KV/Put", putMethod(ctx)],
    ["/etcdserverpb.KV/DeleteRange", deleteRangeMethod(ctx)],
    ["/etcdserverpb.KV/Txn", txnMethod(ctx)],
    ["/etcdserverpb.KV/Compact", compactMethod(ctx)],
  ];
}

/** The methods by which Unlock and Resign delete a key, without the user's cap. */
export const uncappedDeletes = (ctx: ApiContext): [string, Method][] => [
  ["/etcdserverpb.KV/DeleteRange", deleteRangeMethod(ctx, false)],
  ["/etcdserverpb.KV/Txn", txnMethod(ctx, false)],
];

const refusal = (code: string): EtcdError =>
  new EtcdError(code.replace(/^Err/, "") as EtcdErrorCode);

const ofKey = {
  access: "own",
  isCapped: true,
  keyOf: ({ key }: { readonly key: Uint8Array }): Uint8Array => key,
} as const;

const rangeMethod = (ctx: ApiContext): Method =>
  unary(
    ctx,
    rpcpb.decodeRangeRequest,
    (request, reply, _bytes, call, _who, account) => {
      const refused = checkRange(request);
      if (refused !== undefined) {
        reply(refusal(refused));
        return;
      }
      hideV2(request);
      const { state, reads } = ctx.member;
      const answer: Reply<RangeResult> = (error, result) => {
        if (error !== undefined || result === undefined) reply(error);
        else encodeRange(ctx, account, result, reply);
      };
      const { key, rangeEnd, serializable } = request;
      const read: GuardedRead<RangeResult> = {
        serializable,
        check: (who) => state.auth.store.checkRead(who, key, rangeEnd),
        read: (local, done) =>
          reads.range(
            local === serializable ? request : { ...request, serializable: local },
            done,
            account,
          ),
      };
      guardedRead(ctx, call, read, answer);
    },
    { ...ofKey, onLearner: (request) => request.serializable },
  );

/** Encodes a range response. A long one is encoded one slice per turn of the event loop. */
function encodeRange(
  ctx: ApiContext,
  account: CallAccount,
  result: RangeResult,
  reply: Answer,
): void {
  const { kvs, more, count, revision } = result;
  const all = rangeResponse(result, header(ctx, revision));
  if (!fillBuffer(kvs)) {
    reply(undefined, rpcpb.encodeEncodedRangeResponse(all), result);
    return;
  }
  const answer = new LongAnswer();
  // Concatenated protobuf messages merge, so the bytes equal those of a single encoding.
  const part = { ...all, kvs: [], more: false, count: 0 };
  answer.bytes(rpcpb.encodeEncodedRangeResponse(part));
  runForCaller(rangeClock(ctx, account), account, answer.kvsInTurns(kvs), reply, () => {
    answer.bytes(rpcpb.encodeEncodedRangeResponse(rpcpb.newEncodedRangeResponse({ more, count })));
    reply(undefined, answer.end(), result);
  });
}

/** Shares the turns with long reads, and names them for the metric of the longest turn. */
function rangeClock({ member }: ApiContext, account: CallAccount): Pick<Clock, "soon"> {
  const { turns } = member.measures;
  turns?.doing("range");
  return {
    soon: (f) =>
      member.reads.inLine(() => {
        turns?.doing("range");
        f();
      }, account),
  };
}

function encodeLong(
  ctx: ApiContext,
  account: CallAccount,
  result: TxnResult | DeleteResult,
  reply: Answer,
): void {
  const turns = encodeInTurns(result, header(ctx, result.revision), nestedHeader);
  runForCaller(rangeClock(ctx, account), account, turns, reply, (message) =>
    reply(undefined, message, result),
  );
}

const putMethod = (ctx: ApiContext): Method =>
  unary(
    ctx,
    rpcpb.decodePutRequest,
    (request, reply, bytes, call, _who, account) => {
      const refused = checkPut(request) ?? (isV2Key(request.key) ? "ReservedKey" : undefined);
      if (refused !== undefined) {
        reply(refusal(refused));
        return;
      }
      const { proposals, authority } = ctx.member;
      const answer: Reply<PutResult> = (error, result) => {
        if (result === undefined) reply(error);
        else {
          const h = header(ctx, result.revision);
          reply(undefined, rpcpb.encodeEncodedPutResponse(putResponse(result, h)), result);
        }
      };
      if (!authority.enabled) proposals.put(request, bytes, answer, undefined, account);
      else identify(ctx, call, reply, (who) => proposals.put(request, bytes, answer, who, account));
    },
    ofKey,
  );

const deleteRangeMethod = (ctx: ApiContext, isCapped = true): Method =>
  unary(
    ctx,
    rpcpb.decodeDeleteRangeRequest,
    (request, reply, sent, call, _who, account) => {
      const refused = checkDeleteRange(request);
      if (refused !== undefined) {
        reply(refusal(refused));
        return;
      }
      const bytes = hideV2(request) ? rpcpb.encodeDeleteRangeRequest(request) : sent;
      const answer: Reply<DeleteResult> = (error, result) => {
        if (result === undefined) reply(error);
        else {
          const response = deleteResponse(result, header(ctx, result.revision));
          if (isLong(result)) encodeLong(ctx, account, result, reply);
          else reply(undefined, rpcpb.encodeEncodedDeleteRangeResponse(response), result);
        }
      };
      identify(ctx, call, reply, (who) =>
        ctx.member.proposals.deleteRange(request, bytes, answer, who, account),
      );
    },
    { ...ofKey, isCapped },
  );

/** Checking this many keys of a txn takes as long as writing one. */
const checksOfKey = 4;

const txnMethod = (ctx: ApiContext, isCapped = true): Method =>
  unary(
    ctx,
    rpcpb.decodeTxnRequest,
    (request, reply, sent, call, _who, account) => {
      const { options, state, reads } = ctx.member;
      const check = checkTxnInTurns(request, options.maxTxnOps, checksOfKey * state.keysOfTurn);
      runForCaller({ soon: (f) => reads.inLine(f, account) }, account, check, reply, (refused) => {
        if (refused !== undefined) reply(refusal(refused));
        else runTxn(ctx, request, reply, sent, call, account);
      });
    },
    { ...ofKey, keyOf: firstKeyOf, isCapped },
  );

/** A txn counts for the prefix of its first comparison, or else of its first operation. */
function firstKeyOf({ compare, success, failure }: rpcpb.TxnRequest): Uint8Array | undefined {
  const op = success[0] ?? failure[0];
  return (compare[0] ?? op?.requestPut ?? op?.requestRange ?? op?.requestDeleteRange)?.key;
}

function runTxn(
  ctx: ApiContext,
  request: rpcpb.TxnRequest,
  reply: Answer,
  sent: Uint8Array,
  call: UnaryCall,
  account: CallAccount,
): void {
  const hidden = hideV2InTxn(request);
  if (hidden === "refused") {
    reply(new EtcdError("ReservedKey"));
    return;
  }
  const { state, proposals, reads } = ctx.member;
  const answer: Reply<TxnResult> = (error, result) => {
    if (error !== undefined || result === undefined) reply(error);
    else {
      const h = header(ctx, result.revision);
      if (isLong(result)) encodeLong(ctx, account, result, reply);
      else reply(undefined, rpcpb.encodeEncodedTxnResponse(txnResponse(result, h)), result);
    }
  };
  if (!isTxnReadonly(request)) {
    const bytes = hidden === "changed" ? rpcpb.encodeTxnRequest(request) : sent;
    identify(ctx, call, reply, (who) => proposals.txn(request, bytes, answer, who, account));
    return;
  }
  const read: GuardedRead<TxnResult> = {
    serializable: isTxnSerializable(request),
    check: (who) => state.auth.checks.txn(who, request),
    read: (local, done) => reads.readTxn(request, local, done, account),
  };
  guardedRead(ctx, call, read, answer);
}

const compactMethod = (ctx: ApiContext): Method =>
  unary(
    ctx,
    rpcpb.decodeCompactionRequest,
    (request, reply, _bytes, _call, _who, account) => {
      const answer: Reply<CompactResult> = (error, result) => {
        if (result === undefined) reply(error);
        else {
          const h = header(ctx, result.revision);
          reply(undefined, rpcpb.encodeCompactionResponse({ header: h }));
        }
      };
      ctx.member.proposals.compact(request.revision, request.physical, answer, account);
    },
    { access: "root" },
  );

/** Within a txn a header carries the revision alone. */
const nestedHeader = (revision: number): rpcpb.ResponseHeader =>
  rpcpb.newResponseHeader({ revision: revision as Revision });
