/** The EtcdRestore resource. */

import { fieldManager, type KubeObject } from "../../runtime/objects.ts";
import type { EtcdRestoreSpec, RestoreSource } from "../generated/spec.ts";
import type { EtcdRestoreStatus } from "../generated/status.ts";
import { hasTarget } from "./archive.ts";

export type EtcdRestore = KubeObject<EtcdRestoreSpec, EtcdRestoreStatus> & {
  readonly spec: EtcdRestoreSpec;
};

/** On a cluster that an EtcdRestore made: the request. */
export const annotationRestoredBy = "quoin.dev/restored-by";

export const restoredBy = (cluster: KubeObject): string | undefined =>
  cluster.metadata.annotations?.[annotationRestoredBy];

/** Whether the source names a backup, a history or a target. Any other source means the newest state. */
export const namesState = (source: RestoreSource): boolean =>
  (source.backupRef ?? source.location?.key) !== undefined || hasTarget(source);

/**
 * Whether `kubectl quoin restore` has created the request. The API server records who wrote the
 * source, so a file from Git cannot pass for the plugin. `restore` must come from a live read,
 * because the informers keep no managedFields.
 */
export function isFromPlugin({ metadata }: EtcdRestore): boolean {
  const entries = (metadata.managedFields ?? []) as readonly {
    readonly manager?: string;
    readonly fieldsV1?: { readonly "f:spec"?: object };
  }[];
  return entries.some(
    ({ manager, fieldsV1 }) =>
      manager === fieldManager && "f:source" in (fieldsV1?.["f:spec"] ?? {}),
  );
}
