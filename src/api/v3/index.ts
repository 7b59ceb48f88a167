/** etcd's v3 gRPC services over one member: translation only. */
import type { Method } from "../../rpc/index.ts";
import { archiveMethods } from "./archive.ts";
import { authMethods } from "./auth.ts";
import { clientsMethods } from "./clients.ts";
import { clusterMethods } from "./cluster.ts";
import { kvMethods } from "./kv.ts";
import { leaseMethods } from "./lease.ts";
import { maintenanceMethods } from "./maintenance.ts";
import { quotasMethods } from "./quotas.ts";
import type { ApiContext } from "./types.ts";
import { watchMethods } from "./watch.ts";

export { commonNameOf } from "./access.ts";
export { uncappedDeletes } from "./kv.ts";
export { withStrangersBound } from "./strangers.ts";
export type { ApiContext } from "./types.ts";

/** All methods by their full name, for the rpc server. */
export const v3Methods = (ctx: ApiContext): ReadonlyMap<string, Method> =>
  new Map([
    ...kvMethods(ctx),
    ...watchMethods(ctx),
    ...leaseMethods(ctx),
    ...clusterMethods(ctx),
    ...maintenanceMethods(ctx),
    ...authMethods(ctx),
    ...archiveMethods(ctx),
    ...clientsMethods(ctx),
    ...quotasMethods(ctx),
  ]);
