// Certificates, keys and revocation lists for tests, as files.

import { createPrivateKey, sign, X509Certificate } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import {
  type Authority,
  type Issued,
  issueLeaf,
  makeAuthority,
  readCertificate,
} from "../../src/pki/index.ts";
import { bitString, integer, objectId, sequence, time } from "./der.ts";

const dayMs = 24 * 3_600_000;
const validity = () => ({
  notBefore: new Date(Date.now() - dayMs),
  notAfter: new Date(Date.now() + 30 * dayMs),
});

export const authority = (commonName: string): Authority =>
  makeAuthority({ commonName, ...validity() });

export interface LeafWishes {
  readonly commonName?: string;
  readonly hosts?: readonly string[];
  readonly usages?: readonly ("server" | "client")[];
  readonly expired?: boolean;
}

/** A leaf certificate, for loopback by default. */
export function leaf(ca: Authority, wishes: LeafWishes = {}): Issued {
  const order = {
    commonName: wishes.commonName ?? "test",
    hosts: wishes.hosts ?? ["127.0.0.1", "localhost"],
    usages: wishes.usages ?? (["server", "client"] as const),
    ...validity(),
  };
  if (!wishes.expired) return issueLeaf(ca, order);
  return issueLeaf(ca, { ...order, notAfter: new Date(Date.now() - dayMs / 2) });
}

/** OpenSSL refuses this leaf of `ca`, because it names another key ID than the CA has. */
export function leafOnlyGoAccepts(ca: Authority, wishes: LeafWishes = {}): Issued {
  const namesake = authority(readCertificate(ca.cert).commonName);
  return leaf({ ...namesake, key: ca.key }, wishes);
}

/** Files `NAME.crt` and `NAME.key`. */
export interface PairFiles {
  readonly certFile: string;
  readonly keyFile: string;
}

export function writePair(folder: string, name: string, pair: Issued): PairFiles {
  const files = { certFile: join(folder, `${name}.crt`), keyFile: join(folder, `${name}.key`) };
  writeFileSync(files.certFile, pair.cert);
  writeFileSync(files.keyFile, pair.key);
  return files;
}

export function writeText(folder: string, name: string, text: string | Uint8Array): string {
  const path = join(folder, name);
  writeFileSync(path, text);
  return path;
}

/** Writes the files of a member that requires certificates of `ca` from clients and peers. */
export function writeMemberTls(folder: string, ca: Authority, pair: Issued) {
  const { certFile, keyFile } = writePair(folder, "member", pair);
  const caFile = writeText(folder, "ca.crt", ca.cert);
  const flags = ["", "peer-"].flatMap((side) => [
    `--${side}cert-file=${certFile}`,
    `--${side}key-file=${keyFile}`,
    `--${side}trusted-ca-file=${caFile}`,
    `--${side}client-cert-auth`,
  ]);
  return { certFile, keyFile, caFile, flags };
}

/** The TLS options of a client that trusts `ca` and presents `pair`. */
export const clientTls = (ca: Authority, pair: Pick<Issued, "cert" | "key">) => ({
  ca: Buffer.from(ca.cert),
  cert: Buffer.from(pair.cert),
  key: Buffer.from(pair.key),
});

export const serialOf = (pair: Issued): string => new X509Certificate(pair.cert).serialNumber;

export const ecdsaWithSha256 = sequence(objectId("1.2.840.10045.4.3.2"));

/** The signed part of a revocation list. The name and the serial numbers are DER. */
export function revocationEntries(issuer: Buffer, serials: readonly Buffer[]): Buffer {
  const now = time(new Date());
  const entries = serials.map((serial) => sequence(serial, now));
  const revoked = entries.length === 0 ? [] : [sequence(...entries)];
  return sequence(integer("1"), ecdsaWithSha256, issuer, now, ...revoked);
}

/** A DER revocation list of the authority (RFC 5280 section 5.1). */
export function revocationList(ca: Authority, serials: readonly string[]): Buffer {
  const list = revocationEntries(subjectOf(new X509Certificate(ca.cert).raw), serials.map(integer));
  return sequence(list, ecdsaWithSha256, bitString(sign("sha256", list, createPrivateKey(ca.key))));
}

export const asPem = (der: Buffer): string =>
  `-----BEGIN X509 CRL-----\n${der.toString("base64")}\n-----END X509 CRL-----\n`;

/** The subject's bytes: the fifth field after the version of a TBSCertificate. */
function subjectOf(certificate: Buffer): Buffer {
  const inside = (at: number): number => at + headOf(certificate, at).head;
  let at = inside(inside(0));
  // version, serial, signature, issuer, validity
  for (let i = 0; i < 5; i++) at += headOf(certificate, at).whole;
  return certificate.subarray(at, at + headOf(certificate, at).whole);
}

function headOf(bytes: Buffer, at: number): { head: number; whole: number } {
  const first = bytes[at + 1] ?? 0;
  if (first < 128) return { head: 2, whole: 2 + first };
  const count = first & 0x7f;
  return { head: 2 + count, whole: 2 + count + bytes.readUIntBE(at + 2, count) };
}
