/**
 * The fields of a certificate that Node does not expose. The bundles load this file on first use,
 * because its parser takes 20 ms to load.
 */
import type { X509Certificate } from "node:crypto";
import { AsnConvert } from "@peculiar/asn1-schema";
import * as x509 from "@peculiar/asn1-x509";
import {
  checkAlternativeName,
  checkCurve,
  checkDistinguishedName,
  checkPolicies,
  isKnownName,
} from "./well-formed.ts";

export interface CertificateFields {
  /** Both names are DER, because Go compares their bytes. */
  readonly subject: Buffer;
  readonly issuer: Buffer;
  readonly isVersion3: boolean;
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
  /** From the basic constraints. */
  readonly isCa: boolean;
  /** The most intermediates that may follow it. */
  readonly pathLengthMax: number;
  /** False if it has key usages, and keyCertSign is not one of them. */
  readonly maySignCertificates: boolean;
  /** The same for digitalSignature. Go ignores it, so only the trial asks. */
  readonly maySignHandshakes: boolean;
  /** The ID of a critical extension that Go does not handle. */
  readonly unhandledCritical: string | undefined;
  /** The name of an extension that restricts the path in a way that Go evaluates, and we do not. */
  readonly unsupported: string | undefined;
  readonly signatureAlgorithm: string;
  readonly signedBytes: Uint8Array;
  readonly signature: Uint8Array;
}

/** The extensions that Go parses. It refuses a certificate in which one of them is malformed. */
const schemas = new Map<string, new () => object>([
  [x509.id_ce_basicConstraints, x509.BasicConstraints],
  [x509.id_ce_keyUsage, x509.KeyUsage],
  [x509.id_ce_extKeyUsage, x509.ExtendedKeyUsage],
  [x509.id_ce_subjectAltName, x509.SubjectAlternativeName],
  [x509.id_ce_cRLDistributionPoints, x509.CRLDistributionPoints],
  [x509.id_ce_certificatePolicies, x509.CertificatePolicies],
  [x509.id_ce_nameConstraints, x509.NameConstraints],
  [x509.id_ce_policyConstraints, x509.PolicyConstraints],
  [x509.id_ce_policyMappings, x509.PolicyMappings],
  [x509.id_ce_inhibitAnyPolicy, x509.InhibitAnyPolicy],
  [x509.id_ce_subjectKeyIdentifier, x509.SubjectKeyIdentifier],
  [x509.id_ce_authorityKeyIdentifier, x509.AuthorityKeyIdentifier],
  [x509.id_pe_authorityInfoAccess, x509.AuthorityInfoAccessSyntax],
]);

/** RFC 5280 section 4.2 forbids marking these as critical, and Go enforces that. */
const neverCritical = [
  x509.id_ce_subjectKeyIdentifier,
  x509.id_ce_authorityKeyIdentifier,
  x509.id_pe_authorityInfoAccess,
];

const unsupportedNames = new Map([
  [x509.id_ce_nameConstraints, "name constraints"],
  [x509.id_ce_policyConstraints, "policy constraints"],
  [x509.id_ce_policyMappings, "policy mappings"],
]);

/** By fingerprint, because anyone can present the public certificates of a trusted CA again and again. */
const known = new Map<string, CertificateFields>();
const knownMax = 64;

/** Throws if the certificate is malformed. */
export function fieldsOf(cert: X509Certificate): CertificateFields {
  const id = cert.fingerprint256;
  const fields = known.get(id) ?? parse(cert);
  // The one that was used longest ago comes first.
  known.delete(id);
  known.set(id, fields);
  if (known.size > knownMax) known.delete(known.keys().next().value as string);
  return fields;
}

function parse(cert: X509Certificate): CertificateFields {
  const parsed = AsnConvert.parse(cert.raw, x509.Certificate);
  const { version, subject, issuer, extensions: listed } = parsed.tbsCertificate;
  const extensions = [...(listed ?? [])];
  const isVersion3 = version === x509.Version.v3;
  if (!(version in x509.Version)) throw new Error("invalid version");
  if (!isVersion3 && extensions.length > 0) throw new Error("extensions need version 3");
  if (cert.serialNumber.startsWith("-")) throw new Error("negative serial number");
  checkCurve(cert, parsed.tbsCertificate.subjectPublicKeyInfo);
  checkDistinguishedName(subject);
  checkDistinguishedName(issuer);

  const values = parseExtensions(extensions);
  const names = [...(values.find((value) => value instanceof x509.SubjectAlternativeName) ?? [])];
  for (const name of names) checkAlternativeName(name);
  const policies = values.find((value) => value instanceof x509.CertificatePolicies);
  if (policies !== undefined) checkPolicies(policies);
  // Node reads the extended usages. It reports none if they are malformed, which would allow all.
  const hasUsages = values.some((value) => value instanceof x509.ExtendedKeyUsage);
  if (hasUsages && cert.keyUsage === undefined) throw new Error("invalid extended key usages");
  const constraints = values.find((value) => value instanceof x509.BasicConstraints);
  const keyUsage = values.find((value) => value instanceof x509.KeyUsage)?.toNumber() ?? 0;
  const pathLengthMax = Number(constraints?.pathLenConstraint ?? Number.POSITIVE_INFINITY);
  if (pathLengthMax < 0) throw new Error("invalid basic constraints");
  const isHandled = (id: string): boolean =>
    id === x509.id_ce_subjectAltName ? names.some(isKnownName) : schemas.has(id);
  return {
    subject: Buffer.from(AsnConvert.serialize(subject)),
    issuer: Buffer.from(AsnConvert.serialize(issuer)),
    isVersion3,
    notBeforeMs: Date.parse(cert.validFrom),
    notAfterMs: Date.parse(cert.validTo),
    isCa: constraints?.cA ?? false,
    pathLengthMax,
    maySignCertificates: keyUsage === 0 || (keyUsage & x509.KeyUsageFlags.keyCertSign) !== 0,
    maySignHandshakes: keyUsage === 0 || (keyUsage & x509.KeyUsageFlags.digitalSignature) !== 0,
    unhandledCritical: extensions.find((it) => it.critical && !isHandled(it.extnID))?.extnID,
    unsupported: extensions.flatMap(({ extnID }) => unsupportedNames.get(extnID) ?? [])[0],
    signatureAlgorithm: parsed.signatureAlgorithm.algorithm,
    signedBytes: new Uint8Array(parsed.tbsCertificateRaw as ArrayBuffer),
    signature: new Uint8Array(parsed.signatureValue),
  };
}

function parseExtensions(extensions: readonly x509.Extension[]): object[] {
  const seen = new Set<string>();
  return extensions.flatMap(({ extnID, critical, extnValue }) => {
    if (seen.has(extnID)) throw new Error(`duplicate extension ${extnID}`);
    seen.add(extnID);
    if (critical && neverCritical.includes(extnID)) {
      throw new Error(`extension ${extnID} incorrectly marked critical`);
    }
    const schema = schemas.get(extnID);
    return schema === undefined ? [] : [AsnConvert.parse(extnValue.buffer, schema)];
  });
}
