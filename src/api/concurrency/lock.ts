/** v3lockpb.Lock. Source: etcd server/etcdserver/api/v3lock/lock.go, client/v3/concurrency/mutex.go. */
import { v3lockpb } from "../../proto/index.ts";
import { type Method, Status } from "../../rpc/index.ts";
import type { ApiContext } from "../v3/types.ts";
import { type Contenders, enter } from "./contenders.ts";
import { recipeMethod } from "./recipe.ts";
import { type RecipeClients, RecipeError, type RecipeStore } from "./store.ts";

export function lockMethods(
  ctx: ApiContext,
  clients: RecipeClients,
  contenders: Contenders,
): [string, Method][] {
  const { decodeLockRequest, decodeUnlockRequest } = v3lockpb;
  return [
    [
      "/v3lockpb.Lock/Lock",
      recipeMethod(ctx, clients, decodeLockRequest, (store, request) =>
        lock(contenders, store, request),
      ),
    ],
    [
      "/v3lockpb.Lock/Unlock",
      recipeMethod(ctx, clients, decodeUnlockRequest, unlock, ({ key }) => key),
    ],
  ];
}

/** Waits until all earlier contenders have gone. */
async function lock(
  contenders: Contenders,
  store: RecipeStore,
  { name, lease }: v3lockpb.LockRequest,
): Promise<Uint8Array> {
  const contender = { name, lease: await store.lease(lease) };
  const won = await contenders.untilFirst(store, contender, await enter(store, contender));
  if (won === undefined) throw new RecipeError(Status.unknown, "mutex: session is expired");
  return v3lockpb.encodeLockResponse({ header: won.header, key: won.key });
}

async function unlock(store: RecipeStore, request: v3lockpb.UnlockRequest): Promise<Uint8Array> {
  const { header } = await store.delete(request.key);
  return v3lockpb.encodeUnlockResponse({ header });
}
