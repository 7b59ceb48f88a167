// A certificate whose fields can be changed before it is signed (RFC 5280 section 4.1).

import { createHash } from "node:crypto";
import { bitString, integer, item, objectId, sequence, time } from "../../../../rigs/tls/der.ts";
import { type KeyName, keysOf, type SignatureScheme, signerOf } from "./keys.ts";

export const extensionIds = {
  subjectKeyId: "2.5.29.14",
  keyUsage: "2.5.29.15",
  names: "2.5.29.17",
  basicConstraints: "2.5.29.19",
  nameConstraints: "2.5.29.30",
  distributionPoints: "2.5.29.31",
  policies: "2.5.29.32",
  policyMappings: "2.5.29.33",
  authorityKeyId: "2.5.29.35",
  policyConstraints: "2.5.29.36",
  extendedKeyUsage: "2.5.29.37",
  inhibitAnyPolicy: "2.5.29.54",
  authorityInfo: "1.3.6.1.5.5.7.1.1",
  netscapeType: "2.16.840.1.113730.1.1",
  unknown: "1.3.6.1.4.1.32473.1",
};

export type ExtensionName = keyof typeof extensionIds;

export interface Extension {
  readonly value: Buffer;
  readonly critical?: boolean;
  readonly isRepeated?: boolean;
}

export interface Certificate {
  version: number;
  /** An INTEGER. */
  serial: Buffer;
  subject: Buffer;
  key: KeyName;
  /** Undefined if it signs itself. */
  issuer: Certificate | undefined;
  /** These two replace the issuer's own. */
  issuerName?: Buffer;
  signingKey?: KeyName;
  signature: SignatureScheme;
  notBefore: Date;
  notAfter: Date;
  /** GeneralNames. */
  alternativeNames: Buffer[];
  /** They replace those that come from the keys and the alternative names. Undefined leaves one out. */
  extensions: Partial<Record<ExtensionName, Extension | undefined>>;
}

export const inDays = (days: number): Date => new Date(Date.now() + days * 86_400_000);

export const stringTags = {
  utf8: 0x0c,
  numeric: 0x12,
  printable: 0x13,
  teletex: 0x14,
  ia5: 0x16,
  universal: 0x1c,
  bmp: 0x1e,
};

export const attribute = (id: string, value: Buffer): Buffer => sequence(objectId(id), value);

export const nameWith = (commonName: Buffer): Buffer =>
  sequence(item(0x31, attribute("2.5.4.3", commonName)));

export const distinguishedName = (commonName: string, tag = stringTags.utf8): Buffer =>
  nameWith(item(tag, Buffer.from(commonName)));

export const dnsName = (name: string): Buffer => item(0x82, Buffer.from(name));
export const uri = (text: string): Buffer => item(0x86, Buffer.from(text));
export const ipAddress = (hex: string): Buffer => item(0x87, Buffer.from(hex, "hex"));

export const keyUsageBits = { digitalSignature: 0x80, keyEncipherment: 0x20, keyCertSign: 0x04 };

export const keyUsage = (bits: number): Extension => ({
  value: bitString(Buffer.of(bits)),
  critical: true,
});

export const usageIds = { server: "1.3.6.1.5.5.7.3.1", client: "1.3.6.1.5.5.7.3.2" };

export const extendedKeyUsage = (...ids: string[]): Extension => ({
  value: sequence(...ids.map(objectId)),
});

const isTrue = item(0x01, Buffer.of(0xff));

export const caConstraints = (...pathLength: Buffer[]): Extension => ({
  value: sequence(isTrue, ...pathLength),
  critical: true,
});

const sha1 = (text: string): Buffer => createHash("sha1").update(text).digest();

export const serialOf = (owner: string): Buffer => integer(sha1(owner).toString("hex", 0, 8));

/** An ordinary CA. Its name also determines its key and its serial number. */
export function newAuthority(owner: string, issuer?: Certificate): Certificate {
  return {
    version: 3,
    serial: serialOf(owner),
    subject: distinguishedName(owner),
    key: { owner, type: "P-256" },
    issuer,
    signature: { hash: "sha256" },
    notBefore: inDays(-2),
    notAfter: inDays(2),
    alternativeNames: [],
    extensions: { basicConstraints: caConstraints(), keyUsage: keyUsage(keyUsageBits.keyCertSign) },
  };
}

/** An ordinary certificate for both a server and a client. */
export function newLeaf(issuer: Certificate, host: string): Certificate {
  const extensions = {
    basicConstraints: { value: sequence(), critical: true },
    keyUsage: keyUsage(keyUsageBits.digitalSignature | keyUsageBits.keyEncipherment),
    extendedKeyUsage: extendedKeyUsage(usageIds.server, usageIds.client),
  };
  return { ...newAuthority("leaf", issuer), alternativeNames: [dnsName(host)], extensions };
}

export function encodeCertificate(cert: Certificate): Buffer {
  const issuer = cert.issuer ?? cert;
  const signer = signerOf(cert.signingKey ?? issuer.key, cert.signature);
  const extensions = Object.entries({
    subjectKeyId: { value: item(0x04, sha1(cert.key.owner)) },
    authorityKeyId: { value: sequence(item(0x80, sha1(issuer.key.owner))) },
    ...(cert.alternativeNames.length > 0 && {
      names: { value: sequence(...cert.alternativeNames) },
    }),
    ...cert.extensions,
  }).flatMap(([name, extension]) => encodeExtension(name as ExtensionName, extension));
  const signed = sequence(
    ...(cert.version === 1 ? [] : [item(0xa0, integer(String(cert.version - 1)))]),
    cert.serial,
    signer.algorithm,
    cert.issuerName ?? issuer.subject,
    sequence(time(cert.notBefore), time(cert.notAfter)),
    cert.subject,
    keysOf(cert.key).publicKey.export({ type: "spki", format: "der" }),
    ...(extensions.length === 0 ? [] : [item(0xa3, sequence(...extensions))]),
  );
  return sequence(signed, signer.algorithm, bitString(signer.sign(signed)));
}

function encodeExtension(name: ExtensionName, extension: Extension | undefined): Buffer[] {
  if (extension === undefined) return [];
  const flag = extension.critical ? [isTrue] : [];
  const encoded = sequence(objectId(extensionIds[name]), ...flag, item(0x04, extension.value));
  return extension.isRepeated ? [encoded, encoded] : [encoded];
}
