/**
 * What the authors of EtcdClusters may use if the operator runs with --untrusted-namespaces. It
 * limits those authors, and not the namespaces that the operator watches. See
 * src/operator/DESIGN.md#untrusted-namespaces.
 */

import { explainStop } from "./conditions/remedy.ts";
import type { IssuerRef } from "./generated/spec.ts";

/** Where this is undefined, everything is allowed. */
export interface Confinement {
  /** A ClusterIssuer's name, or `Kind.group/name` for an external issuer. */
  readonly clusterIssuers: readonly string[];
  readonly serviceTypes: readonly string[];
}

/**
 * Why this cert-manager issuer is not allowed, or undefined if it is. A namespace may always use
 * its own Issuer. The operator cannot tell whether an external kind is namespaced, so each such
 * issuer must be listed.
 */
export function issuerRefusal(
  confinement: Confinement | undefined,
  issuer: IssuerRef | undefined,
): string | undefined {
  if (confinement === undefined || issuer === undefined) return undefined;
  const kind = `${issuer.kind || "Issuer"}.${issuer.group || "cert-manager.io"}`;
  if (kind === "Issuer.cert-manager.io") return undefined;
  const full = `${kind}/${issuer.name}`;
  const entry = kind === "ClusterIssuer.cert-manager.io" ? issuer.name : full;
  if (confinement.clusterIssuers.some((it) => it === entry || it === full)) return undefined;
  return explainStop(
    `${full} is not in --allowed-cluster-issuers, so the operator writes no Certificate for it`,
    "name an Issuer of this namespace in the cluster's spec.tls",
    `have ${entry} added to that flag of the operator`,
  );
}

export function serviceTypeRefusal(
  confinement: Confinement | undefined,
  type = "ClusterIP",
): string | undefined {
  if (confinement === undefined || ["ClusterIP", ...confinement.serviceTypes].includes(type))
    return undefined;
  return `set type to ClusterIP, or have ${type} added to the operator's --allowed-service-types`;
}
