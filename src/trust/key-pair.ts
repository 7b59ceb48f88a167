/** Loads a program's own certificate and key, as Go's tls.X509KeyPair does. */
import type { KeyObject } from "node:crypto";
import { encodePem, pemBlocks, pemProblem, privateKeyIn } from "../lib/secrets/pem.ts";
import { keyWeakness } from "./algorithms.ts";
import { describe } from "./names.ts";
import { nodeCrypto } from "./node.ts";

/** A certificate with its intermediates, and its key. Both are PEM in the form that OpenSSL reads. */
export interface KeyPair {
  readonly cert: Buffer;
  readonly key: Buffer;
}

/**
 * Throws, in the wording of Go's crypto/tls, if an input has no PEM data or the key does not match
 * the first certificate. OpenSSL itself accepts a pair of different key types and then fails every
 * handshake. Also throws if the key is weak.
 */
export function loadKeyPair(certFile: Uint8Array, keyFile: Uint8Array): KeyPair {
  const chain = pemBlocks(certFile).filter(
    ({ label, isIntact, standsAlone }) =>
      isIntact && standsAlone && /^(X509 )?CERTIFICATE$/.test(label),
  );
  if (chain[0] === undefined) {
    throw new Error("tls: failed to find any PEM data in certificate input");
  }
  const key = parseKey(keyFile);
  const leaf = new (nodeCrypto().X509Certificate)(encodePem(chain[0]));
  if (leaf.publicKey.asymmetricKeyType !== key.asymmetricKeyType) {
    throw new Error("tls: private key type does not match public key type");
  }
  if (!leaf.checkPrivateKey(key)) throw new Error("tls: private key does not match public key");
  const weakness = keyWeakness(leaf);
  if (weakness !== undefined) throw new Error(`tls: ${describe(leaf)} ${weakness}`);
  return {
    cert: Buffer.from(chain.map(encodePem).join("")),
    key: Buffer.from(key.export({ type: "pkcs8", format: "pem" })),
  };
}

/** Like Go, it tries every format, whichever one the block's label names. */
function parseKey(file: Uint8Array): KeyObject {
  const block = privateKeyIn(file);
  if (block === undefined) throw new Error("tls: failed to find any PEM data in key input");
  const problem = pemProblem(file, "key");
  if (problem !== undefined) throw new Error(`tls: failed to parse private key: it ${problem}`);
  let cause: unknown;
  for (const type of ["pkcs8", "pkcs1", "sec1"] as const) {
    try {
      return nodeCrypto().createPrivateKey({ key: block.bytes, format: "der", type });
    } catch (error) {
      cause = error;
    }
  }
  throw new Error("tls: failed to parse private key", { cause });
}
