/** What observing a cluster reads from. */
import type { Clock } from "../../../ports/index.ts";
import type { EtcdAdmin } from "../../etcd/index.ts";
import type { KubeApi, KubeReader } from "../../runtime/index.ts";
import type { Confinement, Pod } from "../../types/index.ts";

export interface ObserveContext {
  readonly api: KubeApi;
  /**
   * Reads the kinds that the operator watches: `api` itself in a reconcile, or the informers' cache
   * in the quick check before one.
   */
  readonly reader: KubeReader;
  readonly etcd: EtcdAdmin;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /**
   * Undefined with --untrusted-namespaces=false. It limits what a tenant's EtcdCluster may
   * ask for: ClusterIssuers, Service types, and the endpoints that an import dials.
   */
  readonly confinement?: Confinement | undefined;
  /**
   * Overrides the URL at which the operator dials a member's pod. The default has the pod's IP
   * address.
   */
  readonly endpointOf?: (pod: Pod, scheme: string) => string | undefined;
}
