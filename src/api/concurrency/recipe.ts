/** What Lock and Election share: the method wrapper and the layout of their keys. */

import type { LeaseId } from "../../core/types.ts";
import { messageOf } from "../../lib/caught.ts";
import { type Method, Status, type StreamCall, type UnaryCall } from "../../rpc/index.ts";
import type { LocalClient } from "../local/index.ts";
import { unary } from "../v3/context.ts";
import type { ApiContext } from "../v3/types.ts";
import { RecipeError, RecipeStore } from "./store.ts";

/** Builds a unary method that may block until its caller cancels. */
export function recipeMethod<Request>(
  ctx: ApiContext,
  client: LocalClient,
  decode: (bytes: Uint8Array) => Request,
  run: (store: RecipeStore, request: Request) => Promise<Uint8Array>,
): Method {
  return unary(
    ctx,
    // Copy the bytes. While they wait, a view would retain the whole socket read.
    (bytes) => decode(new Uint8Array(bytes)),
    (request, reply, _bytes, call) => {
      const store = storeFor(client, call);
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
  // The call's deadline cancels it too. An operation that timed out first would not count as abandoned.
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
