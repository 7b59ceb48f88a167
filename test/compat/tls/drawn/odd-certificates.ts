// Oddities of a single certificate. Each is tried in the leaf, in an intermediate and in the root.

import { bitString, integer, item, objectId, sequence } from "../../../../rigs/tls/der.ts";
import {
  attribute,
  type Certificate,
  caConstraints,
  distinguishedName,
  dnsName,
  type Extension,
  type ExtensionName,
  extendedKeyUsage,
  extensionIds,
  inDays,
  ipAddress,
  keyUsage,
  keyUsageBits,
  nameWith,
  stringTags,
  uri,
  usageIds,
} from "./certificate.ts";
import type { DifferenceName } from "./differences.ts";
import { hashNames, keyTypes } from "./keys.ts";
import type { Oddity } from "./setup.ts";

type Change = (cert: Certificate) => unknown;
type Changes = Record<string, Change>;

const set =
  (fields: Partial<Certificate>): Change =>
  (cert) =>
    Object.assign(cert, fields);

const extend =
  (name: ExtensionName, extension: Extension | undefined): Change =>
  (cert) =>
    Object.assign(cert.extensions, { [name]: extension });

const each = <T extends string>(values: readonly T[], entry: (value: T) => [string, Change]) =>
  Object.fromEntries(values.map(entry));

const withoutExtensions = (version: number): Change =>
  set({
    version,
    extensions: { names: undefined, subjectKeyId: undefined, authorityKeyId: undefined },
  });

const issuerOf = (cert: Certificate): Certificate => cert.issuer ?? cert;

const signedWithPss =
  (pssSaltBytes: number): Change =>
  (cert) => {
    issuerOf(cert).key = { ...issuerOf(cert).key, type: "RSA-2048" };
    cert.signature = { hash: "sha256", pssSaltBytes };
  };

const fields: Changes = {
  expired: set({ notAfter: inDays(-1) }),
  "not yet valid": set({ notBefore: inDays(1) }),
  "valid until 9999": set({ notAfter: new Date("9999-12-31T23:59:59Z") }),
  "valid since 1950": set({ notBefore: new Date("1950-01-01T00:00:00Z") }),
  "version 1": (cert) => withoutExtensions(1)(cert),
  "version 3 without extensions": (cert) => withoutExtensions(3)(cert),
  "version 1 with extensions": set({ version: 1 }),
  "version 4": set({ version: 4 }),
  "version 4 without extensions": (cert) => withoutExtensions(4)(cert),
  "serial 0": set({ serial: integer("0") }),
  "long serial": set({ serial: integer("ab".repeat(24)) }),
  "negative serial": set({ serial: item(0x02, Buffer.of(0x81, 1)) }),
  "signed by another key": set({ signingKey: { owner: "forger", type: "P-256" } }),
  "signed with PSS": signedWithPss(32),
  "signed with PSS and a long salt": signedWithPss(64),
  ...each(hashNames, (hash) => [`signed with ${hash}`, set({ signature: { hash } })]),
  ...each(keyTypes, (type) => [`${type} key`, (cert) => set({ key: { ...cert.key, type } })(cert)]),
};

const text = (tag: number, value: string, encoding?: BufferEncoding): Buffer =>
  item(tag, Buffer.from(value, encoding));

/** Keeps the names of a chain apart. */
const renamed =
  (name: (owner: string) => Buffer): Change =>
  (cert) =>
    set({ subject: name(cert.key.owner) })(cert);

const issuerRenamed =
  (name: (owner: string) => Buffer): Change =>
  (cert) =>
    set({ issuerName: name(issuerOf(cert).key.owner) })(cert);

