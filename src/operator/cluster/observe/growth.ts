/** Tests by a dry run whether volumes can grow, so that a refused step never blocks the plan. */

import { KubeError } from "../../runtime/index.ts";
import { type EtcdCluster, resources, type Volume } from "../../types/index.ts";
import { quantityBytes, storageSize } from "../objects/index.ts";
import type { ObserveContext } from "./context.ts";

/** The API server's refusals, by the name of the claim. Only volumes that are too small are tried. */
export async function observeGrowth(
  cluster: EtcdCluster,
  volumes: readonly Volume[],
  c: ObserveContext,
): Promise<Map<string, string>> {
  const refusals = new Map<string, string>();
  const storage = storageSize(cluster);
  const patch = { spec: { resources: { requests: { storage } } } };
  for (const { metadata, spec: claim } of cluster.spec.paused === true ? [] : volumes) {
    const requested = claim?.resources?.requests?.["storage"] ?? "";
    if (!(quantityBytes(storage) > quantityBytes(requested))) continue;
    try {
      await c.api.patch(
        resources.volumes,
        metadata.namespace,
        metadata.name,
        patch,
        c.signal,
        "dryRun",
      );
    } catch (error) {
      if (!(error instanceof KubeError)) throw error;
      refusals.set(metadata.name, error.message.slice(0, 500));
    }
  }
  return refusals;
}
