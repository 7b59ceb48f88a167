/** The certificates that a program trusts. As in Go, they need not be self-signed. */
import type { X509Certificate } from "node:crypto";
import { encodePem, type PemFile, pemBlocks } from "../lib/secrets/pem.ts";
import { nodeCrypto } from "./node.ts";

/** Parses them on first use, so a program whose peers satisfy OpenSSL never does. */
export class Authorities {
  readonly #read: () => readonly string[];
  #certificates: readonly X509Certificate[] | undefined;
  #hasRing: boolean | undefined;

  /** `read` returns the same PEM texts that OpenSSL was given. */
  constructor(read: () => readonly string[]) {
    this.#read = read;
  }

  get certificates(): readonly X509Certificate[] {
    this.#certificates ??= this.#read().flatMap(authoritiesIn);
    return this.#certificates;
  }

  /** Whether some of them may have signed each other, so that following their issuers has no end. */
  get hasRing(): boolean {
    this.#hasRing ??= formRing(this.certificates.filter((ca) => !ca.checkIssued(ca)));
    return this.#hasRing;
  }
}

/** OpenSSL ignores case and some spaces when it compares names. */
const folded = (name: string | undefined): string =>
  (name ?? "").toLowerCase().replace(/[\s\\]/g, "");

/** Takes away those whose issuer is not among the others. A ring is what never goes. */
function formRing(cas: readonly X509Certificate[]): boolean {
  const left = cas.filter((ca) =>
    cas.some((other) => other !== ca && folded(other.subject) === folded(ca.issuer)),
  );
  return left.length > 0 && (left.length === cas.length || formRing(left));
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
