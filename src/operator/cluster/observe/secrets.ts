/** Reads a cluster's TLS Secrets and cert-manager Certificates, each by name. */
import { secretText } from "../../../lib/secrets/pem.ts";
import {
  type CertificateFacts,
  isIssuedBy,
  isKeyOf,
  joinBundles,
  readCertificate,
  splitBundle,
} from "../../../pki/index.ts";
import { orUndefined } from "../../runtime/index.ts";
import {
  controllerOf,
  type EtcdCluster,
  isControlledBy,
  type KubeObject,
  resources,
  type Secret,
} from "../../types/index.ts";
import {
  allCertificateSources,
  annotationLeaf,
  annotationTrustedSince,
  authorityCommonName,
  authoritySecretName,
  clientSecretName,
  clientSourceName,
  hasEarlierOwner,
  hasExtraKeys,
  hasTls,
  isOrphanOf,
  leavesOf,
  type Marks,
  memberSecretName,
  operatorSecretName,
  secondTrustedSource,
  type TlsPortName,
  trustSecretName,
  verifiersOf,
} from "../objects/index.ts";
import type { ObserveContext } from "./context.ts";
import { tryImportSecrets } from "./import-trial.ts";

/** What a Secret holds, without its private key. */
export interface ObservedSecret {
  readonly name: string;
  readonly uid: string;
  readonly resourceVersion: string;
  /** This EtcdCluster is the Secret's controlling owner. */
  readonly controlled: boolean;
  /** Its controller, such as "EtcdCluster a", if it has one. */
  readonly controller?: string;
  /** An earlier EtcdCluster of this name has left it without an owner. */
  readonly orphan?: boolean;
  /** It names a deleted EtcdCluster of this name as its owner, so Kubernetes is about to delete it. */
  readonly hasEarlierOwner?: boolean;
  /**
   * It is a CA's Secret that this cluster does not control, and holds a CA that the operator has
   * made for this name and port.
   */
  readonly isKeptAuthority?: boolean;
  /** Describes tls.crt. Absent unless tls.crt and tls.key are readable and match. */
  readonly certificate?: CertificateFacts;
  /** The content of tls.crt, if `certificate` is set. */
  readonly chain?: string;
  /** The field `endpoints` of `<cluster>-client`. */
  readonly endpoints?: string;
  /** The content of ca.crt. In a CA's Secret it lists all trusted CAs, including that CA. */
  readonly trusted: string;
  /** The number of certificates in ca.crt. */
  readonly trustedCount: number;
  /** When ca.crt last changed. Known only for Secrets that the operator writes. */
  readonly trustedSinceMs?: number;
  /** The signing CA, if that CA is in one of the cluster's CA Secrets. */
  readonly issuer?: CertificateFacts;
  /**
   * The `leafDigest` of the names and the duration that the operator issued the certificate with.
   */
  readonly issuedForDigest?: string;
  /** Its labels and annotations, to compare with spec.clientSecretTemplate. */
  readonly marks?: Marks;
  /**
   * The Secret has the additional keys that spec.clientSecretTemplate.extraKeys asks for. That
   * matters only for `<cluster>-client`.
   */
  readonly hasExtraKeys?: boolean;
}

export interface ObservedTls {
  /** The Secrets that exist, by name. */
  readonly secrets: ReadonlyMap<string, ObservedSecret>;
  /** cert-manager's Certificates, by name. */
  readonly certificates: ReadonlyMap<string, KubeObject>;
  /**
   * Why a certificate that works with etcd fails with Quoin. Known only while an import is checked.
   */
  readonly differenceFromEtcd?: string | undefined;
}

