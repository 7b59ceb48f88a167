/** Reads a certificate's fields and checks its issuer and key. */
import { createPrivateKey, X509Certificate } from "node:crypto";
import { AsnConvert } from "@peculiar/asn1-schema";
import { Certificate, id_ce_subjectAltName, SubjectAlternativeName } from "@peculiar/asn1-x509";
import { certificatesIn, normalizePem } from "../lib/secrets/pem.ts";
import { allowsUsage as certificateAllows, maySign } from "../trust/index.ts";

export interface CertificateFacts {
  /** Empty when it has none. */
  readonly commonName: string;
  /** The DNS names and IP addresses among its alternative names, in their order. */
  readonly hosts: readonly string[];
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
  readonly isAuthority: boolean;
  /** SHA-256 of the certificate, hexadecimal without colons. */
  readonly fingerprint: string;
}

const commonNameType = "2.5.4.3";

const firstOf = (pem: string): X509Certificate => new X509Certificate(normalizePem(pem));

/** The facts of the first certificate in `pem`. Throws when there is none that can be read. */
export function readCertificate(pem: string): CertificateFacts {
  const read = firstOf(pem);
  const { tbsCertificate } = AsnConvert.parse(read.raw, Certificate);
  const name = tbsCertificate.subject.flatMap((rdn) => [...rdn]);
  const names = tbsCertificate.extensions?.find((e) => e.extnID === id_ce_subjectAltName);
  const alternatives = names
    ? [...AsnConvert.parse(names.extnValue.buffer, SubjectAlternativeName)]
    : [];
  return {
    commonName: name.find((a) => a.type === commonNameType)?.value.toString() ?? "",
    hosts: alternatives.flatMap((n) => n.dNSName ?? n.iPAddress ?? []),
    notBeforeMs: read.validFromDate.getTime(),
    notAfterMs: read.validToDate.getTime(),
    isAuthority: read.ca,
    fingerprint: read.fingerprint256.replaceAll(":", "").toLowerCase(),
  };
}

/** Every certificate of a PEM bundle, each as PEM with one newline at its end; other text is left out. */
export const splitBundle = (pem: string): string[] => certificatesIn(pem);

/** One bundle with the certificates of all, each once, in the order of their first appearance. */
export const joinBundles = (...bundles: readonly string[]): string =>
  [...new Set(bundles.flatMap(splitBundle))].join("");

/** Whether one of the authorities in `bundle` signed the first certificate of `pem`. Throws when one cannot be read. */
export function isIssuedBy(pem: string, bundle: string): boolean {
  const leaf = firstOf(pem);
  return splitBundle(bundle).some((text) => {
    const authority = new X509Certificate(text);
    // OpenSSL also compares key IDs and serial numbers. Go needs only the name.
    const isNamed =
      leaf.checkIssued(authority) || (leaf.issuer === authority.subject && maySign(authority));
    return isNamed && leaf.verify(authority.publicKey);
  });
}

/**
 * Whether the first certificate of `pem` leads to a CA in `bundle`, through the certificates that
 * follow it. Throws when one cannot be read.
 */
export function isTrustedBy(pem: string, bundle: string): boolean {
  const [first, ...rest] = splitBundle(pem);
  if (first === undefined) return false;
  if (splitBundle(bundle).includes(first) || isIssuedBy(first, bundle)) return true;
  const issuer = rest.find((other) => isIssuedBy(first, other));
  if (issuer === undefined) return false;
  return isTrustedBy([issuer, ...rest.filter((other) => other !== issuer)].join(""), bundle);
}

/** Whether the first certificate's extended key usages allow this role. Throws when it cannot be read. */
export function allowsUsage(pem: string, usage: "server" | "client"): boolean {
  return certificateAllows(firstOf(pem), usage);
}

/** Whether `key` is the private key of the first certificate in `pem`. Throws when one cannot be read. */
export function isKeyOf(pem: string, key: string): boolean {
  return firstOf(pem).checkPrivateKey(createPrivateKey(normalizePem(key)));
}
