/**
 * What the authors of EtcdClusters may use, unless the operator runs with
 * --untrusted-namespaces=false. It limits those authors, and not the namespaces that the operator
 * watches. See src/operator/DESIGN.md#untrusted-namespaces.
 */

import { lifeOf } from "./cluster/life.ts";
import { explainStop, type Message } from "./conditions/message.ts";
import type { IssuerRef } from "./generated/spec.ts";
import type { ClusterGrant, EtcdClusterStatus } from "./generated/status.ts";

/** Where this is undefined, everything is allowed. */
export interface Confinement {
  /** A ClusterIssuer's name, or `Kind.group/name` for an external issuer. */
  readonly clusterIssuers: readonly string[];
  readonly serviceTypes: readonly string[];
  /** Names and addresses, in lower case. */
  readonly importHosts: readonly string[];
}

const clusterIssuer = "ClusterIssuer.cert-manager.io/";

/**
 * The grant that a port needs for this cert-manager issuer. A namespace needs none for its own
 * Issuer. The operator cannot tell whether an external kind is namespaced, so each of those does.
 */
export function issuerGrant(
  portName: "client" | "peer",
  issuer: IssuerRef | undefined,
): ClusterGrant | undefined {
  if (issuer === undefined) return undefined;
  const kind = `${issuer.kind || "Issuer"}.${issuer.group || "cert-manager.io"}`;
  if (kind === "Issuer.cert-manager.io") return undefined;
  return { field: `tls.${portName}.issuerRef`, value: `${kind}/${issuer.name}` };
}

export const serviceGrant = (
  field: "clientService" | "memberServices",
  type = "ClusterIP",
): ClusterGrant | undefined =>
  type === "ClusterIP" ? undefined : { field: `${field}.type`, value: type };

/** An endpoint needs it only if it is no pod of the cluster's namespace. */
export const importGrant = (url: string): ClusterGrant => ({
  field: "bootstrap.import.endpoints",
  value: url,
});

const lists = {
  clusterIssuers: "untrustedNamespaces.allowedClusterIssuers (--allowed-cluster-issuers)",
  serviceTypes: "untrustedNamespaces.allowedServiceTypes (--allowed-service-types)",
  importHosts: "untrustedNamespaces.allowedImportHosts (--allowed-import-hosts)",
} satisfies Record<keyof Confinement, string>;

function entryFor({ field, value }: ClusterGrant): { list: keyof Confinement; entry: string } {
  switch (field) {
    case "tls.client.issuerRef":
    case "tls.peer.issuerRef": {
      const entry = value.startsWith(clusterIssuer) ? value.slice(clusterIssuer.length) : value;
      // A name with a slash could pass for an external issuer.
      return { list: "clusterIssuers", entry: entry.includes("/") ? value : entry };
    }
    case "clientService.type":
    case "memberServices.type":
      return { list: "serviceTypes", entry: value };
    case "bootstrap.import.endpoints":
      return {
        list: "importHosts",
        entry: URL.parse(value)?.hostname.replace(/^\[|\]$|\.$/g, "") ?? value,
      };
  }
}

/** Whether a new cluster would get the grant. */
export function isListed(confinement: Confinement | undefined, grant: ClusterGrant): boolean {
  if (confinement === undefined) return true;
  const { list, entry } = entryFor(grant);
  return confinement[list].some((it) => it === entry || it === grant.value);
}

/** The step that allows the grant for every cluster, as advice. */
export function listingAdvice(grant: ClusterGrant): string {
  const { list, entry } = entryFor(grant);
  return `have ${entry} added to the operator's ${lists[list]}`;
}

/**
 * Whether the cluster may use this. `isInUse` counts only until status has a list of grants, so only
 * for what an operator without such a list has set up. Later, an author could fake the use.
 */
export function mayUse(
  confinement: Confinement | undefined,
  cluster: { readonly status?: EtcdClusterStatus },
  grant: ClusterGrant,
  isInUse = false,
): boolean {
  if (isListed(confinement, grant)) return true;
  const grants = cluster.status?.grants;
  if (grants === undefined) return isInUse && lifeOf(cluster).kind !== "New";
  return grants.some(({ field, value }) => field === grant.field && value === grant.value);
}

export const issuerRefusal = (grant: ClusterGrant): Message =>
  explainStop(
    `the operator may not order certificates from ${grant.value}`,
    `name an Issuer of this namespace in the cluster's spec.${grant.field}`,
    listingAdvice(grant),
  );

/** Whether the import has passed its check, so that its endpoints are in use. */
export const hasPassedImportCheck = ({
  status,
}: {
  readonly status?: EtcdClusterStatus;
}): boolean => status?.import !== undefined && status.import.phase !== "Checking";
