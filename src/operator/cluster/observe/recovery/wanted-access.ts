/**
 * Derives the access that a restored seed needs from an observation. Pure.
 *
 * The seed's data may be from before authentication was enabled, or may lack the operator's user.
 *
 * Terms: src/operator/DESIGN.md#terms
 */
import type { WantedAccess } from "../../../../backup/index.ts";
import { hasTls, operatorSecretName } from "../../objects/index.ts";
import type { Observed } from "../types.ts";

/**
 * The users that need the role root on the seed, and whether authentication has to be on, before
 * clients reach it. The operator's user is the common name of its client certificate.
 */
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
    members.some((it) => it.probe?.clientPort?.authEnabled === true);
  const asked = cluster.spec.auth?.enabled;
  // A restore follows the spec. A recovery keeps the cluster's own data, so it enables
  // authentication only if that was on before. Otherwise it would skip the checks that precede the
  // first enabling.
  const enable = transition?.kind === "Recovery" ? isOn && asked !== false : (asked ?? isOn);
  return { rootUsers: name ? [name] : [], enable };
}
