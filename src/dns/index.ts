// Resolves names as Go does, so that a name that works with etcd works here.

import type { LookupAddress, LookupOptions, SrvRecord } from "node:dns";
import type { LookupFunction } from "node:net";
import { listedAddresses, listedNames, readResolvConf } from "./system-files.ts";

/** Loaded on first use, because many processes only see IP addresses. */
const dns = () => process.getBuiltinModule("node:dns/promises");

/**
 * All addresses of a host. Rejects if it has none. The C library would miss a name in /etc/hosts that differs by
 * a final dot, and by default reads only the name's first line.
 */
export async function lookUpAddresses(
  host: string,
  options: LookupOptions = {},
): Promise<LookupAddress[]> {
  const listed = listedAddresses(host).filter(
    (it) => !options.family || it.family === options.family,
  );
  return listed.length > 0 ? listed : await dns().lookup(host, { ...options, all: true });
}

/** One address of a host. Like Go's ResolveTCPAddr and Listen, it prefers IPv4. */
export async function lookUpAddress(host: string): Promise<string> {
  const all = await lookUpAddresses(host);
  return (all.find((it) => it.family === 4) ?? (all[0] as LookupAddress)).address;
}

/** All names of an address, from /etc/hosts or else from PTR records. Node drops a line's first name. */
export async function lookUpNames(
  address: string,
  resolver: { reverse(address: string): Promise<string[]> },
): Promise<string[]> {
  const listed = listedNames(address);
  return listed.length > 0 ? listed : await resolver.reverse(address);
}

/** The SRV records of a name, completed by the search list. Rejects with the error for the name as given. */
export async function lookUpSrv(name: string): Promise<SrvRecord[]> {
  const { search, ndots, timeoutMs, attempts } = readResolvConf();
  const completed = name.endsWith(".") ? [] : search.map((domain) => `${name}.${domain}`);
  const dots = name.split(".").length - 1;
  const { Resolver } = dns();
  const resolver = new Resolver({ timeout: timeoutMs, maxTimeout: timeoutMs, tries: attempts });
  let failure: unknown = new Error("no such host");
  for (const candidate of dots >= ndots ? [name, ...completed] : [...completed, name]) {
    try {
      const records = await resolver.resolveSrv(candidate);
      // The list is empty if the answer has only a CNAME record.
      if (records.length > 0) return records;
    } catch (error) {
      if (candidate === name) failure = error;
    }
  }
  throw failure;
}

const isLoopback = ({ address }: LookupAddress): boolean =>
  address === "::1" || address.startsWith("127.");

async function addressesToDial(host: string, options: LookupOptions): Promise<LookupAddress[]> {
  const all = await lookUpAddresses(host, { ...options, hints: 0 });
  if (all.every((it) => it.family === all[0]?.family) || all.some(isLoopback)) return all;
  // A remote host with both families needs the hint: Node would give up a slow address for one without a route.
  return await dns()
    .lookup(host, { ...options, all: true })
    .catch(() => all);
}

/**
 * The `lookup` of every outgoing connection. Node's own passes the hint ADDRCONFIG, which drops an address family
 * that only the loopback interface has. On a host with only IPv6, `localhost` would then not lead to 127.0.0.1.
 */
export const dialLookup: LookupFunction = (host, options, callback) => {
  addressesToDial(host, options).then(
    (all) => {
      const [{ address, family }] = all as [LookupAddress];
      // A connection can fail at once. Node's HTTP client listens for that only from the next tick on.
      if (options.all === true) setImmediate(callback, null, all);
      else setImmediate(callback, null, address, family);
    },
    (error) => callback(error, []),
  );
};
