/** The table of all gRPC methods. */
import type { Method } from "../rpc/index.ts";
import { Contenders } from "./concurrency/contenders.ts";
import { electionMethods } from "./concurrency/election.ts";
import { lockMethods } from "./concurrency/lock.ts";
import { LocalClient } from "./local/index.ts";
import { withRefusals } from "./refusals.ts";
import { healthMethods } from "./standard/health.ts";
import { reflectionMethods } from "./standard/reflection.ts";
import { type ApiContext, uncappedDeletes, v3Methods, withStrangersBound } from "./v3/index.ts";

/** By full name, for the rpc server and the gateway. */
export function apiMethods(
  ctx: ApiContext,
  contenders = new Contenders(ctx),
): ReadonlyMap<string, Method> {
  const v3 = v3Methods(ctx);
  const clients = {
    capped: new LocalClient(withRefusals(ctx, v3), ctx.clock),
    uncapped: new LocalClient(new Map(uncappedDeletes(ctx)), ctx.clock),
  };
  return withRefusals(ctx, [
    ...withStrangersBound(ctx, v3),
    ...lockMethods(ctx, clients, contenders),
    ...electionMethods(ctx, clients, contenders),
    ...healthMethods(ctx),
    ...reflectionMethods(),
  ]);
}
