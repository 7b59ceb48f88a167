/** What Go's parser refuses in keys, names and policies, and ours lets pass. Each check throws the reason. */
import type { X509Certificate } from "node:crypto";
import type * as x509 from "@peculiar/asn1-x509";
import { isAddress } from "./names.ts";

const ascii = /^\p{ASCII}*$/u;

/** Go adds `*` and `&` to the characters of X.680, because real certificates have them. */
const printable = /^[A-Za-z\d '()+,\-./:=?*&]*$/;

/** A NumericString in hexadecimal, with its tag and length. The parser has no field for that type. */
const numeric = /^12..(3\d|20)*$/;

const ellipticKeyId = "1.2.840.10045.2.1";
const curves = ["secp224r1", "prime256v1", "secp384r1", "secp521r1"];

export function checkCurve(cert: X509Certificate, key: x509.SubjectPublicKeyInfo): void {
  if (key.algorithm.algorithm !== ellipticKeyId) return;
  const curve = cert.publicKey.asymmetricKeyDetails?.namedCurve ?? "";
  if (!curves.includes(curve)) throw new Error("unsupported elliptic curve");
}

export function checkDistinguishedName(name: x509.Name): void {
  for (const { value } of [...name].flatMap((part) => [...part])) {
    const { printableString = "", ia5String = "", anyValue } = value;
    const isKnownType = !anyValue || numeric.test(Buffer.from(anyValue).toString("hex"));
    if (!isKnownType) throw new Error("unsupported string type in a name");
    if (!printable.test(printableString)) throw new Error("invalid PrintableString");
    if (!ascii.test(ia5String)) throw new Error("invalid IA5String");
  }
}

export function checkAlternativeName(name: x509.GeneralName): void {
  const { iPAddress: address, uniformResourceIdentifier: uri } = name;
  const text = name.dNSName ?? name.rfc822Name ?? uri ?? "";
  if (!ascii.test(text)) throw new Error("an alternative name is not ASCII");
  if (address !== undefined && !isAddress(address)) throw new Error("cannot parse an IP address");
  if (uri !== undefined && !isUri(uri)) throw new Error(`cannot parse URI ${JSON.stringify(uri)}`);
}

/** Whether it is one of the four kinds that Go reads. */
export const isKnownName = (name: x509.GeneralName): boolean =>
  (name.dNSName ?? name.rfc822Name ?? name.uniformResourceIdentifier ?? name.iPAddress) !==
  undefined;

/** The parts of RFC 3986 section 3.2: a user, a name without empty labels or an IPv6 address, and a port. */
const label = String.raw`[\w~!$&'()*+,;=-]+`;
const host = String.raw`${label}(\.${label})*|\[[\d.:a-f]+(%25\w+)?\]`;
const hostAndPort = new RegExp(String.raw`^([^@ ]*@)?(${host})?(:\d*)?$`, "i");

function isUri(text: string): boolean {
  const authority = /^(?:[^:/?#]+:)?\/\/([^/?#]*)/.exec(text)?.[1];
  // Go decodes neither a query nor an opaque URI, such as a URN.
  const isOpaque = /^[a-z][a-z\d+.-]*:[^/]/i.test(text);
  const hasWrongEscape = !isOpaque && /^[^?]*%(?![\da-f]{2})/i.test(text);
  return /^(?!:)[ -~]*$/.test(text) && !hasWrongEscape && hostAndPort.test(authority ?? "");
}

export function checkPolicies(policies: x509.CertificatePolicies): void {
  const ids = new Set([...policies].map(({ policyIdentifier }) => policyIdentifier));
  if (ids.size < policies.length) throw new Error("duplicate certificate policy");
}
