/** What Jobs need to log in, and to let the operator log in to restored data. */
import type { WantedAccess } from "../../../backup/index.ts";
import type { EtcdCluster, V1EnvVar } from "../../types/index.ts";
import type { Observed } from "../observe/types.ts";
import { hasTls } from "./names.ts";
import { operatorSecretName } from "./tls.ts";

/**
 * The user of spec.auth.secretRef. Uses variables, because flags are visible in the pod's spec and
 * older images would reject them.
 */
export function userEnv(cluster: EtcdCluster): V1EnvVar[] {
  const name = cluster.spec.auth?.secretRef?.name;
  if (name === undefined) return [];
  const of = (key: string) => ({ valueFrom: { secretKeyRef: { name, key } } });
  return [
    { name: "BACKUP_USER", ...of("username") },
    { name: "BACKUP_PASSWORD", ...of("password") },
  ];
}

/** Kubernetes would expand `$(NAME)` in a user's name, so `$` is written as a JSON escape. */
export const accessEnv = (cluster: EtcdCluster, access: WantedAccess): V1EnvVar[] => [
  { name: "BACKUP_ACCESS", value: JSON.stringify(access).replaceAll("$", "\\u0024") },
  ...userEnv(cluster),
];

/** What the seed of the running transition must have before clients reach it. */
export function wantedAccess(
  observed: Pick<Observed, "cluster" | "tls" | "members" | "denied">,
): WantedAccess {
  const { cluster, tls, members, denied } = observed;
  const { auth, transition } = cluster.status ?? {};
  const own = hasTls(cluster, "client") ? tls?.secrets.get(operatorSecretName(cluster)) : undefined;
  const name = own?.certificate?.commonName;
  const isOn =
    (auth?.enforced ?? auth?.enabled) === true ||
    denied !== undefined ||
    members.some((m) => m.probe?.clientPort?.authEnabled === true);
  const asked = cluster.spec.auth?.enabled;
  // A recovery keeps the cluster's own data, so it does not skip the checks before the first enabling.
  const enable = transition?.kind === "Recovery" ? isOn && asked !== false : (asked ?? isOn);
  return { rootUsers: name ? [name] : [], enable };
}
