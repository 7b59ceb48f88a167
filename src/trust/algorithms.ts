/** The keys and signatures that a path may use: those that Go supports, without the weak ones. */
import type { X509Certificate } from "node:crypto";
import { fieldsOf } from "./certificate.ts";
import { describe } from "./names.ts";
import { nodeCrypto } from "./node.ts";

/** OpenSSL's minimum at Node's security level. */
const rsaBitsMin = 2048;

const strongSignatures = [
  "1.2.840.113549.1.1.11", // RSA with SHA-256
  "1.2.840.113549.1.1.12", // RSA with SHA-384
  "1.2.840.113549.1.1.13", // RSA with SHA-512
  "1.2.840.10045.4.3.2", // ECDSA with SHA-256
  "1.2.840.10045.4.3.3", // ECDSA with SHA-384
  "1.2.840.10045.4.3.4", // ECDSA with SHA-512
  "1.3.101.112", // Ed25519
];

const rsaPss = "1.2.840.113549.1.1.10";

const weakSignatures = new Map([
  ["1.2.840.113549.1.1.4", "MD5"],
  ["1.2.840.113549.1.1.5", "SHA-1"],
  ["1.2.840.10045.4.1", "SHA-1"],
]);

export function hasKnownKey({ publicKey }: X509Certificate): boolean {
  const type = publicKey.asymmetricKeyType;
  return type === "ec" || type === "rsa" || type === "ed25519";
}

export function hasKnownSignature(cert: X509Certificate, issuer: X509Certificate): boolean {
  const { signatureAlgorithm, signedBytes, signature } = fieldsOf(cert);
  if (signatureAlgorithm !== rsaPss) {
    return strongSignatures.includes(signatureAlgorithm) || weakSignatures.has(signatureAlgorithm);
  }
  // Go takes only these three sets of parameters. Trying them spares a parser for the parameters.
  const { constants, verify } = nodeCrypto();
  const key = {
    key: issuer.publicKey,
    padding: constants.RSA_PKCS1_PSS_PADDING,
    saltLength: constants.RSA_PSS_SALTLEN_DIGEST,
  };
  return ["sha256", "sha384", "sha512"].some((hash) => verify(hash, signedBytes, key, signature));
}

/** Why the key is too weak, as a sentence without its subject. */
export function keyWeakness(cert: X509Certificate): string | undefined {
  const bits = modulusBitsOf(cert);
  if (bits === undefined || bits >= rsaBitsMin) return undefined;
  return `has an RSA key of ${bits} bits; replace it with one of at least ${rsaBitsMin} bits`;
}

function modulusBitsOf(cert: X509Certificate): number | undefined {
  try {
    return cert.publicKey.asymmetricKeyDetails?.modulusLength;
  } catch {
    // A CA file may hold a certificate whose type of key OpenSSL does not know.
    return undefined;
  }
}

/** The same as a whole sentence, for the first of these certificates that has a weak key. */
export function firstWeakKey(certificates: readonly X509Certificate[]): string | undefined {
  const weak = certificates.find(keyWeakness);
  return weak && `${describe(weak)} ${keyWeakness(weak)}`;
}

/** Why the signature is too weak, as a sentence without its subject. */
export function signatureWeakness(cert: X509Certificate): string | undefined {
  const hash = weakSignatures.get(fieldsOf(cert).signatureAlgorithm);
  return hash && `is signed with ${hash}; issue it again with SHA-256`;
}
