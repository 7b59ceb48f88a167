// What the two ends of a handshake are given. It starts ordinary, and oddities change it.

import { writeText } from "../../../../rigs/tls/certificates.ts";
import { type Certificate, encodeCertificate, newAuthority, newLeaf } from "./certificate.ts";
import type { DifferenceName } from "./differences.ts";
import { keysOf } from "./keys.ts";

export interface Block {
  readonly label: string;
  readonly bytes: Buffer;
}

/** The steps by which a file is written, in their order. */
export interface FileForm {
  readonly blocks?: (blocks: Block[]) => Block[];
  readonly text?: (pem: string) => string;
  readonly encoding?: BufferEncoding;
}

export type FileName = "ca" | "cert" | "key";

export interface Oddity {
  readonly name: string;
  /** Go and OpenSSL each judge these apart from one another. */
  readonly aspect: "chain" | "host" | "access" | `${FileName} file`;
  /** Set if Quoin may refuse it although Go accepts it. */
  readonly difference?: DifferenceName | undefined;
  /** Set if a member must refuse such a client, whatever Go and the release do. */
  readonly locksOut?: boolean;
  /** Set if the release dies when it refuses this. It is then asked only about what Quoin accepts. */
  readonly crashesRelease?: boolean;
  apply(setup: Setup): void;
}

/** Like the orders of e2e/tools/tls-peer. An end without `host` does not verify its server. */
export interface Files {
  readonly certFile?: string;
  readonly keyFile?: string;
  readonly trustedCaFile?: string;
  readonly crlFile?: string | undefined;
  readonly allowedCns?: readonly string[];
  readonly allowedHostnames?: readonly string[];
  readonly host?: string;
  readonly maxVersion: "TLSv1.2" | "TLSv1.3";
  readonly raw?: { readonly chain: readonly string[]; readonly key: string };
}

export interface Ends {
  /** Presents the drawn chain without reading it. */
  readonly rawHolder: Files;
  /** Loads the drawn chain from its files. */
  readonly holder: Files;
  /** Has the drawn CAs, and ordinary files of its own. */
  readonly verifier: Files & { readonly trustedCaFile: string; readonly host: string };
}

export const ordinaryHost = "one.etcd.test";

export class Setup {
  readonly root = newAuthority("root");
  readonly leaf = newLeaf(this.root, ordinaryHost);
  /** What follows the leaf. */
  presented: Certificate[] = [];
  trusted = [this.root];
  host = ordinaryHost;
  allowedCns: string[] = [];
  allowedHostnames: string[] = [];
  maxVersion: Files["maxVersion"] = "TLSv1.3";
  revocationFile: (() => Buffer | string) | undefined;
  readonly forms: Record<FileName, FileForm[]> = { ca: [], cert: [], key: [] };
  #intermediate: Certificate | undefined;

  constructor(oddities: readonly Oddity[]) {
    for (const oddity of oddities) oddity.apply(this);
  }

  /** The first use puts it between the root and the leaf. */
  get intermediate(): Certificate {
    this.#intermediate ??= this.addIntermediate("intermediate");
    return this.#intermediate;
  }

  /** Puts a new CA directly above the leaf. */
  addIntermediate(name: string): Certificate {
    const ca = newAuthority(name, this.leaf.issuer);
    this.leaf.issuer = ca;
    this.presented.unshift(ca);
    return ca;
  }

  write(folder: string): Ends {
    // ECDSA signatures are random, so a certificate that stands in two places is signed once.
    const all = new Set([this.leaf, ...this.presented, ...this.trusted]);
    const signed = new Map([...all].map((cert) => [cert, encodeCertificate(cert)]));
    const blocksOf = (certs: Certificate[]): Block[] =>
      certs.map((cert) => ({ label: "CERTIFICATE", bytes: signed.get(cert)! }));
    const chain = blocksOf([this.leaf, ...this.presented]);
    const key = keyBlock(this.leaf);
    const write = (name: FileName, blocks: Block[]): string =>
      writeText(folder, name, inForms(blocks, this.forms[name]));
    const trustedCaFile = write("ca", blocksOf(this.trusted));
    const { host, maxVersion, allowedCns, allowedHostnames } = this;
    const base64 = ({ bytes }: Block): string => bytes.toString("base64");
    return {
      rawHolder: { raw: { chain: chain.map(base64), key: base64(key) }, maxVersion },
      holder: { certFile: write("cert", chain), keyFile: write("key", [key]), maxVersion },
      verifier: {
        certFile: writeText(folder, "own-cert", ownCertificate),
        keyFile: writeText(folder, "own-key", pem(keyBlock(own))),
        trustedCaFile,
        crlFile: this.revocationFile && writeText(folder, "crl", this.revocationFile()),
        allowedCns,
        allowedHostnames,
        host,
        maxVersion,
      },
    };
  }
}

export const keyBlock = ({ key }: Certificate): Block => ({
  label: "PRIVATE KEY",
  bytes: keysOf(key).privateKey.export({ type: "pkcs8", format: "der" }),
});

export function pem({ label, bytes }: Block): string {
  const lines = bytes.toString("base64").replace(/.{1,64}/g, "$&\n");
  return `-----BEGIN ${label}-----\n${lines}-----END ${label}-----\n`;
}

function inForms(ordinary: Block[], forms: readonly FileForm[]): Buffer {
  const blocks = forms.reduce((before, form) => form.blocks?.(before) ?? before, ordinary);
  const text = forms.reduce(
    (before, form) => form.text?.(before) ?? before,
    blocks.map(pem).join(""),
  );
  return Buffer.from(text, forms.findLast((form) => form.encoding)?.encoding);
}

const own = newAuthority("verifier");
own.extensions = {};
const ownCertificate = pem({ label: "CERTIFICATE", bytes: encodeCertificate(own) });
