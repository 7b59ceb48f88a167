// The certificates that strangers and good clients present.

import { bitString, integer, item, objectId, sequence, time } from "../../../rigs/tls/der.ts";
import {
  attribute,
  type Certificate,
  dnsName,
  encodeCertificate,
  inDays,
  ipAddress,
  keyUsage,
  keyUsageBits,
  newAuthority,
  newLeaf,
  serialOf,
  stringTags,
} from "../../compat/tls/drawn/certificate.ts";
import { keyBlock, pem } from "../../compat/tls/drawn/setup.ts";

export interface Pair {
  readonly cert: string;
  readonly key: string;
}

export const pemOf = (cert: Certificate | Buffer): string =>
  pem({ label: "CERTIFICATE", bytes: Buffer.isBuffer(cert) ? cert : encodeCertificate(cert) });

export const pairOf = (leaf: Certificate, ...rest: (Certificate | Buffer)[]): Pair => ({
  cert: [leaf, ...rest].map(pemOf).join(""),
  key: pem(keyBlock(leaf)),
});

export const root = newAuthority("root");
const intermediate = newAuthority("intermediate", root);

export const leafBy = (issuer: Certificate): Certificate => ({
  ...newLeaf(issuer, "localhost"),
  alternativeNames: [dnsName("localhost"), ipAddress("7f000001")],
});

/** OpenSSL refuses this key usage, and Go does not look at it. */
export const onlyForGo = (leaf: Certificate): Certificate => ({
  ...leaf,
  extensions: { ...leaf.extensions, keyUsage: keyUsage(keyUsageBits.keyEncipherment) },
});

/** 27 KB, of 9,000 names. */
const wide = encodeCertificate({
  ...newAuthority("wide"),
  alternativeNames: Array(9000).fill(item(0x88, Buffer.of(0x2a))),
});

/** About the least that OpenSSL reads as a certificate. */
const algorithm = sequence(objectId("1.2.3"));
const noBits = bitString(Buffer.of());
const validity = sequence(time(inDays(0)), time(inDays(1)));
const tiny = sequence(
  sequence(integer("1"), algorithm, sequence(), validity, sequence(), sequence(algorithm, noBits)),
  algorithm,
  noBits,
);

const wrongRoot = newAuthority("wrong root");
const wrongIntermediate = newAuthority("wrong intermediate", wrongRoot);
const stranger = leafBy(wrongIntermediate);
export const revoked = { ...onlyForGo(leafBy(root)), serial: serialOf("revoked") };

const organization = attribute("2.5.4.10", item(stringTags.utf8, Buffer.from("test")));

export const pairs = {
  /** The proxy dials with it too, so it may not have a common name. */
  member: pairOf({ ...leafBy(root), subject: sequence(item(0x31, organization)) }),
  /** The hardest case for a good client: the second check needs its chain. */
  good: pairOf(onlyForGo(leafBy(intermediate)), intermediate),
  wrongCa: pairOf(stranger, wrongIntermediate, wrongRoot),
  wide: pairOf(stranger, wide, wide, wide),
  long: pairOf(stranger, ...Array(300).fill(tiny)),
  expired: pairOf({ ...leafBy(root), notAfter: inDays(-1) }, wide, wide, wide),
  revoked: pairOf(revoked, wide, wide, wide),
  tooLarge: pairOf(stranger, wide, wide, wide, wide),
} satisfies Record<string, Pair>;
