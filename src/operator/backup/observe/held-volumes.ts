/** Finds the storages' volumes that a Job's pod on a dead node may still write. */

import { labelBackupOf, labelComponent } from "../../cluster/objects/index.ts";
import { strandedPod, writtenClaims } from "../../cluster/observe/workloads/jobs.ts";
import { type KubeReader, orUndefined } from "../../runtime/index.ts";
import {
  type BackupDestination,
  type Pod,
  resources,
  type StrandedPod,
  type Volume,
} from "../../types/index.ts";
import { componentArchiver, labelOf } from "../objects/names.ts";

interface VolumeContext {
  readonly api: KubeReader;
  /** A storage's claim is the user's, and is in no cache. */
  readonly live: KubeReader;
  readonly nowMs: number;
  readonly signal: AbortSignal;
}

/**
 * For each storage, the stranded pod that holds its volume. A ReadWriteMany volume is never held,
 * because it is made for writers on several nodes. An archiver's pod holds none, because its
 * Deployment starts the next one in any case.
 */
export async function findHolders(
  namespace: string | undefined,
  storages: readonly (BackupDestination | undefined)[],
  { api, live, nowMs, signal }: VolumeContext,
): Promise<(StrandedPod | undefined)[]> {
  const claims = storages.map((it) => it?.pvc?.claimName);
  const options = { namespace, labelSelector: labelBackupOf, signal };
  const pods = claims.some(Boolean) ? (await api.list<Pod>(resources.pods, options)).items : [];
  return Array.fromAsync(claims, async (claim) => {
    if (claim === undefined) return undefined;
    const holder = pods
      .filter((pod) => labelOf(pod, labelComponent) !== componentArchiver)
      .filter((pod) => writtenClaims(pod).includes(claim))
      .map((pod) => strandedPod(pod, nowMs))
      .find(Boolean);
    if (holder === undefined) return undefined;
    const volume = await orUndefined(live.get<Volume>(resources.volumes, namespace, claim, signal));
    return volume?.spec?.accessModes?.includes("ReadWriteMany") ? undefined : holder;
  });
}
