/** Parses a member's PEM files. */
import { X509Certificate } from "node:crypto";
import tls from "node:tls";
import { certificatesIn } from "../lib/secrets/pem.ts";
import { authoritiesIn, type KeyPair, loadKeyPair } from "../trust/index.ts";

/** Parses a key pair. Throws if a part is missing or the key does not fit the first certificate. */
export function parseKeyPair([certFile, keyFile]: readonly Buffer[]): KeyPair {
  if (certFile === undefined || keyFile === undefined) throw new Error("no certificate and key");
  const pair = loadKeyPair(certFile, keyFile);
  tls.createSecureContext(pair);
  return pair;
}

/** Every certificate of a bundle. Throws when one is malformed, or there is none. */
export function parseAuthorities([bundle = Buffer.of()]: readonly Buffer[]): readonly string[] {
  for (const pem of certificatesIn(bundle)) new X509Certificate(pem);
  const all = authoritiesIn(bundle);
  // etcd would reject every client. Throw instead, because the file may be half written.
  if (all.length === 0) throw new Error("no certificate in the trusted CA file");
  return all.map(String);
}
