/** What Lock and Election share: the method wrapper and the layout of their keys. */

import type { LeaseId, Revision } from "../../core/types.ts";
import { toLatin1 } from "../../lib/bytes/bytes.ts";
import { messageOf } from "../../lib/caught.ts";
import { rpcpb } from "../../proto/index.ts";
import { type Method, Status, type StreamCall, type UnaryCall } from "../../rpc/index.ts";
import type { LocalClient } from "../local/index.ts";
import { unary } from "../v3/context.ts";
import type { ApiContext } from "../v3/types.ts";
import { type RecipeClients, RecipeError, RecipeStore } from "./store.ts";

/** Builds a unary method that may block until its caller cancels. `released` names the key that the request deletes. */
export function recipeMethod<Request>(
  ctx: ApiContext,
  clients: RecipeClients,
  decode: (bytes: Uint8Array) => Request,
  run: (store: RecipeStore, request: Request) => Promise<Uint8Array>,
  released?: (request: Request) => Uint8Array | undefined,
): Method {
  return unary(
    ctx,
    // Copy the bytes. While they wait, a view would retain the whole socket read.
    (bytes) => decode(new Uint8Array(bytes)),
    (request, reply, _bytes, call) => {
      const key = released?.(request);
      const isFree = key !== undefined && isContenderKey(ctx, key);
      const store = storeFor(isFree ? clients.uncapped : clients.capped, call);
      run(store, request).then(
        (message) => reply(undefined, message),
        (error: unknown) => failWith(call, error),
      );
    },
    { access: "own" },
  );
}

/** A store that acts for the call's user. Its operations are cancelled with the call. */
export function storeFor(client: LocalClient, call: UnaryCall | StreamCall): RecipeStore {
  const gone = new AbortController();
  call.onCancel = () => gone.abort();
  const { peer, metadata, authority } = call;
  // The call's deadline cancels it too, so its operations need no deadline of their own.
  const deadlineMs = Number.POSITIVE_INFINITY;
  return new RecipeStore(client, { peer, metadata, authority, deadlineMs }, gone.signal);
}

export function failWith(call: UnaryCall | StreamCall, error: unknown): void {
  if (error instanceof RecipeError) call.fail(error.code, error.message);
  else call.fail(Status.unknown, messageOf(error));
}

const slash = Buffer.from("/");

/** The key prefix of all contenders for a name. */
export const prefixOf = (name: Uint8Array): Uint8Array => Buffer.concat([name, slash]);

/** The key of one contender. */
export const keyOf = (prefix: Uint8Array, lease: LeaseId): Uint8Array =>
  Buffer.concat([prefix, Buffer.from(lease.toString(16))]);

/** Whether the key exists and is named after its lease. Unlock and Resign accept any key, as in etcd. */
function isContenderKey({ member }: ApiContext, key: Uint8Array): boolean {
  const name = toLatin1(key);
  const lease = member.state.lessor.leaseOf(name);
  return lease !== 0n && name.endsWith(`/${lease.toString(16)}`);
}

/** A comparison that succeeds if the key has this create revision. That of a missing key is 0. */
export const isStill = (key: Uint8Array, createRevision: Revision): rpcpb.Compare =>
  rpcpb.newCompare({
    key,
    target: rpcpb.CompareTarget.CREATE,
    result: rpcpb.CompareResult.EQUAL,
    createRevision,
  });
