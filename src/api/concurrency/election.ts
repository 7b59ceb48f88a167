/**
 * v3electionpb.Election. Source: etcd server/etcdserver/api/v3election/election.go,
 * client/v3/concurrency/election.go.
 */
import type { Revision } from "../../core/types.ts";
import { mvccpb, rpcpb, v3electionpb } from "../../proto/index.ts";
import { type Method, Status, type StreamCall } from "../../rpc/index.ts";
import type { LocalClient } from "../local/index.ts";
import { decodeOrFail, openStream } from "../v3/context.ts";
import type { ApiContext } from "../v3/types.ts";
import { type Contenders, enter } from "./contenders.ts";
import { failWith, isStill, prefixOf, recipeMethod, storeFor } from "./recipe.ts";
import { prefixEnd, type RecipeClients, RecipeError, type RecipeStore } from "./store.ts";

export function electionMethods(
  ctx: ApiContext,
  clients: RecipeClients,
  contenders: Contenders,
): [string, Method][] {
  const pb = v3electionpb;
  const name = (method: string): string => `/v3electionpb.Election/${method}`;
  return [
    [
      name("Campaign"),
      recipeMethod(ctx, clients, pb.decodeCampaignRequest, (store, request) =>
        campaign(contenders, store, request),
      ),
    ],
    [name("Proclaim"), recipeMethod(ctx, clients, pb.decodeProclaimRequest, proclaim)],
    [name("Leader"), recipeMethod(ctx, clients, pb.decodeLeaderRequest, leader)],
    [
      name("Resign"),
      recipeMethod(ctx, clients, pb.decodeResignRequest, resign, (request) => request.leader?.key),
    ],
    [
      name("Observe"),
      { kind: "stream", type: "server_stream", open: (call) => observe(ctx, clients.capped, call) },
    ],
  ];
}

/** Waits until all earlier candidates have gone. */
async function campaign(
  contenders: Contenders,
  store: RecipeStore,
  { name, value, lease: wanted }: v3electionpb.CampaignRequest,
): Promise<Uint8Array> {
  const lease = await store.lease(wanted);
  const contender = { name, lease, value };
  const place = await enter(store, contender);
  const won = await contenders.untilFirst(store, contender, place);
  if (won === undefined) throw new RecipeError(Status.unknown, "election: not leader");
  const elected = v3electionpb.newLeaderKey({ name, key: won.key, rev: won.createRevision, lease });
  return v3electionpb.encodeCampaignResponse({ header: place.header, leader: elected });
}

async function proclaim(
  store: RecipeStore,
  request: v3electionpb.ProclaimRequest,
): Promise<Uint8Array> {
  const header = await announce(store, given(request.leader), request.value);
  return v3electionpb.encodeProclaimResponse({ header });
}

async function resign(
  store: RecipeStore,
  request: v3electionpb.ResignRequest,
): Promise<Uint8Array> {
  const header = await withdraw(store, given(request.leader));
  return v3electionpb.encodeResignResponse({ header });
}

async function leader(
  store: RecipeStore,
  request: v3electionpb.LeaderRequest,
): Promise<Uint8Array> {
  const { header, kvs } = await store.first(prefixOf(request.name));
  if (kvs.length === 0) throw new RecipeError(Status.unknown, "election: no leader");
  return v3electionpb.encodeLeaderResponse({ header, kv: kvs[0] });
}

/** Updates the value of an existing leader key. */
async function announce(
  store: RecipeStore,
  { key, rev, lease: wanted }: v3electionpb.LeaderKey,
  value: Uint8Array,
): Promise<rpcpb.ResponseHeader | undefined> {
  const lease = await store.lease(wanted);
  const requestPut = rpcpb.newPutRequest({ key, value, lease });
  const { succeeded, header } = await store.txn({
    compare: [isStill(key, rev)],
    success: [rpcpb.newRequestOp({ requestPut })],
  });
  if (!succeeded) throw new RecipeError(Status.unknown, "election: not leader");
  return header;
}

async function withdraw(
  store: RecipeStore,
  { key, rev }: v3electionpb.LeaderKey,
): Promise<rpcpb.ResponseHeader | undefined> {
  const requestDeleteRange = rpcpb.newDeleteRangeRequest({ key });
  const { header } = await store.txn({
    compare: [isStill(key, rev)],
    success: [rpcpb.newRequestOp({ requestDeleteRange })],
  });
  return header;
}

function given(leaderKey: v3electionpb.LeaderKey | undefined): v3electionpb.LeaderKey {
  if (leaderKey !== undefined) return leaderKey;
  throw new RecipeError(Status.unknown, '"leader" field must be provided');
}

function observe(ctx: ApiContext, client: LocalClient, call: StreamCall): void {
  const gone = { release: (): void => undefined };
  const release = openStream(ctx, call, { onLost: () => gone.release() });
  if (release === undefined) return;
  call.onCancel = release;
  call.onMessage = (bytes) => {
    call.onMessage = undefined;
    const request = decodeOrFail(call, v3electionpb.decodeLeaderRequest, bytes);
    if (request === undefined) {
      release();
      return;
    }
    const store = storeFor(client, call);
    const abort = call.onCancel;
    call.onCancel = (reason) => {
      release();
      abort?.(reason);
    };
    gone.release = () => abort?.("cancelled");
    follow(store, call, prefixOf(request.name))
      .catch((error: unknown) => failWith(call, error))
      .finally(release);
  };
}

/** Streams the current leader's value, then every later value of each leader, in order. */
async function follow(store: RecipeStore, call: StreamCall, prefix: Uint8Array): Promise<void> {
  for (;;) {
    const found = await store.first(prefix);
    const [kv] = found.kvs;
    const start = kv === undefined ? await firstPut(store, prefix, found) : { ...found, kv };
    await sendLeader(store, call, start.header, start.kv);
    const startRevision = ((start.header?.revision ?? 0) + 1) as Revision;
    for await (const { header, events } of store.watch({ key: start.kv.key, startRevision })) {
      const end = events.findIndex((e) => e.type === mvccpb.EventType.DELETE);
      for (const event of end < 0 ? events : events.slice(0, end)) {
        await sendLeader(store, call, header, event.kv);
      }
      if (end >= 0) break;
    }
  }
}

/** Waits for the first candidate when there is no leader. */
async function firstPut(
  store: RecipeStore,
  prefix: Uint8Array,
  { header: since }: rpcpb.RangeResponse,
): Promise<{ header: rpcpb.ResponseHeader | undefined; kv: mvccpb.KeyValue }> {
  const rangeEnd = prefixEnd(prefix);
  const startRevision = since?.revision ?? (0 as Revision);
  for await (const { header, events } of store.watch({ key: prefix, rangeEnd, startRevision })) {
    const kv = events.find((e) => e.type === mvccpb.EventType.PUT)?.kv;
    if (kv === undefined) continue;
    // The response may span several revisions. The next watch must start right after this event.
    return { header: rpcpb.newResponseHeader({ ...header, revision: kv.modRevision }), kv };
  }
  throw new RecipeError(Status.unavailable, "the watch ended");
}

/** Sends a response, then waits if the client's queue is full. */
async function sendLeader(
  store: RecipeStore,
  call: StreamCall,
  header: rpcpb.ResponseHeader | undefined,
  kv: mvccpb.KeyValue | undefined,
): Promise<void> {
  if (call.send(v3electionpb.encodeLeaderResponse({ header, kv }))) return;
  await store.wait((done) => {
    call.onDrain = done;
  });
}