const names: Changes = {
  "its issuer's subject": (cert) => set({ subject: issuerOf(cert).subject })(cert),
  "empty subject": set({ subject: sequence() }),
  "UTF-8 subject": renamed((name) => distinguishedName(`${name}, Zürich 東京\n`)),
  "Teletex subject": renamed((name) => nameWith(text(stringTags.teletex, `${name}é`, "latin1"))),
  "BMP subject": renamed((name) =>
    nameWith(item(stringTags.bmp, Buffer.from(name, "utf16le").swap16())),
  ),
  "Universal subject": renamed((name) =>
    nameWith(text(stringTags.universal, name.replace(/./g, "\0\0\0$&"))),
  ),
  "Printable subject with *": renamed((name) =>
    distinguishedName(`*.${name}`, stringTags.printable),
  ),
  "Printable subject with _": renamed((name) =>
    distinguishedName(`_${name}`, stringTags.printable),
  ),
  "IA5 subject that is not ASCII": renamed((name) => nameWith(text(stringTags.ia5, `${name}é`))),
  "Numeric subject": renamed((name) => nameWith(text(stringTags.numeric, `${name.length} 0`))),
  "Numeric subject with a letter": renamed((name) => nameWith(text(stringTags.numeric, name))),
  "invalid UTF-8 subject": renamed((name) => nameWith(text(stringTags.utf8, `${name}é`, "latin1"))),
  "two values in one part of the subject": renamed((name) => {
    const values = ["2.5.4.3", "2.5.4.10"].map((id) => attribute(id, text(stringTags.utf8, name)));
    return sequence(item(0x31, ...values));
  }),
  "issuer in another string type": issuerRenamed((it) =>
    distinguishedName(it, stringTags.printable),
  ),
  "issuer in upper case": issuerRenamed((name) => distinguishedName(name.toUpperCase())),
  "Printable issuer with _": set({ issuerName: distinguishedName("_", stringTags.printable) }),
  "another issuer": set({ issuerName: distinguishedName("another") }),
};

const alsoNamed =
  (...more: Buffer[]): Change =>
  (cert) =>
    cert.alternativeNames.push(...more);

const userPrincipal = item(0xa0, objectId("1.3.6.1.4.1.311.20.2.3"), item(0xa0, text(0x0c, "a@b")));

const alternativeNames: Changes = {
  "usual further names": alsoNamed(
    ipAddress("7f000001"),
    uri("spiffe://etcd.test/member"),
    text(0x81, "ops@etcd.test"),
    userPrincipal,
    item(0xa4, distinguishedName("directory")),
  ),
  "300 names": alsoNamed(...Array.from({ length: 300 }, (_, n) => dnsName(`${n}.etcd.test`))),
  "an empty DNS name": alsoNamed(dnsName("")),
  "a DNS name with a port": alsoNamed(dnsName("etcd.test:2379")),
  "a DNS name that is not ASCII": alsoNamed(dnsName("zürich.test")),
  "an address of 8 bytes": alsoNamed(ipAddress("7f000001ff000000")),
  "a URI that is not ASCII": alsoNamed(uri("spiffe://zürich.test")),
  "a URI with an empty label": alsoNamed(uri("spiffe://etcd..test/member")),
  "URIs of several forms": alsoNamed(
    ...["urn:uuid:1", "https://ops@[::1]:2379/a%20b?c#d", "file:///etc", "member"].map(uri),
    ...["spiffe://a+b,c/x", "urn:x:100%", "https://[fe80::1%25eth0]/"].map(uri),
  ),
  "a URI with a wrong port": alsoNamed(uri("https://etcd.test:port")),
  "a URI with a line break": alsoNamed(uri("urn:one\ntwo")),
  "a URI with a wrong escape": alsoNamed(uri("spiffe://etcd.test/%zz")),
  "critical names": (cert) =>
    extend("names", { value: sequence(...cert.alternativeNames), critical: true })(cert),
  "only a critical principal name": extend("names", {
    value: sequence(userPrincipal),
    critical: true,
  }),
};

const usages: Changes = {
  "key usage for encryption": extend("keyUsage", keyUsage(keyUsageBits.keyEncipherment)),
  "key usage for signatures": extend("keyUsage", keyUsage(keyUsageBits.digitalSignature)),
  "key usage for certificates": extend("keyUsage", keyUsage(keyUsageBits.keyCertSign)),
  "empty key usage": extend("keyUsage", keyUsage(0)),
  "only for servers": extend("extendedKeyUsage", extendedKeyUsage(usageIds.server)),
  "only for clients": extend("extendedKeyUsage", extendedKeyUsage(usageIds.client)),
  "only for code": extend("extendedKeyUsage", extendedKeyUsage("1.3.6.1.5.5.7.3.3")),
  "only for Netscape's step-up": extend(
    "extendedKeyUsage",
    extendedKeyUsage("2.16.840.1.113730.4.1"),
  ),
  "an empty ID among the extended usages": extend("extendedKeyUsage", {
    value: sequence(objectId(usageIds.server), item(0x06)),
  }),
  "for any usage": extend("extendedKeyUsage", extendedKeyUsage("2.5.29.37.0")),
  "empty extended key usage": extend("extendedKeyUsage", extendedKeyUsage()),
  "is a CA": extend("basicConstraints", caConstraints()),
  "is no CA": extend("basicConstraints", { value: sequence() }),
  "path length 0": extend("basicConstraints", caConstraints(integer("0"))),
  "path length 1": extend("basicConstraints", caConstraints(integer("1"))),
  "negative path length": extend("basicConstraints", caConstraints(item(0x02, Buffer.of(0xff)))),
};

