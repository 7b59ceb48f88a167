// --namespace: puts a prefix before the keys of requests, and removes it from those of responses.

import { prefixEnd } from "../client/index.ts";
import { emptyBytes, equalBytes } from "../lib/bytes/bytes.ts";
import { v3electionpb as election, v3lockpb as lock, rpcpb } from "../proto/index.ts";
import { CallFailure } from "../rpc/client/index.ts";
import { Status } from "../rpc/index.ts";
import type { Translation } from "./upstream.ts";

type Keyed = { key: Uint8Array };
type Span = Keyed & { rangeEnd?: Uint8Array };

/** Changes decoded messages in place. */
class Namespace {
  readonly #prefix: Uint8Array;

  constructor(prefix: Uint8Array) {
    this.#prefix = prefix;
  }

  readonly holds = (key: Uint8Array): boolean =>
    equalBytes(key.subarray(0, this.#prefix.length), this.#prefix);

  readonly outer = (key: Uint8Array): Uint8Array => Buffer.concat([this.#prefix, key]);

  readonly inner = (key: Uint8Array): Uint8Array => {
    if (this.holds(key)) return key.subarray(this.#prefix.length);
    throw new CallFailure(Status.internal, "a member returned a key outside the namespace");
  };

  readonly enter = (span: Span | undefined): void => {
    if (span === undefined) return;
    if (span.key.length === 0) {
      // The key stays empty, so that the member refuses it as it would without a proxy. The end is
      // dropped, because a member that accepts the key would read a range outside the prefix.
      span.rangeEnd = emptyBytes;
      return;
    }
    span.key = this.outer(span.key);
    const end = span.rangeEnd;
    if (end === undefined || end.length === 0) return;
    span.rangeEnd = end.length === 1 && end[0] === 0 ? prefixEnd(this.#prefix) : this.outer(end);
  };

  readonly leave = (keyed: Keyed | undefined): void => {
    if (keyed !== undefined) keyed.key = this.inner(keyed.key);
  };

  readonly enterTxn = (txn: rpcpb.TxnRequest): void => {
    txn.compare.forEach(this.enter);
    for (const op of [...txn.success, ...txn.failure]) {
      [op.requestRange, op.requestPut, op.requestDeleteRange].forEach(this.enter);
      if (op.requestTxn !== undefined) this.enterTxn(op.requestTxn);
    }
  };

  readonly leaveTxn = (txn: rpcpb.TxnResponse): void => {
    for (const op of txn.responses) {
      op.responseRange?.kvs.forEach(this.leave);
      this.leave(op.responsePut?.prevKv);
      op.responseDeleteRange?.prevKvs.forEach(this.leave);
      if (op.responseTxn !== undefined) this.leaveTxn(op.responseTxn);
    }
  };

  readonly enterWatch = ({ createRequest: request }: rpcpb.WatchRequest): void => {
    // To a watch, the empty key is the smallest one.
    if (request?.key.length === 0) request.key = new Uint8Array(1);
    this.enter(request);
  };

  readonly leaveWatch = ({ events }: rpcpb.WatchResponse): void => {
    for (const { kv, prevKv } of events) [kv, prevKv].forEach(this.leave);
  };

  readonly enterName = (named: { name: Uint8Array }): void => {
    named.name = this.outer(named.name);
  };

  readonly enterLeader = ({ leader }: { leader: election.LeaderKey | undefined }): void => {
    this.enter(leader);
    if (leader !== undefined) this.enterName(leader);
  };

  readonly leaveLeader = ({ leader }: election.CampaignResponse): void => {
    this.leave(leader);
    if (leader !== undefined) leader.name = this.inner(leader.name);
  };
}

/** Makes a rewrite of bytes from a change of the decoded message. */
export const rewrite =
  <Message>(
    decode: (bytes: Uint8Array) => Message,
    encode: (message: Message) => Uint8Array,
    change: (message: Message) => void,
  ) =>
  (bytes: Uint8Array): Uint8Array => {
    const message = decode(bytes);
    change(message);
    return encode(message);
  };

/** By path, for every method whose messages hold keys. The ranges of roles stay as they are. */
export function namespaced(prefix: Uint8Array): [string, Translation][] {
  const space = new Namespace(prefix);
  return Object.entries({ ...keyMethods(space), ...recipeMethods(space) });
}

function keyMethods(space: Namespace): Record<string, Translation> {
  const { enter, leave } = space;
  const range = rewrite(rpcpb.decodeRangeRequest, rpcpb.encodeRangeRequest, enter);
  return {
    "/etcdserverpb.KV/Range": {
      request: range,
      response: rewrite(rpcpb.decodeRangeResponse, rpcpb.encodeRangeResponse, ({ kvs }) =>
        kvs.forEach(leave),
      ),
    },
    "/etcdserverpb.KV/RangeStream": {
      request: range,
      response: rewrite(rpcpb.decodeRangeStreamResponse, rpcpb.encodeRangeStreamResponse, (part) =>
        part.rangeResponse?.kvs.forEach(leave),
      ),
    },
    "/etcdserverpb.KV/Put": {
      request: rewrite(rpcpb.decodePutRequest, rpcpb.encodePutRequest, enter),
      response: rewrite(rpcpb.decodePutResponse, rpcpb.encodePutResponse, (it) => leave(it.prevKv)),
    },
    "/etcdserverpb.KV/DeleteRange": {
      request: rewrite(rpcpb.decodeDeleteRangeRequest, rpcpb.encodeDeleteRangeRequest, enter),
      response: rewrite(rpcpb.decodeDeleteRangeResponse, rpcpb.encodeDeleteRangeResponse, (it) =>
        it.prevKvs.forEach(leave),
      ),
    },
    "/etcdserverpb.KV/Txn": {
      request: rewrite(rpcpb.decodeTxnRequest, rpcpb.encodeTxnRequest, space.enterTxn),
      response: rewrite(rpcpb.decodeTxnResponse, rpcpb.encodeTxnResponse, space.leaveTxn),
    },
    "/etcdserverpb.Watch/Watch": {
      request: rewrite(rpcpb.decodeWatchRequest, rpcpb.encodeWatchRequest, space.enterWatch),
      response: rewrite(rpcpb.decodeWatchResponse, rpcpb.encodeWatchResponse, space.leaveWatch),
    },
    "/etcdserverpb.Lease/LeaseTimeToLive": {
      response: rewrite(
        rpcpb.decodeLeaseTimeToLiveResponse,
        rpcpb.encodeLeaseTimeToLiveResponse,
        (lease) => {
          lease.keys = lease.keys.filter(space.holds).map(space.inner);
        },
      ),
    },
    "/etcdserverpb.Maintenance/Snapshot": {
      request: () => {
        const text = "a snapshot has the keys of all namespaces; take it from a member";
        throw new CallFailure(Status.permissionDenied, text);
      },
    },
  };
}

function recipeMethods(space: Namespace): Record<string, Translation> {
  const { enter, leave, enterName, enterLeader } = space;
  const leader: Translation = {
    request: rewrite(election.decodeLeaderRequest, election.encodeLeaderRequest, enterName),
    response: rewrite(election.decodeLeaderResponse, election.encodeLeaderResponse, ({ kv }) =>
      leave(kv),
    ),
  };
  return {
    "/v3lockpb.Lock/Lock": {
      request: rewrite(lock.decodeLockRequest, lock.encodeLockRequest, enterName),
      response: rewrite(lock.decodeLockResponse, lock.encodeLockResponse, leave),
    },
    "/v3lockpb.Lock/Unlock": {
      request: rewrite(lock.decodeUnlockRequest, lock.encodeUnlockRequest, enter),
    },
    "/v3electionpb.Election/Campaign": {
      request: rewrite(election.decodeCampaignRequest, election.encodeCampaignRequest, enterName),
      response: rewrite(
        election.decodeCampaignResponse,
        election.encodeCampaignResponse,
        space.leaveLeader,
      ),
    },
    "/v3electionpb.Election/Proclaim": {
      request: rewrite(election.decodeProclaimRequest, election.encodeProclaimRequest, enterLeader),
    },
    "/v3electionpb.Election/Resign": {
      request: rewrite(election.decodeResignRequest, election.encodeResignRequest, enterLeader),
    },
    "/v3electionpb.Election/Leader": leader,
    "/v3electionpb.Election/Observe": leader,
  };
}
