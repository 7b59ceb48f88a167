/** PEM files as Go's tls.X509KeyPair and etcd's NewCertPool read them. */
import crypto, { X509Certificate } from "node:crypto";
import tls from "node:tls";
import { certificatesIn, checkKeyPair, readPem } from "../lib/secrets/pem.ts";
import type { KeyPair } from "./types.ts";

/** Parses a key pair. Throws if a part is missing or the key does not fit the first certificate. */
export function parseKeyPair([certFile, keyFile]: readonly Buffer[]): KeyPair {
  if (certFile === undefined || keyFile === undefined) throw new Error("no certificate and key");
  const [cert, key] = [readPem(certFile), readPem(keyFile)];
  checkKeyPair(cert, key, crypto);
  tls.createSecureContext({ cert, key });
  return { cert, key };
}

/** Every certificate of a bundle. Throws when one is malformed, or there is none. */
export function parseAuthorities([bundle]: readonly Buffer[]): readonly string[] {
  const all = bundle === undefined ? [] : certificatesIn(readPem(bundle));
  // etcd would reject every client. Throw instead, because the file may be half written.
  if (all.length === 0) throw new Error("no certificate in the trusted CA file");
  for (const pem of all) new X509Certificate(pem);
  return all;
}
