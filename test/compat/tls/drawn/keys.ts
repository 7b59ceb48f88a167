// Keys of many types, and their signatures.

import { constants, generateKeyPairSync, type KeyObject, sign } from "node:crypto";
import { integer, item, objectId, sequence } from "../../../../rigs/tls/der.ts";

const curve = (namedCurve: string) => () => generateKeyPairSync("ec", { namedCurve });
const rsa = (modulusLength: number) => () => generateKeyPairSync("rsa", { modulusLength });

const generators = {
  "P-224": curve("P-224"),
  "P-256": curve("P-256"),
  "P-384": curve("P-384"),
  "P-521": curve("P-521"),
  secp256k1: curve("secp256k1"),
  "RSA-1024": rsa(1024),
  "RSA-2048": rsa(2048),
  Ed25519: () => generateKeyPairSync("ed25519"),
  Ed448: () => generateKeyPairSync("ed448"),
};

/** The comparison does not draw these, because they take seconds to generate. */
const slowGenerators = { "RSA-4096": rsa(4096) };

export type KeyType = keyof typeof generators | keyof typeof slowGenerators;
export const keyTypes = Object.keys(generators) as KeyType[];

export interface KeyName {
  readonly owner: string;
  readonly type: KeyType;
}

interface KeyPair {
  readonly publicKey: KeyObject;
  readonly privateKey: KeyObject;
}

const generated = new Map<string, KeyPair>();

/** The same name gives the same keys, because RSA keys are slow to generate. */
export function keysOf({ owner, type }: KeyName): KeyPair {
  const name = `${owner} ${type}`;
  const keys = generated.get(name) ?? { ...generators, ...slowGenerators }[type]();
  generated.set(name, keys);
  return keys;
}

const hashes = {
  sha1: { rsa: "1.2.840.113549.1.1.5", ec: "1.2.840.10045.4.1" },
  sha224: { rsa: "1.2.840.113549.1.1.14", ec: "1.2.840.10045.4.3.1" },
  sha256: { rsa: "1.2.840.113549.1.1.11", ec: "1.2.840.10045.4.3.2" },
  sha384: { rsa: "1.2.840.113549.1.1.12", ec: "1.2.840.10045.4.3.3" },
  sha512: { rsa: "1.2.840.113549.1.1.13", ec: "1.2.840.10045.4.3.4" },
};

export const hashNames = Object.keys(hashes) as (keyof typeof hashes)[];

export interface SignatureScheme {
  readonly hash: keyof typeof hashes;
  /** If set, an RSA key signs with PSS, SHA-256 and a salt of this length. */
  readonly pssSaltBytes?: number;
}

interface Signer {
  /** An AlgorithmIdentifier. */
  readonly algorithm: Buffer;
  sign(bytes: Buffer): Buffer;
}

export function signerOf(name: KeyName, { hash, pssSaltBytes }: SignatureScheme): Signer {
  const key = keysOf(name).privateKey;
  if (name.type.startsWith("Ed")) {
    const algorithm = sequence(objectId(name.type === "Ed448" ? "1.3.101.113" : "1.3.101.112"));
    return { algorithm, sign: (bytes) => sign(null, bytes, key) };
  }
  const isRsa = name.type.startsWith("RSA");
  if (isRsa && pssSaltBytes !== undefined) {
    const padded = { key, padding: constants.RSA_PKCS1_PSS_PADDING, saltLength: pssSaltBytes };
    return { algorithm: pss(pssSaltBytes), sign: (bytes) => sign("sha256", bytes, padded) };
  }
  const algorithm = isRsa
    ? sequence(objectId(hashes[hash].rsa), item(0x05))
    : sequence(objectId(hashes[hash].ec));
  return { algorithm, sign: (bytes) => sign(hash, bytes, key) };
}

/** RFC 4055 section 3.1. */
function pss(saltBytes: number): Buffer {
  const sha256 = sequence(objectId("2.16.840.1.101.3.4.2.1"), item(0x05));
  const parameters = sequence(
    item(0xa0, sha256),
    item(0xa1, sequence(objectId("1.2.840.113549.1.1.8"), sha256)),
    item(0xa2, integer(saltBytes.toString(16))),
  );
  return sequence(objectId("1.2.840.113549.1.1.10"), parameters);
}
