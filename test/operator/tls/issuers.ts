/** Models the other issuers of certificates: the user and cert-manager. */

import type { IssuerRef, KubeObject, Secret } from "../../../src/operator/types/index.ts";
import { type Issued, issueLeaf, makeAuthority } from "../../../src/pki/index.ts";

const yearMs = 365 * 86_400_000;
const base64 = (text: string): string => Buffer.from(text, "utf8").toString("base64");

export class Issuer {
  readonly #authorities = new Map<string, Issued>();
  readonly #times;

  constructor(nowMs: number) {
    this.#times = { notBefore: new Date(nowMs - 1), notAfter: new Date(nowMs + 10 * yearMs) };
  }

  /** A Secret with a certificate of 90 days for these names. */
  issue(name: string, hosts: readonly string[], nowMs: number, by = "somebody else's"): Secret {
    const ca = this.#authorities.get(by) ?? makeAuthority({ ...this.#times, commonName: by });
    this.#authorities.set(by, ca);
    const leaf = issueLeaf(ca, {
      notBefore: new Date(nowMs),
      notAfter: new Date(nowMs + 90 * 86_400_000),
      commonName: name,
      hosts,
      usages: ["server", "client"],
    });
    return {
      apiVersion: "v1",
      kind: "Secret",
      type: "kubernetes.io/tls",
      metadata: { name, namespace: "ns" },
      data: {
        "tls.crt": base64(leaf.cert),
        "tls.key": base64(leaf.key),
        "ca.crt": base64(ca.cert),
      },
    };
  }

  /** The Secret that cert-manager would create for a Certificate. */
  fulfil(order: KubeObject, nowMs: number): Secret {
    const spec = order.spec as { secretName: string; dnsNames?: string[]; issuerRef: IssuerRef };
    return this.issue(spec.secretName, spec.dnsNames ?? [], nowMs, spec.issuerRef.name);
  }
}
