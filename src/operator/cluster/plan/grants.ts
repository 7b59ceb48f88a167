/**
 * Builds status.grants, and warns of a grant that a new cluster would not get. See
 * src/operator/DESIGN.md#untrusted-namespaces.
 */

import { isDeepStrictEqual } from "node:util";
import {
  advise,
  type ClusterGrant,
  type EtcdCluster,
  explain,
  hasPassedImportCheck,
  type IssuerRef,
  importGrant,
  isControlledBy,
  isListed,
  issuerGrant,
  listingAdvice,
  mayUse,
  type Problem,
  serviceGrant,
  type TlsSource,
} from "../../types/index.ts";
import {
  allCertificateSources,
  certificateSourceInSpec,
  leavesOf,
  ownServiceGrants,
  type TlsPortName,
} from "../objects/index.ts";
import type { Facts } from "./facts/facts.ts";

const portNames = ["client", "peer"] as const;

const has = (grants: readonly ClusterGrant[], grant: ClusterGrant): boolean =>
  grants.some((it) => isDeepStrictEqual(it, grant));

const distinct = (grants: readonly ClusterGrant[]): ClusterGrant[] =>
  grants.filter((grant, at) => !has(grants.slice(0, at), grant));

/** Whether one of the cluster's own Certificates for this port names the source's issuer. */
export function hasOrdered(
  { cluster, observed }: Facts,
  portName: TlsPortName,
  source: TlsSource,
): boolean {
  const wanted = issuerGrant(portName, source.issuerRef);
  return leavesOf(cluster, portName, source).some(({ secret }) => {
    const order = observed.tls?.certificates.get(secret);
    if (order === undefined || !isControlledBy(order, cluster.metadata.uid ?? "")) return false;
    const { issuerRef } = order.spec as { readonly issuerRef?: IssuerRef };
    return isDeepStrictEqual(issuerGrant(portName, issuerRef), wanted);
  });
}

/** For the issuers and Service types that the manifest names. */
export const grantsInSpec = (cluster: EtcdCluster): ClusterGrant[] =>
  [
    ...portNames.map((it) => issuerGrant(it, certificateSourceInSpec(cluster, it)?.issuerRef)),
    serviceGrant("clientService", cluster.spec.clientService?.type),
    serviceGrant("memberServices", cluster.spec.memberServices?.type),
  ].filter((it) => it !== undefined);

/** For the issuers of the ports, with those of a switch, if `counts` accepts them. */
const issuerGrants = (facts: Facts, counts: typeof hasOrdered): ClusterGrant[] =>
  portNames.flatMap((portName) =>
    allCertificateSources(facts.cluster, portName)
      .filter((source) => counts(facts, portName, source))
      .flatMap((source) => issuerGrant(portName, source.issuerRef) ?? []),
  );

/** For what the cluster's objects and its import use now. */
function grantsInUse(facts: Facts): ClusterGrant[] {
  const { cluster, observed } = facts;
  const { endpoints = [] } = cluster.spec.bootstrap?.import ?? {};
  return [
    ...issuerGrants(facts, hasOrdered),
    ...ownServiceGrants(cluster, observed.clientService, observed.memberServices),
    ...(hasPassedImportCheck(cluster) ? endpoints.map(importGrant) : []),
  ];
}

/**
 * For status.grants. A grant stays while the spec, a port or an object has its value. So it outlives
 * a deleted object, and an edit of the spec that was refused.
 */
export function grantsOf(facts: Facts): ClusterGrant[] {
  const { cluster, observed } = facts;
  const inUse = grantsInUse(facts);
  return distinct([
    ...grantsInSpec(facts.cluster),
    ...issuerGrants(facts, () => true),
    ...inUse,
  ]).filter((grant) => mayUse(observed.confinement, cluster, grant, has(inUse, grant)));
}

/** Leaves out what the cluster neither has nor may get, because that is reported as a refusal. */
export function unlistedProblem(facts: Facts): Problem | undefined {
  const unlisted = grantsInSpec(facts.cluster).filter(
    (it) => !isListed(facts.observed.confinement, it),
  );
  if (unlisted.length === 0) return undefined;
  const held = [...grantsOf(facts), ...grantsInUse(facts)];
  const kept = unlisted.filter((it) => has(held, it));
  if (kept.length === 0) return undefined;
  const { message } = explain(
    "the operator would refuse this manifest if the cluster had to be created again",
    ...kept.map(({ field, value }) => `The operator does not allow ${value} in spec.${field}`),
    advise`To prepare for a loss, ${[...new Set(kept.map(listingAdvice))].join(", and ")}`,
    advise`Or change ${kept.map(({ field }) => `spec.${field}`).join(" and ")}`,
  );
  return { reason: "ManifestNotAllowed", message };
}
