/** The EtcdRestore resource. */

import type { KubeObject } from "../../runtime/objects.ts";
import type { EtcdRestoreSpec } from "../generated/spec.ts";
import type { EtcdRestoreStatus } from "../generated/status.ts";

export type EtcdRestore = KubeObject<EtcdRestoreSpec, EtcdRestoreStatus> & {
  readonly spec: EtcdRestoreSpec;
};

/** On a cluster that an EtcdRestore made: the request. */
export const annotationRestoredBy = "quoin.dev/restored-by";

export const restoredBy = (cluster: KubeObject): string | undefined =>
  cluster.metadata.annotations?.[annotationRestoredBy];
