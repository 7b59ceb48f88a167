/** Loads a program's own certificate and key, as Go's tls.X509KeyPair does. */
import type { KeyObject } from "node:crypto";
import { encodePem, pemBlocks, pemProblem, privateKeyIn } from "../lib/secrets/pem.ts";
import { firstWeakKey } from "./algorithms.ts";
import { authoritiesIn } from "./authorities.ts";
import { nodeCrypto } from "./node.ts";

/** A certificate with its intermediates, and its key. Both are PEM in the form that OpenSSL reads. */
export interface KeyPair {
  readonly cert: Buffer;
  readonly key: Buffer;
}

/** The message has the wording of Go's crypto/tls. */
export class KeyPairError extends Error {
  constructor(reason: string, options?: ErrorOptions) {
    super(`tls: ${reason}`, options);
  }
}

/**
 * Throws KeyPairError if an input has no PEM data or the key does not match
 * the first certificate. OpenSSL itself accepts a pair of different key types and then fails every
 * handshake. Also throws if a certificate has a weak key, which OpenSSL refuses without naming it.
 */
export function loadKeyPair(certFile: Uint8Array, keyFile: Uint8Array): KeyPair {
  // OpenSSL also takes an older label, which counts here only for intermediates.
  const blocks = pemBlocks(certFile).filter(
    ({ label, isIntact, standsAlone }) =>
      isIntact && standsAlone && /^(X509 )?CERTIFICATE$/.test(label),
  );
  const first = blocks.find(({ label }) => label === "CERTIFICATE");
  if (first === undefined)
    throw new KeyPairError("failed to find any PEM data in certificate input");
  const leafPem = encodePem(first);
  const intermediatesPem = blocks
    .slice(blocks.indexOf(first) + 1)
    .map(encodePem)
    .join("");
  const key = parseKey(keyFile);
  const leaf = new (nodeCrypto().X509Certificate)(leafPem);
  if (leaf.publicKey.asymmetricKeyType !== key.asymmetricKeyType) {
    throw new KeyPairError("private key type does not match public key type");
  }
  if (!leaf.checkPrivateKey(key)) throw new KeyPairError("private key does not match public key");
  const weakKey = firstWeakKey([leaf, ...authoritiesIn(intermediatesPem)]);
  if (weakKey !== undefined) throw new KeyPairError(weakKey);
  return {
    cert: Buffer.from(leafPem + intermediatesPem),
    key: Buffer.from(key.export({ type: "pkcs8", format: "pem" })),
  };
}

/** Like Go, it tries every format, whichever one the block's label names. */
function parseKey(file: Uint8Array): KeyObject {
  const block = privateKeyIn(file);
  if (block === undefined) throw new KeyPairError("failed to find any PEM data in key input");
  const problem = pemProblem(file, "key");
  if (problem !== undefined) throw new KeyPairError(`failed to parse private key: it ${problem}`);
  let cause: unknown;
  for (const type of ["pkcs8", "pkcs1", "sec1"] as const) {
    try {
      return nodeCrypto().createPrivateKey({ key: block.bytes, format: "der", type });
    } catch (error) {
      cause = error;
    }
  }
  throw new KeyPairError("failed to parse private key", { cause });
}
