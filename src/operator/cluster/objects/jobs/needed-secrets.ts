/** Lists the Secrets that a new cluster with the same manifests would wait for. Pure. */
import { firstMounts, storageOf } from "../../../../backup/index.ts";
import type { BackupDestination, EtcdBackupSchedule, EtcdCluster } from "../../../types/index.ts";
import { certificateSourceInSpec } from "../tls-ports.ts";
import { borrowedLocation, guardedFolders, lenderOf } from "./folders.ts";

export interface NeededSecret {
  readonly name: string;
  /** What names it, for a message. */
  readonly of: string;
}

function storageSecrets(storage: BackupDestination, of: string): NeededSecret[] {
  const { credentialsSecret, caSecret } = storageOf(storage, firstMounts);
  return [credentialsSecret, caSecret].flatMap((name) => (name ? { name, of } : []));
}

export function neededSecrets(
  cluster: EtcdCluster,
  schedules: readonly EtcdBackupSchedule[],
): NeededSecret[] {
  const { auth, bootstrap, pair } = cluster.spec;
  const restore = bootstrap?.restore;
  const location = restore?.source.location;
  const folders = guardedFolders(cluster, schedules);
  const named = (of: string, ...refs: ({ readonly name: string } | undefined)[]): NeededSecret[] =>
    refs.flatMap((ref) => (ref ? { name: ref.name, of } : []));
  const ofTls = (["client", "peer"] as const).flatMap((port) => {
    const source = certificateSourceInSpec(cluster, port);
    const refs = [source?.secretRef, source?.clientSecretRef, source?.applicationSecretRef];
    return named(`spec.tls.${port}`, ...refs);
  });
  const ofFolders = folders.flatMap(({ schedule, storage, encryption }) => {
    if (schedule === undefined) return [];
    const of = `schedule ${schedule.metadata.name}`;
    // Only a restore needs a key. The guard reads without one.
    const keys = (restore ?? pair) && encryption?.identitySecretRef;
    return [...storageSecrets(storage, of), ...named(of, keys)];
  });
  const borrowed = location && borrowedLocation(location, restore, lenderOf(cluster, schedules));
  return [
    ...ofTls,
    ...named("spec.auth", auth?.secretRef),
    ...named("spec.bootstrap.restore", restore?.encryption?.identitySecretRef),
    ...ofFolders,
    ...(borrowed ? storageSecrets(borrowed, "spec.bootstrap.restore") : []),
  ];
}