/** The operator's client certificate, key and CAs, in PEM. */
export interface OperatorCredentials {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

/** Undefined for a cluster without TLS: no Secret is read for it. Rejects with KubeError. */
export async function observeTls(
  cluster: EtcdCluster,
  context: ObserveContext,
): Promise<{ tls: ObservedTls; credentials?: OperatorCredentials } | undefined> {
  const portNames = (["client", "peer"] as const).filter(
    (portName) => allCertificateSources(cluster, portName).length > 0,
  );
  if (portNames.length === 0) return undefined;
  const { namespace } = cluster.metadata;
  const get = <T extends KubeObject>(resource: (typeof resources)["secrets"], name: string) =>
    orUndefined(context.api.get<T>(resource, namespace, name, context.signal));
  const certificateNames = portNames.flatMap((portName) =>
    allCertificateSources(cluster, portName)
      .filter(({ mode }) => mode === "CertManager")
      .flatMap((source) => leavesOf(cluster, portName, source).map((leaf) => leaf.secret)),
  );
  const [secrets, certificates] = await Promise.all([
    Promise.all(
      secretNames(cluster, portNames).map((name) => get<Secret>(resources.secrets, name)),
    ),
    Promise.all(certificateNames.map((name) => get(resources.certificates, name))),
  ]);
  const found = secrets.filter((it) => it !== undefined);
  const credentials = hasTls(cluster, "client") ? credentialsOf(cluster, found) : undefined;
  const foundCertificates = certificates.filter((it) => it !== undefined);
  const tls = {
    secrets: reduceSecrets(cluster, found),
    certificates: new Map(foundCertificates.map((it) => [it.metadata.name, it])),
    differenceFromEtcd: await tryImportSecrets(cluster, found),
  };
  return { tls, ...(credentials ? { credentials } : {}) };
}

function secretNames(cluster: EtcdCluster, portNames: readonly TlsPortName[]): string[] {
  const { name } = cluster.metadata;
  const names = portNames.flatMap((portName) => [
    ...allCertificateSources(cluster, portName).flatMap((source) => [
      ...(source.mode === "Operator" ? [authoritySecretName(name, portName)] : []),
      memberSecretName(cluster, portName, source),
      ...(portName === "client"
        ? [operatorSecretName(cluster, source), clientSecretName(name)]
        : []),
      ...(portName === "client"
        ? [clientSourceName(cluster, source)].filter((it) => it !== undefined)
        : []),
    ]),
    ...(allCertificateSources(cluster, portName).length > 1 ? verifiersOf(portName) : []).map(
      (who) => trustSecretName(cluster, who),
    ),
  ]);
  return [...new Set(names)];
}

/** Describes each Secret, and checks its certificate against the operator's CAs. Pure. */
export function reduceSecrets(
  cluster: EtcdCluster,
  secrets: readonly Secret[],
): Map<string, ObservedSecret> {
  const authorities = secrets
    .filter((it) => authorityPort(cluster, it) !== undefined)
    .map((it) => trustedIn(cluster, it))
    .join("");
  return new Map(secrets.map((it) => [it.metadata.name, reduceSecret(cluster, it, authorities)]));
}

/** The port whose CA belongs into this Secret. */
const authorityPort = ({ metadata }: EtcdCluster, secret: Secret): TlsPortName | undefined =>
  (["client", "peer"] as const).find(
    (it) => authoritySecretName(metadata.name, it) === secret.metadata.name,
  );

/** A CA comes first in its own list, also if its Secret was made again without ca.crt. */
function trustedIn(cluster: EtcdCluster, secret: Secret): string {
  const listed = splitBundle(textOf(secret, "ca.crt")).join("");
  const [own = ""] = splitBundle(textOf(secret, "tls.crt"));
  const isAuthority = authorityPort(cluster, secret) !== undefined && readOrUndefined(own);
  return isAuthority ? joinBundles(own, listed) : listed;
}

/**
 * Only the certificate can tell, because a user may keep nothing but the data. Any other CA of the
 * Secret's name would admit clients that were never meant for this cluster.
 */
function isKeptAuthority(cluster: EtcdCluster, secret: Secret): boolean {
  const { name, uid = "" } = cluster.metadata;
  const portName = authorityPort(cluster, secret);
  if (portName === undefined || isControlledBy(secret, uid)) return false;
  const certificate = readOrUndefined(textOf(secret, "tls.crt"));
  return (
    secret.metadata.deletionTimestamp === undefined &&
    certificate?.isAuthority === true &&
    certificate.commonName === authorityCommonName(name, portName)
  );
}

function reduceSecret(cluster: EtcdCluster, secret: Secret, authorities: string): ObservedSecret {
  const { name, uid = "", resourceVersion = "", labels = {}, annotations = {} } = secret.metadata;
  const cert = textOf(secret, "tls.crt");
  const certificate = factsOf(cert, textOf(secret, "tls.key"));
  const signer = certificate && issuerOf(cert, authorities);
  const controller = controllerOf(secret);
  const issuedForDigest = annotations[annotationLeaf];
  const sinceMs = Date.parse(annotations[annotationTrustedSince] ?? "");
  const trusted = splitBundle(trustedIn(cluster, secret));
  return {
    name,
    uid,
    resourceVersion,
    controlled: isControlledBy(secret, cluster.metadata.uid ?? ""),
    ...(controller === undefined ? {} : { controller }),
    marks: { labels, annotations },
    hasExtraKeys: hasExtraKeys(secret, cluster.spec.clientSecretTemplate),
    orphan: isOrphanOf(secret, cluster),
    hasEarlierOwner: hasEarlierOwner(secret, cluster),
    isKeptAuthority: isKeptAuthority(cluster, secret),
    trusted: trusted.join(""),
    trustedCount: trusted.length,
    ...(Number.isNaN(sinceMs) ? {} : { trustedSinceMs: sinceMs }),
    ...(certificate ? { certificate, chain: cert } : {}),
    endpoints: textOf(secret, "endpoints"),
    ...(signer ? { issuer: signer } : {}),
    ...(issuedForDigest ? { issuedForDigest } : {}),
  };
}

function readOrUndefined(cert: string): CertificateFacts | undefined {
  try {
    return readCertificate(cert);
  } catch {
    return undefined;
  }
}

/** Undefined for an unreadable or mismatched pair, which is treated as missing. */
function factsOf(cert: string, key: string): CertificateFacts | undefined {
  try {
    return isKeyOf(cert, key) ? readCertificate(cert) : undefined;
  } catch {
    return undefined;
  }
}

function issuerOf(cert: string, authorities: string): CertificateFacts | undefined {
  try {
    const found = splitBundle(authorities).find((authority) => isIssuedBy(cert, authority));
    return found === undefined ? undefined : readCertificate(found);
  } catch {
    return undefined;
  }
}

/** While the issuer changes, a member may present a certificate of either source. */
function credentialsOf(
  cluster: EtcdCluster,
  secrets: readonly Secret[],
): OperatorCredentials | undefined {
  const named = (name: string) => secrets.find((it) => it.metadata.name === name);
  const secret = named(operatorSecretName(cluster));
  const isChanging = secondTrustedSource(cluster, "client") !== undefined;
  const both = isChanging ? textOf(named(trustSecretName(cluster, "operator")), "ca.crt") : "";
  const cert = textOf(secret, "tls.crt");
  const key = textOf(secret, "tls.key");
  const ca = textOf(secret, "ca.crt");
  return factsOf(cert, key) === undefined || ca === ""
    ? undefined
    : { ca: joinBundles(both, ca) || ca, cert, key };
}

/** Decodes a field of a Secret. A missing field is empty. */
export const textOf = (secret: Secret | undefined, field: string): string =>
  secretText(secret?.data, field);
