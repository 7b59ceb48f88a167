/**
 * The variables with which a Job logs in to a cluster, and with which a restore's Job sets up the
 * operator's login in the restored data.
 */
import type { WantedAccess } from "../../../backup/index.ts";
import type { EtcdCluster, V1EnvVar } from "../../types/index.ts";

/**
 * The user of spec.auth.secretRef. Uses variables, because flags are visible in the pod's spec and
 * older images would reject them.
 */
export const userEnv = (cluster: EtcdCluster): V1EnvVar[] =>
  loginEnv(cluster.spec.auth?.secretRef?.name, "BACKUP");

/** The login in the Secret `name`, in the variables that `program` reads. */
export function loginEnv(name: string | undefined, program: "BACKUP" | "INIT"): V1EnvVar[] {
  if (name === undefined) return [];
  const of = (key: string) => ({ valueFrom: { secretKeyRef: { name, key } } });
  return [
    { name: `${program}_USER`, ...of("username") },
    { name: `${program}_PASSWORD`, ...of("password") },
  ];
}

/**
 * Tells a restore's Job which users need the role root in the restored data, and whether to enable
 * authentication. Kubernetes would expand `$(NAME)` in a user's name, so `$` is written as a JSON
 * escape.
 */
export const accessEnv = (cluster: EtcdCluster, access: WantedAccess): V1EnvVar[] => [
  { name: "BACKUP_ACCESS", value: JSON.stringify(access).replaceAll("$", "\\u0024") },
  ...userEnv(cluster),
];
