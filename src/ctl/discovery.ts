// Finds endpoints in DNS SRV records, for --discovery-srv.

import { CommandError, exitCode, type Invocation, type Output } from "../cli/index.ts";
import { lookUpSrv } from "../dns/index.ts";
import { goQuote } from "../lib/text/go-quote.ts";

/** Resolves an SRV name to hosts and ports. Rejects with Error. */
export type LookUp = (
  name: string,
) => Promise<readonly { readonly name: string; readonly port: number }[]>;

/**
 * Replaces --endpoints with the SRV records `_etcd-client-ssl._tcp` (https) and `_etcd-client._tcp`
 * (http), like etcd's client/pkg/srv. The http records need --insecure-discovery. If no usable
 * record remains, --endpoints is kept.
 */
export async function discoverEndpoints(
  { flags, out }: Invocation,
  lookUp: LookUp = lookUpSrv,
): Promise<void> {
  const domain = flags.string("discovery-srv");
  if (domain === "") return;
  const suffix = flags.string("discovery-srv-name");
  const allowsHttp = flags.bool("insecure-discovery");
  const endpoints = await lookUpEndpoints({ domain, suffix, allowsHttp }, out, lookUp);
  if (endpoints.length > 0) flags.replace("endpoints", endpoints);
}

/** The URLs in a domain's SRV records. Throws CommandError if both look-ups fail. */
export async function lookUpEndpoints(
  { domain, suffix, allowsHttp }: { domain: string; suffix: string; allowsHttp: boolean },
  out: Output,
  lookUp: LookUp = lookUpSrv,
): Promise<string[]> {
  const found: string[] = [];
  const errors: string[] = [];
  for (const [service, scheme] of [
    ["etcd-client-ssl", "https"],
    ["etcd-client", "http"],
  ]) {
    const record = `_${service}${suffix === "" ? "" : `-${suffix}`}._tcp.${domain}`;
    try {
      const hosts = await lookUp(record);
      for (const { name, port } of hosts) found.push(`${scheme}://${name}:${port}`);
    } catch (error) {
      errors.push(`lookup ${record}: ${reason(error)}`);
    }
  }
  if (errors.length === 2) {
    throw new CommandError(exitCode.error, `dns lookup errors: ${errors.join(" and ")}`);
  }
  return found.filter((endpoint) => {
    const isTaken = allowsHttp || endpoint.startsWith("https:");
    if (!isTaken) out.error(`ignoring discovered insecure endpoint ${goQuote(endpoint)}\n`);
    return isTaken;
  });
}

function reason(error: unknown): string {
  const { code, message } = error as NodeJS.ErrnoException;
  return code === "ENOTFOUND" || code === "ENODATA" ? "no such host" : message;
}
