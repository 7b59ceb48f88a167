/** Lists a namespace's NetworkPolicies, which many roles may not do. */
import { type KubeApi, KubeError } from "../../runtime/index.ts";
import { type NetworkPolicy, networkPolicies } from "../../types/index.ts";

/** "Forbidden" is not an empty list: pods may have a protection that the caller cannot see. */
export async function listNetworkPolicies(
  api: Pick<KubeApi, "list">,
  options: Parameters<KubeApi["list"]>[1],
): Promise<readonly NetworkPolicy[] | "Forbidden"> {
  try {
    return (await api.list<NetworkPolicy>(networkPolicies, options)).items;
  } catch (error) {
    if (error instanceof KubeError && error.status === 403) return "Forbidden";
    throw error;
  }
}
