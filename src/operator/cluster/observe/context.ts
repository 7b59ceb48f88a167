/** What observing a cluster reads from. */
import type { Clock } from "../../../ports/index.ts";
import type { EtcdAdmin } from "../../etcd/index.ts";
import type { KubeApi, KubeReader } from "../../runtime/index.ts";
import type { Confinement, Pod } from "../../types/index.ts";

export interface ObserveContext {
  readonly api: KubeApi;
  /** Reads the watched kinds: `api` itself, or the cache. */
  readonly reader: KubeReader;
  readonly etcd: EtcdAdmin;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  readonly confinement?: Confinement | undefined;
  /** Overrides a member's endpoint. The default is the pod's IP address. */
  readonly endpointOf?: (pod: Pod, scheme: string) => string | undefined;
}
