/** Finds certificates and keys in PEM files (RFC 7468). */
import { encodingOf, readAnyText, readKeyText } from "../text/text.ts";

/**
 * Accepts every encoding that readKeyText does. Text outside the PEM blocks may be in any encoding.
 */
export const readPem = (file: Uint8Array): Buffer => Buffer.from(readKeyText(file));

/**
 * Decodes a field of a Kubernetes Secret. PEM may be in UTF-16. All else stays as it is, because a
 * password must match its owner's, and a copy its original.
 */
export function secretText(
  data: Readonly<Record<string, string>> | undefined,
  field: string,
): string {
  const bytes = Buffer.from(data?.[field] ?? "", "base64");
  const isPem = ["ca.crt", "tls.crt", "tls.key"].includes(field);
  return isPem && encodingOf(bytes) !== "utf-8" ? readAnyText(bytes) : bytes.toString();
}

/** The certificates, in the file's order. */
export const certificatesIn = (pem: Buffer): string[] =>
  pem.toString("latin1").match(/-----BEGIN CERTIFICATE-----[\s\S]*?-----END CERTIFICATE-----/g) ??
  [];

/** The first private key. The file may also contain curve parameters or certificates. */
const privateKeyIn = (pem: Buffer): string | undefined =>
  /-----BEGIN ([A-Z ]*PRIVATE KEY)-----[\s\S]*?-----END \1-----/.exec(pem.toString("latin1"))?.[0];

/** In PKCS #8, or in OpenSSL's older form. */
const hasPassphrase = (key: string): boolean =>
  /^-----BEGIN ENCRYPTED |^Proc-Type: 4,ENCRYPTED/m.test(key);
const passphraseText = "is protected by a passphrase; remove that with openssl pkey";

/** Why TLS cannot use this file, as a sentence without its subject. Undefined if no reason shows. */
export function pemProblem(pem: Buffer, wanted: "certificate" | "key"): string | undefined {
  if (wanted === "certificate") {
    if (/-----BEGIN [A-Z\d ]*CERTIFICATE-----/.test(pem.toString("latin1"))) return undefined;
    return "holds no certificate in PEM form; openssl x509 converts one from DER";
  }
  const key = privateKeyIn(pem);
  if (key === undefined) return "holds no private key in PEM form";
  return hasPassphrase(key) ? passphraseText : undefined;
}

interface Key {
  readonly asymmetricKeyType?: string | undefined;
}

/** The parts of node:crypto that are needed. The caller passes them in, since lib is pure. */
interface PemCrypto<K extends Key> {
  readonly X509Certificate: new (
    pem: string,
  ) => { readonly publicKey: Key; checkPrivateKey(key: K): boolean };
  createPrivateKey(pem: string): K;
}

/**
 * Throws, in the wording of Go's crypto/tls, if an input has no PEM data or the key does not match
 * the first certificate. OpenSSL itself accepts a pair of different key types and then fails every
 * handshake.
 */
export function checkKeyPair<K extends Key>(cert: Buffer, key: Buffer, tools: PemCrypto<K>): void {
  const [leaf, own] = [certificatesIn(cert)[0], privateKeyIn(key)];
  if (leaf === undefined) throw new Error("tls: failed to find any PEM data in certificate input");
  if (own === undefined) throw new Error("tls: failed to find any PEM data in key input");
  if (hasPassphrase(own)) throw new Error(`tls: failed to parse private key: it ${passphraseText}`);
  const [shown, secret] = [new tools.X509Certificate(leaf), tools.createPrivateKey(own)];
  if (shown.checkPrivateKey(secret)) return;
  const isOfType = shown.publicKey.asymmetricKeyType === secret.asymmetricKeyType;
  const what = isOfType ? "private key" : "private key type";
  throw new Error(`tls: ${what} does not match public key${isOfType ? "" : " type"}`);
}
