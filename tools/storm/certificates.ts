// The certificates of a round with TLS. The common name of a client's certificate is its user.

import { authority, leaf, writePair, writeText } from "../../rigs/tls/certificates.ts";
import type { Issued } from "../../src/pki/index.ts";

export type User = "root" | "guest";

import type { Identity } from "../../rigs/network/network.ts";

export interface Certificates {
  /** Shared by all members and their proxies. */
  readonly member: Identity;
  readonly users: Readonly<Record<User, Identity>>;
  /** The flags that make a member require certificates of clients and peers. */
  readonly flags: readonly string[];
}

/** Writes the members' files into `folder`. */
export function issueCertificates(folder: string): Certificates {
  const ca = authority("storm");
  const identity = ({ cert, key }: Issued): Identity => ({
    ca: Buffer.from(ca.cert),
    cert: Buffer.from(cert),
    key: Buffer.from(key),
  });
  const user = (commonName: User): Identity =>
    identity(leaf(ca, { commonName, hosts: [], usages: ["client"] }));
  const member = leaf(ca, { commonName: "member" });
  const { certFile, keyFile } = writePair(folder, "member", member);
  const caFile = writeText(folder, "ca.crt", ca.cert);
  return {
    member: identity(member),
    users: { root: user("root"), guest: user("guest") },
    flags: ["", "peer-"].flatMap((side) => [
      `--${side}cert-file=${certFile}`,
      `--${side}key-file=${keyFile}`,
      `--${side}trusted-ca-file=${caFile}`,
      `--${side}client-cert-auth`,
    ]),
  };
}