const policy = objectId("1.3.6.1.4.1.32473.2");
const subtree = (tag: number, name: Buffer): Buffer => sequence(item(tag, sequence(name)));
const listUri = uri("http://ca.test/list");

/** A well-formed value of each extension. Some replace the ordinary one. */
const values: Partial<Record<ExtensionName, Buffer>> = {
  subjectKeyId: text(0x04, "another ID"),
  authorityKeyId: sequence(text(0x80, "another ID")),
  distributionPoints: sequence(sequence(item(0xa0, item(0xa0, listUri)))),
  authorityInfo: sequence(sequence(objectId("1.3.6.1.5.5.7.48.1"), listUri)),
  policies: sequence(sequence(policy)),
  inhibitAnyPolicy: integer("0"),
  netscapeType: bitString(Buffer.of(0x40)),
  unknown: item(0x05),
};

const allExtensions = Object.keys(extensionIds) as ExtensionName[];
const withValues = Object.keys(values) as ExtensionName[];

const extensions: Changes = {
  ...each(withValues, (name) => [`given ${name}`, extend(name, { value: values[name]! })]),
  ...each(withValues, (name) => [
    `critical ${name}`,
    extend(name, { value: values[name]!, critical: true }),
  ]),
  ...each(allExtensions, (name) => [`malformed ${name}`, extend(name, { value: item(0x05) })]),
  ...each(["subjectKeyId", "authorityKeyId", "keyUsage", "basicConstraints"], (name) => [
    `no ${name}`,
    extend(name, undefined),
  ]),
  "repeated extension": extend("unknown", { value: item(0x05), isRepeated: true }),
  "repeated policy": extend("policies", { value: sequence(sequence(policy), sequence(policy)) }),
  "policy with a notice": extend("policies", {
    value: sequence(
      sequence(
        policy,
        sequence(sequence(objectId("1.3.6.1.5.5.7.2.2"), sequence(text(0x1a, "Hi")))),
      ),
    ),
  }),
  "policy named by a UUID": extend("policies", {
    value: sequence(sequence(objectId("2.25.329800735698586629295641978511506172918"))),
  }),
  "its CA's former serial number": (cert) => {
    const caIssuer = item(0xa1, item(0xa4, issuerOf(issuerOf(cert)).subject));
    extend("authorityKeyId", { value: sequence(caIssuer, item(0x82, Buffer.of(7))) })(cert);
  },
};

const constraints: Changes = {
  "permits the name": extend("nameConstraints", { value: subtree(0xa0, dnsName("etcd.test")) }),
  "permits another name": extend("nameConstraints", { value: subtree(0xa0, dnsName("else.test")) }),
  "excludes the name": extend("nameConstraints", {
    value: subtree(0xa1, dnsName("etcd.test")),
    critical: true,
  }),
  "requires a policy": extend("policyConstraints", { value: sequence(item(0x80, Buffer.of(0))) }),
  "maps policies": extend("policyMappings", { value: sequence(sequence(policy, policy)) }),
  "maps to any policy": extend("policyMappings", {
    value: sequence(sequence(policy, objectId("2.5.29.32.0"))),
  }),
};

function differenceOf(name: string): DifferenceName | undefined {
  if (name in constraints) return "constraints";
  if (name.startsWith("version 1")) return "oldVersion";
  if (/^key usage for (encryption|certificates)/.test(name)) return "ellipticWithoutSigning";
  if (["empty key usage", "malformed netscapeType"].includes(name)) return "invalidExtension";
  if (/^(signed with (sha1|sha224|PSS and)|Ed448 key)/.test(name)) return "pinnedSignature";
  if (name === "P-224 key") return "smallCurve";
  return name === "RSA-1024 key" ? "weakKey" : undefined;
}

const changes = {
  ...fields,
  ...names,
  ...alternativeNames,
  ...usages,
  ...extensions,
  ...constraints,
};

export const oddCertificates: Oddity[] = (["leaf", "intermediate", "root"] as const).flatMap(
  (position) =>
    Object.entries(changes).map(([name, change]) => ({
      name: `${position}: ${name}`,
      aspect: "chain",
      difference: differenceOf(name),
      crashesRelease: position === "leaf" && name === "malformed names",
      apply: (setup) => change(setup[position]),
    })),
);
