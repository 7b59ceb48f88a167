/**
 * Decides where the operator dials an import's endpoints. See
 * src/operator/DESIGN.md#untrusted-namespaces.
 *
 * An import's spec lists the URLs of a running etcd. A tenant must not be able to make the operator
 * dial any address. So a URL has to name a pod of the cluster's own namespace, and the operator dials
 * that pod's IP. Any other URL needs a grant.
 */

import { isIP } from "node:net";
import { hostOf } from "../../etcd/index.ts";
import {
  type EtcdCluster,
  hasPassedImportCheck,
  importGrant,
  mayUse,
  type Pod,
  resources,
} from "../../types/index.ts";
import { clusterDomainDefault } from "../objects/index.ts";
import type { ObserveContext } from "./context.ts";

/**
 * The URL to dial, by the spec's URL. One that must not be dialled is left out. Throws KubeError.
 */
export async function importRoutes(
  cluster: EtcdCluster,
  urls: readonly string[],
  context: ObserveContext,
): Promise<Map<string, string>> {
  if (context.confinement === undefined) return new Map(urls.map((url) => [url, url]));
  const routes = new Map<string, string>();
  for (const url of urls) {
    const pods = await podsAt(hostOf(url), cluster, context);
    // A pod that has ended keeps its address in status, and another pod may have it by now.
    const pod = pods.find(({ spec, status }) => status?.phase === "Running" && !spec?.hostNetwork);
    const ip = pod?.status?.podIP;
    if (ip === undefined) {
      if (mayUse(context.confinement, cluster, importGrant(url), hasPassedImportCheck(cluster)))
        routes.set(url, url);
      continue;
    }
    const { protocol, port } = new URL(url);
    const number = port || (protocol === "https:" ? 443 : 80);
    routes.set(url, `${protocol}//${ip.includes(":") ? `[${ip}]` : ip}:${number}`);
  }
  return routes;
}

/** The pods of the cluster's namespace that have this address or DNS name. */
export async function podsAt(
  host: string,
  { metadata: { namespace }, status }: EtcdCluster,
  { reader, signal }: ObserveContext,
): Promise<readonly Pod[]> {
  // Uses `reader`, because in a check `api` may return a remembered answer, and the address may
  // belong to another pod by now.
  const list = async (fieldSelector: string): Promise<readonly Pod[]> =>
    (await reader.list<Pod>(resources.pods, { namespace, fieldSelector, signal })).items;
  if (isIP(host)) return list(`status.podIP=${host}`);
  const [name, service, ...rest] = host.replace(/\.$/, "").split(".");
  const domain = status?.clusterDomain ?? clusterDomainDefault;
  const endings = [namespace, `${namespace}.svc`, `${namespace}.svc.${domain}`];
  if (!endings.includes(rest.join("."))) return [];
  return (await list(`metadata.name=${name}`)).filter(({ spec }) => spec?.subdomain === service);
}

export const noRouteText = "it is no running pod of this namespace without hostNetwork";
