/** Detects what a cluster takes from Kubernetes: site, DNS domain, IP families and user ids. */

import type { PlatformLatches } from "./cluster/plan/index.ts";
import { findClusterDomain } from "./cluster-domain.ts";
import type { OperatorOptions } from "./options.ts";
import { type KubeApi, KubeError } from "./runtime/index.ts";
import { siteOf } from "./site.ts";
import { type EtcdCluster, lifeOf, type PodIds } from "./types/index.ts";

/** OpenShift applies no security constraints in these, so it assigns no ids there. */
const unconstrainedNamespaces = [
  "default",
  "kube-public",
  "kube-system",
  "openshift",
  "openshift-infra",
  "openshift-node",
];

export class Platform {
  readonly #clusterDomain: string;
  readonly #podIds: OperatorOptions["podIds"];
  readonly #api: KubeApi;
  /** Undefined until the API server has answered. */
  #isOpenShift: boolean | undefined;

  constructor(options: OperatorOptions, api: KubeApi) {
    this.#api = api;
    this.#podIds = options.podIds;
    this.#clusterDomain = options.clusterDomain || findClusterDomain();
  }

  site(): Promise<string> {
    return siteOf(this.#api.server());
  }

  /**
   * The settings to record in a new cluster's status. Empty once the cluster has formed, because it
   * keeps its original settings.
   */
  async latchesFor(cluster: EtcdCluster, signal: AbortSignal): Promise<PlatformLatches> {
    if (lifeOf(cluster).kind === "Formed") return {};
    const podIds = await this.podIds(cluster.metadata.namespace, signal);
    return {
      ipFamilyPolicy: "PreferDualStack",
      clusterDomain: this.#clusterDomain,
      ...(podIds === undefined ? {} : { podIds }),
    };
  }

  /**
   * "Assigned" if admission chooses the user and group of pods, as on OpenShift. Undefined if pods
   * must name them. Throws KubeError if the API server does not answer.
   */
  async podIds(namespace: string | undefined, signal: AbortSignal): Promise<PodIds | undefined> {
    if (this.#podIds !== "Auto") return this.#podIds === "Assigned" ? "Assigned" : undefined;
    if (unconstrainedNamespaces.includes(namespace ?? "default")) return undefined;
    this.#isOpenShift ??= await this.#servesConstraints(signal);
    return this.#isOpenShift ? "Assigned" : undefined;
  }

  async #servesConstraints(signal: AbortSignal): Promise<boolean> {
    try {
      await this.#api.getGroup("security.openshift.io", signal);
      return true;
    } catch (error) {
      // Nothing else needs API discovery, so the operator must work without that permission.
      if (error instanceof KubeError && [403, 404].includes(error.status)) return false;
      throw error;
    }
  }
}
