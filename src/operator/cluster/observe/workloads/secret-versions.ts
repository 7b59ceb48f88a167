/** Reads the versions of the Secrets that long-running pods read only at their start. */

import { KubeError, orUndefined } from "../../../runtime/index.ts";
import { type EtcdCluster, isHandingOver, resources } from "../../../types/index.ts";
import { handoverSecrets, type SecretVersions, standbySecrets } from "../../objects/index.ts";
import type { ObserveContext } from "../context.ts";
import { listSchedules } from "../handover.ts";

/** Throws KubeError, unless a Secret is missing or may not be read. */
export async function readSecretVersions(
  namespace: string | undefined,
  names: readonly string[],
  { api, signal }: Pick<ObserveContext, "api" | "signal">,
): Promise<SecretVersions> {
  const read = async (name: string): Promise<[string, string]> => {
    try {
      const secret = await orUndefined(api.get(resources.secrets, namespace, name, signal));
      return [name, secret?.metadata.resourceVersion ?? ""];
    } catch (error) {
      if (error instanceof KubeError && error.status === 403) return [name, ""];
      throw error;
    }
  };
  return Object.fromEntries(await Promise.all([...new Set(names)].map(read)));
}

/** Those of a standby's Job and of a handover's. Any other cluster costs no request. */
export async function observeJobSecrets(
  cluster: EtcdCluster,
  context: ObserveContext,
): Promise<SecretVersions> {
  const { restore, phase } = cluster.status?.transition ?? {};
  const schedules = isHandingOver(cluster) ? await listSchedules(cluster, context) : [];
  const names = [
    ...(restore?.standby && phase === "Restoring" ? standbySecrets(cluster, restore) : []),
    ...schedules.flatMap((it) => (it.spec.continuous ? handoverSecrets(cluster, it) : [])),
  ];
  return await readSecretVersions(cluster.metadata.namespace, names, context);
}
