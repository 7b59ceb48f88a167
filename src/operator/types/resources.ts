/** Every kind that the operator reads or writes. */

import { builtIn, type Resource, resource } from "../runtime/resource.ts";

const own = (kind: string, plural: string): Resource => ({
  ...resource("quoin.dev/v1alpha1", kind, plural),
  strict: true,
});

export const resources = {
  etcdClusters: own("EtcdCluster", "etcdclusters"),
  etcdBackups: own("EtcdBackup", "etcdbackups"),
  etcdBackupSchedules: own("EtcdBackupSchedule", "etcdbackupschedules"),
  etcdRestores: own("EtcdRestore", "etcdrestores"),
  etcdUsers: { ...own("EtcdUser", "etcdusers"), optional: true },
  etcdRoles: { ...own("EtcdRole", "etcdroles"), optional: true },
  certificates: resource("cert-manager.io/v1", "Certificate", "certificates"),
  ...builtIn,
} as const;

const byKind = new Map(Object.values(resources).map((it) => [it.kind, it]));

/** The resource of an object's kind; throws for a kind the operator does not know. */
export function resourceOf(kind: string): Resource {
  const found = byKind.get(kind);
  if (found === undefined) throw new RangeError(`unknown kind ${kind}`);
  return found;
}
