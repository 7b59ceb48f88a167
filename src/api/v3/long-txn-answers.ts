/**
 * Encodes large Txn and DeleteRange responses over several turns of the event loop. The bytes equal
 * those of `rpcpb`.
 */
import type { DeleteResult, OpResult, RangeResult, TxnResult } from "../../core/mvcc/index.ts";
import { rpcpb, Writer } from "../../proto/index.ts";
import type { LentMessage } from "../../rpc/index.ts";
import { txnResponse } from "../../server/index.ts";
import { type Encoding, EncodingBudget, kvTag, LongAnswer, sizeOfKvs } from "./long-answers.ts";

type Header = rpcpb.ResponseHeader;

/** Fields that are encoded already, or key values under their tag. */
type Piece = Uint8Array | { readonly tag: number; readonly kvs: readonly Uint8Array[] };

interface Part {
  readonly pieces: Piece[];
  readonly bytes: number;
}

/** DeleteRangeResponse: prev_kvs. */
const prevKvTag = 0x1a;
/** PutResponse: prev_kv. */
const putPrevKvTag = 0x12;
/** TxnResponse: responses. */
const responsesTag = 0x1a;
/** ResponseOp, by the kind of its only field. */
const opTags = { range: 0x0a, put: 0x12, deleteRange: 0x1a, txn: 0x22 } as const;
/** Key-values whose sizes are added up in one turn. */
const sizesOfTurn = 20_000;
/** A response without key-values costs as much to encode as this many of them cost to size. */
const sizesOfResponse = 20;
/** A txn with at most this many responses, none with key-values, is encoded as one piece. */
const shortResponses = 128;
const sizesOfBare = 10;
const oneMessage = [new Uint8Array(0)];

/** Whether a result is too large to encode in one turn. */
export function isLong(result: OpResult, budget = new EncodingBudget()): boolean {
  if (result.kind === "range") budget.add(result.kvs);
  else if (result.kind === "deleteRange") budget.add(result.prevKvs);
  else if (result.kind === "put") budget.add(result.prevKv ? [result.prevKv] : []);
  else return result.responses.some((response) => isLong(response, budget));
  budget.add(oneMessage);
  return budget.isExceeded;
}

/** What is the same for all parts of one response. */
interface Sizing {
  readonly nested: (revision: number) => Header;
  /** Sizes added up since the last yield. */
  sizes: number;
}

/** `nested`: the header of an operation within a txn. */
export function* encodeInTurns(
  result: TxnResult | DeleteResult,
  header: Header,
  nested: (revision: number) => Header,
): Encoding<LentMessage> {
  const { pieces } = yield* partOf(result, header, { nested, sizes: 0 });
  const answer = new LongAnswer();
  for (const piece of pieces) {
    if (piece instanceof Uint8Array) yield* answer.fieldsInTurns(piece);
    else yield* answer.kvsInTurns(piece.kvs, piece.tag);
  }
  return answer.end();
}

function* partOf(result: OpResult, header: Header, sizing: Sizing): Encoding<Part> {
  yield* spend(sizing, sizesOfResponse);
  switch (result.kind) {
    case "range":
      return yield* rangePart(result, header, sizing);
    case "put": {
      const head = rpcpb.encodeEncodedPutResponse({ header, prevKv: undefined });
      const kvs = result.prevKv === undefined ? [] : [result.prevKv];
      return {
        pieces: [head, { tag: putPrevKvTag, kvs }],
        bytes: head.byteLength + sizeOfKvs(kvs),
      };
    }
    case "deleteRange": {
      const { deleted, prevKvs } = result;
      const head = rpcpb.encodeEncodedDeleteRangeResponse({ header, deleted, prevKvs: [] });
      const bytes = head.byteLength + (yield* sizeInTurns(prevKvs, sizing));
      return { pieces: [head, { tag: prevKvTag, kvs: prevKvs }], bytes };
    }
    case "txn": {
      const { succeeded, responses } = result;
      if (responses.length <= shortResponses && responses.every(isBare)) {
        yield* spend(sizing, responses.length * sizesOfBare);
        const whole = rpcpb.encodeEncodedTxnResponse(txnResponse(result, header));
        return { pieces: [whole], bytes: whole.byteLength };
      }
      const head = rpcpb.encodeEncodedTxnResponse({ header, succeeded, responses: [] });
      const pieces: Piece[] = [head];
      let bytes = head.byteLength;
      for (const response of responses) {
        const inner = yield* partOf(response, sizing.nested(response.revision), sizing);
        const op = within(opTags[response.kind], inner);
        const part = within(responsesTag, op);
        for (const piece of part.pieces) pieces.push(piece);
        bytes += part.bytes;
      }
      return { pieces, bytes };
    }
  }
}

const isBare = (r: OpResult): boolean =>
  (r.kind === "put" && r.prevKv === undefined) ||
  (r.kind === "deleteRange" && r.prevKvs.length === 0);

function* rangePart(result: RangeResult, header: Header, sizing: Sizing): Encoding<Part> {
  const { kvs, more, count } = result;
  const { newEncodedRangeResponse, encodeEncodedRangeResponse } = rpcpb;
  const head = encodeEncodedRangeResponse(newEncodedRangeResponse({ header }));
  const tail = encodeEncodedRangeResponse(newEncodedRangeResponse({ more, count }));
  const bytes = head.byteLength + (yield* sizeInTurns(kvs, sizing)) + tail.byteLength;
  return { pieces: [head, { tag: kvTag, kvs }, tail], bytes };
}

/** Wraps a part as a field of another message. */
function within(tag: number, part: Part): Part {
  const w = new Writer(6);
  w.u32(tag);
  w.u32(part.bytes);
  const head = w.bytes.subarray(0, w.pos);
  return { pieces: [head, ...part.pieces], bytes: head.byteLength + part.bytes };
}

function* sizeInTurns(kvs: readonly Uint8Array[], sizing: Sizing): Encoding<number> {
  let bytes = 0;
  for (let at = 0; at < kvs.length; at += sizesOfTurn) {
    const some = kvs.slice(at, at + sizesOfTurn);
    bytes += sizeOfKvs(some);
    yield* spend(sizing, some.length);
  }
  return bytes;
}

function* spend(sizing: Sizing, sizes: number): Encoding<void> {
  sizing.sizes += sizes;
  if (sizing.sizes < sizesOfTurn) return;
  sizing.sizes = 0;
  yield;
}
