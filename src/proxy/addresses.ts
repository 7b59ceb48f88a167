// Reads a proxy's own address and its endpoints, from flags or from DNS, and listens.

import { networkInterfaces } from "node:os";
import { type Invocation, UsageError } from "../cli/index.ts";
import { dialer } from "../client/dialer/index.ts";
import { parseEndpoint } from "../client/index.ts";
import { type LookUp, lookUpEndpoints, readTlsFiles } from "../ctl/program/index.ts";
import { lookUpAddresses } from "../dns/index.ts";
import { messageOf } from "../lib/caught.ts";
import { type HostAndPort, parseHostPort } from "../lib/network/host-port.ts";
import { goQuote } from "../lib/text/go-quote.ts";
import { type Listener, type ListenerOptions, listen } from "../tls/index.ts";
import type { ProxyHost } from "./host.ts";

/** How long a member may take to accept a connection. */
export const dialTimeoutMs = 5000;

/** Throws UsageError, which names the flag. An empty host stands for all addresses. */
export function splitAddress(text: string, flag: string): HostAndPort {
  const address = parseHostPort(text);
  if (address !== undefined) return address;
  throw new UsageError(`--${flag} has ${goQuote(text)}. Write HOST:PORT, such as 127.0.0.1:2379`);
}

/** The endpoints in DNS, or else those of --endpoints. `caFlag` names the CAs that verify the former. */
export async function findEndpoints(
  { flags, out }: Pick<Invocation, "flags" | "out">,
  caFlag: string,
  host: Pick<ProxyHost, "clock" | "logger">,
  lookUp?: LookUp,
): Promise<string[]> {
  const domain = flags.string("discovery-srv");
  if (domain !== "") {
    const suffix = flags.string("discovery-srv-name");
    const allowsHttp = flags.bool("insecure-discovery");
    const listed = await lookUpEndpoints({ domain, suffix, allowsHttp }, out, lookUp);
    const found = allowsHttp ? listed : await verified(listed, domain, flags.string(caFlag), host);
    host.logger.info("discovered cluster from SRV", { "srv-server": domain, endpoints: found });
    if (found.length > 0) return found;
  }
  const given = flags.strings("endpoints").map((endpoint) => endpoint.trim());
  if (given.length > 0) return [...new Set(given)];
  throw new UsageError("--endpoints is empty. Name at least one member, such as 127.0.0.1:2379");
}

/** DNS can be forged, so a member must show a certificate for the domain itself. */
async function verified(
  endpoints: readonly string[],
  serverName: string,
  caFile: string,
  { clock, logger }: Pick<ProxyHost, "clock" | "logger">,
): Promise<string[]> {
  const tls = { ...readTlsFiles("", "", caFile), serverName };
  const checks = endpoints.map(async (endpoint) => {
    const { promise, resolve } = Promise.withResolvers<unknown>();
    const close = dialer(parseEndpoint(endpoint), tls).connect(resolve);
    const cancel = clock.after(dialTimeoutMs, () => resolve(new Error("timed out")));
    const outcome = await promise;
    cancel();
    close();
    if (!(outcome instanceof Error)) return [endpoint];
    logger.warn("ignoring a discovered endpoint", { endpoint, error: outcome.message });
    return [];
  });
  return (await Promise.all(checks)).flat();
}

/** Whether the endpoint leads to the proxy itself. Undefined if that depends on a name that does not resolve. */
export async function isLoop(own: HostAndPort, endpoint: string): Promise<boolean | undefined> {
  const target = parseHostPort(parseEndpoint(endpoint).target);
  if (target?.port !== own.port) return false;
  const addressesOf = async (host: string): Promise<string[]> =>
    (await lookUpAddresses(host).catch(() => [])).map((it) => it.address);
  const isAny = (host: string): boolean => ["", "0.0.0.0", "::"].includes(host);
  const mine = isAny(own.host)
    ? Object.values(networkInterfaces()).flatMap((list = []) => list.map((it) => it.address))
    : await addressesOf(own.host);
  // All of 127.0.0.0/8 is local. Debian gives the host's own name 127.0.1.1.
  const isMine = (address: string): boolean =>
    mine.includes(address) || (isAny(own.host) && address.startsWith("127."));
  if (isAny(target.host)) return true;
  const theirs = await addressesOf(target.host);
  return mine.length > 0 && theirs.length > 0 ? theirs.some(isMine) : undefined;
}

/** Throws UsageError if an endpoint is malformed, or is the proxy itself. A name that does not resolve yet passes. */
export async function checkEndpoints(
  own: HostAndPort,
  endpoints: readonly string[],
): Promise<void> {
  for (const endpoint of endpoints) {
    const { target } = parseEndpoint(endpoint);
    if (!target.startsWith("unix:")) splitAddress(target, "endpoints");
    if (!(await isLoop(own, endpoint))) continue;
    throw new UsageError(
      `the endpoint ${target} is this proxy. Name a member, or change --listen-addr`,
    );
  }
}

/** Throws Error, which names the flag. */
export async function listenFor(
  flag: string,
  { clock, logger }: ProxyHost,
  options: Pick<ListenerOptions, "where" | "tls" | "onSocket"> & { connectionsMax: number },
): Promise<Listener> {
  const plain = options.tls === undefined;
  const protocols = ["h2", "http/1.1"] as const;
  try {
    return await listen({ ...options, plain, protocols, endpoint: "client", clock, logger });
  } catch (error) {
    const advice = `Give --${flag} a free address of this machine`;
    throw new Error(`${messageOf(error)}. ${advice}`);
  }
}
