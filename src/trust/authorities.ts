/** The certificates that a program trusts. As in Go, they need not be self-signed. */
import type { X509Certificate } from "node:crypto";
import { encodePem, type PemFile, pemBlocks } from "../lib/secrets/pem.ts";
import { nodeCrypto } from "./node.ts";

/** Parses them on first use, so a program whose peers satisfy OpenSSL never does. */
export class Authorities {
  readonly #read: () => readonly string[];
  #certificates: readonly X509Certificate[] | undefined;

  /** `read` returns the same PEM texts that OpenSSL was given. */
  constructor(read: () => readonly string[]) {
    this.#read = read;
  }

  get certificates(): readonly X509Certificate[] {
    this.#certificates ??= this.#read().flatMap(authoritiesIn);
    return this.#certificates;
  }
}

/**
 * The well-formed certificates of a bundle, under any label, as etcd reads them. One that carries
 * OpenSSL's trust settings is left out, because those may forbid its use.
 */
export function authoritiesIn(bundle: PemFile): X509Certificate[] {
  return pemBlocks(bundle).flatMap(({ label, bytes, isIntact }) => {
    if (!isIntact) return [];
    try {
      const cert = new (nodeCrypto().X509Certificate)(encodePem({ label: "CERTIFICATE", bytes }));
      return label === "CERTIFICATE" || cert.raw.equals(bytes) ? [cert] : [];
    } catch {
      return [];
    }
  });
}
