/** The table of all gRPC methods. */
import type { Method } from "../rpc/index.ts";
import { electionMethods } from "./concurrency/election.ts";
import { lockMethods } from "./concurrency/lock.ts";
import { LocalClient } from "./local/index.ts";
import { withRefusals } from "./refusals.ts";
import { healthMethods } from "./standard/health.ts";
import { reflectionMethods } from "./standard/reflection.ts";
import { type ApiContext, deleteRangeMethod, v3Methods } from "./v3/index.ts";

/** By full name, for the rpc server and the gateway. */
export function apiMethods(ctx: ApiContext): ReadonlyMap<string, Method> {
  const v3 = v3Methods(ctx);
  // A waiting Lock must remove its key, also if it is sent away or its user is over its cap.
  const deleting = ["/etcdserverpb.KV/DeleteRange", deleteRangeMethod(ctx, false)] as const;
  const client = new LocalClient(new Map([...withRefusals(ctx, v3), deleting]), ctx.clock);
  return withRefusals(ctx, [
    ...v3,
    ...lockMethods(ctx, client),
    ...electionMethods(ctx, client),
    ...healthMethods(ctx),
    ...reflectionMethods(),
  ]);
}
