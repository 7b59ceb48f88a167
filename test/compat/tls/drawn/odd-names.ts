// Oddities of host names, allowed names and revocation lists.

import { asPem, ecdsaWithSha256, revocationEntries } from "../../../../rigs/tls/certificates.ts";
import { bitString, integer, sequence } from "../../../../rigs/tls/der.ts";
import { distinguishedName, dnsName, ipAddress, serialOf } from "./certificate.ts";
import { type Oddity, ordinaryHost, type Setup } from "./setup.ts";

/** A certificate's DNS name, and the hosts that are dialled with it. */
const dnsHosts: Record<string, string[]> = {
  [ordinaryHost]: [
    "one.etcd.test.",
    "ONE.etcd.TEST",
    "two.etcd.test",
    "one",
    "etcd.test",
    ".etcd.test",
    "one.etcd.test..",
  ],
  "ONE.Etcd.test": [ordinaryHost, "one.etcd.test."],
  "one.etcd.test.": [ordinaryHost, "one.etcd.test."],
  "*.etcd.test": [
    ordinaryHost,
    "one.etcd.test.",
    "etcd.test",
    "a.one.etcd.test",
    "my_host.etcd.test",
    "-one.etcd.test",
    "a b.etcd.test",
    "*.etcd.test",
  ],
  "*.test": ["one.test", "one.test.", "test", ordinaryHost],
  "*.my_zone.test": ["one.my_zone.test"],
  "*": ["one", "*"],
  "o*.etcd.test": [ordinaryHost],
  "one.*.test": [ordinaryHost],
  "*.*.test": [ordinaryHost],
  "a.test, DNS:one.etcd.test": [ordinaryHost, "one.etcd.test."],
  "one.etcd.test\0.else.test": [ordinaryHost],
  "kube.test": ["\u212aube.test"],
  "127.0.0.1": ["127.0.0.1", "127.0.0.1."],
  localhost: ["localhost", "localhost.", "127.0.0.1"],
};

/** The same for an address, in hexadecimal. */
const ipHosts: Record<string, string[]> = {
  "7f000001": [
    "127.0.0.1",
    "127.0.0.2",
    "::ffff:127.0.0.1",
    "::ffff:7f00:1",
    "::127.0.0.1",
    "127.0.0.1.",
    "localhost",
  ],
  // Only Go before 1.27 takes it for 127.0.0.1, so test/trust/chain.test.ts has that case.
  "00000000000000000000ffff7f000001": ["::ffff:127.0.0.1"],
  "00000000000000000000000000000001": ["::1", "[::1]", "0:0:0:0:0:0:0:1", "::2"],
};

const hostsOf = (hosts: Record<string, string[]>, encode: (name: string) => Buffer): Oddity[] =>
  Object.entries(hosts).flatMap(([name, dialled]) =>
    dialled.map((host) => ({
      name: `${JSON.stringify(name)} dialled as ${host}`,
      aspect: "host",
      apply(setup) {
        setup.leaf.alternativeNames[0] = encode(name);
        setup.host = host;
      },
    })),
  );

const onlyCommonName: Oddity = {
  name: "the host only as the common name",
  aspect: "host",
  apply({ leaf, host }) {
    leaf.alternativeNames.shift();
    leaf.subject = distinguishedName(host);
  },
};

/** It has no valid signature, because neither etcd nor Quoin checks that. */
function listOf(issuer: Buffer, ...serials: Buffer[]): Buffer {
  const entries = revocationEntries(issuer, serials);
  return sequence(entries, ecdsaWithSha256, bitString(Buffer.of(0)));
}

const strangersList = (...serials: Buffer[]): Buffer =>
  listOf(distinguishedName("stranger"), ...serials);
const issuersList = ({ leaf }: Setup, ...serials: Buffer[]): Buffer =>
  listOf(leaf.issuerName ?? (leaf.issuer ?? leaf).subject, ...serials);

const revoking = (
  name: string,
  file: (setup: Setup) => Buffer | string,
  locksOut = false,
): Oddity => ({
  name,
  aspect: "access",
  locksOut,
  apply(setup) {
    setup.revocationFile = () => file(setup);
  },
});

const allowing = (field: "allowedCns" | "allowedHostnames", allowed: string[]): Oddity => ({
  name: `${field} ${allowed.join(" ")}`,
  aspect: "access",
  apply: (setup) =>
    Object.assign(setup, { allowedCns: [], allowedHostnames: [], [field]: allowed }),
});

export const oddHosts: Oddity[] = [
  ...hostsOf(dnsHosts, dnsName),
  ...hostsOf(ipHosts, ipAddress),
  onlyCommonName,
];

/** It counts only if the client presents the intermediate. */
export const intermediateRevoked = revoking("the intermediate is revoked", ({ root }) =>
  listOf(root.subject, serialOf("intermediate")),
);

export const oddAccess: Oddity[] = [
  allowing("allowedCns", ["other", "leaf"]),
  allowing("allowedCns", ["LEAF"]),
  allowing("allowedHostnames", ["other.example", ordinaryHost]),
  allowing("allowedHostnames", [`${ordinaryHost}.`]),
  allowing("allowedHostnames", ["other.example"]),
  revoking("another is revoked", (setup) => issuersList(setup, integer("99"))),
  revoking("another is revoked, in PEM", (setup) => asPem(issuersList(setup, integer("99")))),
  revoking("the leaf is revoked", (setup) => issuersList(setup, setup.leaf.serial), true),
  intermediateRevoked,
  revoking("a stranger's first list has the serial", ({ leaf }) => strangersList(leaf.serial)),
  revoking("a stranger's second list has the serial", (setup) =>
    [issuersList(setup), strangersList(setup.leaf.serial)].map(asPem).join(""),
  ),
  revoking(
    "a second list is cut off",
    (setup) => [issuersList(setup), strangersList().subarray(0, 30)].map(asPem).join(""),
    true,
  ),
  revoking(
    "a second list revokes the leaf",
    (setup) => [strangersList(), issuersList(setup, setup.leaf.serial)].map(asPem).join(""),
    true,
  ),
];
