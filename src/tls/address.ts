/** Checks that a certificate matches the remote address (etcd listener_tls.go checkCertSAN). */
import type { X509Certificate } from "node:crypto";
import { promises as dns } from "node:dns";
import { lookUpAddresses, lookUpNames } from "../dns/index.ts";
import { poolLookups } from "../pool/index.ts";
import { matchesHost, namesOf } from "../trust/index.ts";

/** DNS lookups, replaceable in tests. Both reject if there is no answer. */
export interface AddressResolver {
  /** Names of an address, with or without a dot at the end. */
  reverse(address: string): Promise<readonly string[]>;
  /** Addresses of a name. */
  forward(name: string): Promise<readonly string[]>;
}

/** The total stays below the handshake timeout of 10 s. */
const queryMs = 2000;
const queries = 2;

export function systemResolver(): AddressResolver {
  const resolver = new dns.Resolver({ timeout: queryMs, tries: queries });
  /** Connections that come while a name is looked up share the answer. */
  const running = new Map<string, Promise<string[]>>();
  const lookUp = (name: string): Promise<string[]> =>
    poolLookups
      .run(() => lookUpAddresses(name))
      .then((all) => all.map(({ address }) => address))
      .finally(() => running.delete(name));
  return {
    reverse: (address) => lookUpNames(address, resolver),
    forward: (name) => running.getOrInsertComputed(name, lookUp),
  };
}

/**
 * Returns why the certificate does not match the address, or undefined if it does. It matches if it
 * lists the address, if DNS links one of its names to the address, or if it lists neither names nor
 * addresses.
 */
export async function addressProblem(
  cert: X509Certificate,
  address: string,
  resolver: AddressResolver,
): Promise<string | undefined> {
  const { dns: names, ips } = namesOf(cert);
  if (ips.length > 0 && matchesHost(cert, address)) return undefined;
  if (names.length === 0) {
    if (ips.length === 0) return undefined;
    return `x509: certificate is valid for ${ips.join(", ")}, not ${address}`;
  }
  const exact = names.filter((name) => !name.startsWith("*."));
  // Look up in parallel, so that slow answers do not add up.
  const checks = [
    isNamed(address, names, resolver),
    ...exact.map((name) => isAddressOf(address, name, resolver)),
  ];
  const errors: string[] = [];
  const found = await new Promise<boolean>((resolve) => {
    let left = checks.length;
    const done = (fits: boolean): void => {
      left--;
      if (fits) resolve(true);
      else if (left === 0) resolve(false);
    };
    for (const check of checks) {
      check.then(done, (error: Error) => {
        errors.push(error.message);
        done(false);
      });
    }
  });
  if (found) return undefined;
  const why = errors[0] === undefined ? "" : ` (${errors[0]})`;
  const list = names.map((name) => JSON.stringify(name)).join(" ");
  return `tls: "${address}" does not match any of DNSNames [${list}]${why}`;
}

async function isNamed(
  address: string,
  names: readonly string[],
  resolver: AddressResolver,
): Promise<boolean> {
  const found = (await resolver.reverse(address)).map((name) => name.replace(/\.$/, ""));
  return found.some((name) =>
    names.some((n) => (n.startsWith("*.") ? name.endsWith(n.slice(1)) : n === name)),
  );
}

async function isAddressOf(
  address: string,
  name: string,
  resolver: AddressResolver,
): Promise<boolean> {
  return (await resolver.forward(name)).includes(address);
}
