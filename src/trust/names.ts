/** Reads a certificate's names, and matches a host against them. */
import type { X509Certificate } from "node:crypto";
import { CertificateError } from "./error.ts";
import { nodeNet } from "./node.ts";

/** A certificate's subject alternative names. */
export interface Names {
  readonly dns: readonly string[];
  readonly ips: readonly string[];
}

/** Node prints `DNS:a, IP Address:b`. A name that is not plain is JSON, with its commas escaped. */
const alternative = /(?:^|, )(DNS|IP Address):("(?:[^"\\]|\\.)*"|[^,"]*)/g;

/** Never throws, because it also describes the certificates of refused peers. */
export function namesOf(cert: Pick<X509Certificate, "subjectAltName">): Names {
  const dns: string[] = [];
  const ips: string[] = [];
  for (const [, kind, value] of printedNames(cert).matchAll(alternative)) {
    (kind === "DNS" ? dns : ips).push(value as string);
  }
  return { dns, ips };
}

/** Node throws if the extension is malformed, and anyone can present such a certificate. */
function printedNames(cert: Pick<X509Certificate, "subjectAltName">): string {
  try {
    return cert.subjectAltName ?? "";
  } catch {
    return "";
  }
}

/** The last CN of the subject, as Go reads it; empty without one. */
export function commonNameOf(cert: X509Certificate): string {
  const { CN } = cert.toLegacyObject().subject as { CN?: string | string[] };
  return (Array.isArray(CN) ? CN.at(-1) : CN) ?? "";
}

/** Whether OpenSSL or Go finds the host among the alternative names. The CN never counts. */
export function matchesHost(cert: X509Certificate, host: string): boolean {
  const bare = withoutBrackets(host);
  if (isAddress(bare)) return formsOf(bare).some((form) => cert.checkIP(form) !== undefined);
  if (cert.checkHost(bare, { subject: "never", partialWildcards: false })) return true;
  // Go also ignores the host's final dot, and takes wildcards such as `*.local` or `*.my_zone.test`.
  const labels = bare.replace(/\.$/, "").split(".");
  if (!labels.every((label) => /^\w[\w-]*$/.test(label))) return false;
  const exact = labels.join(".").toLowerCase();
  const wildcard = exact.replace(/^[^.]+\./, "*.");
  return namesOf(cert).dns.some((name) => [exact, wildcard].includes(name.toLowerCase()));
}

/** Go's x509.HostnameError, or undefined if the host matches. */
export function hostProblem(cert: X509Certificate, host: string): CertificateError | undefined {
  if (matchesHost(cert, host)) return undefined;
  const { dns, ips } = namesOf(cert);
  const wantsAddress = isAddress(withoutBrackets(host));
  const valid = wantsAddress ? ips : dns;
  if (valid.length > 0) {
    const reason = `certificate is valid for ${valid.join(", ")}, not ${host}`;
    return new CertificateError("host", reason);
  }
  const reason = wantsAddress
    ? `cannot validate certificate for ${host} because it doesn't contain any IP SANs`
    : `certificate is not valid for any names, but wanted to match ${host}`;
  return new CertificateError("host", reason);
}

/** The name to send as SNI. It is no address and has no final dot (RFC 6066 section 3), or Go hangs up. */
export function serverNameOf(host: string): string {
  const name = host.replace(/\.+$/, "");
  return isAddress(name) ? "" : name;
}

const withoutBrackets = (host: string): string => host.replace(/^\[|\]$/g, "");

/** Node's IPv6 pattern takes milliseconds to compile, so it is used only for text with two colons. */
export const isAddress = (text: string): boolean =>
  nodeNet().isIPv4(text) || (text.indexOf(":") !== text.lastIndexOf(":") && nodeNet().isIPv6(text));

/** For Go, an IPv4 address equals its IPv4-mapped IPv6 form. An address with a zone matches nothing. */
function formsOf(address: string): string[] {
  if (address.includes("%")) return [];
  if (!address.includes(":")) return [address, `::ffff:${address}`];
  const shortest = new (nodeNet().SocketAddress)({ address, family: "ipv6" }).address;
  return [address, shortest.replace(/^::ffff:(?=\d+\.)/, "")];
}

/** Names a certificate in a message. */
export const describe = (cert: X509Certificate): string =>
  `certificate ${JSON.stringify((cert.subject ?? "").replaceAll("\n", ", "))}`;
