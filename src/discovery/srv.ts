/**
 * Finds members through DNS SRV records. `_etcd-server-ssl._tcp.DOMAIN` lists members with https
 * peer URLs, and `_etcd-server._tcp.DOMAIN` those with http. Source: etcd client/pkg/srv/srv.go,
 * server/embed/config.go PeerURLsMapAndToken, GetDNSClusterNames.
 */
import { type MemberUrl, parseInitialCluster, type UrlsMap } from "../core/membership/index.ts";
import { errorOf, messageOf } from "../lib/caught.ts";
import type { Logger } from "../ports/index.ts";

/** DNS lookups. Both methods reject with Error. */
export interface SrvResolver {
  /** Target names may or may not end in a dot. */
  srv(name: string): Promise<readonly { readonly name: string; readonly port: number }[]>;
  /** One address of the host, preferring IPv4. An IP address resolves to itself. */
  address(host: string): Promise<string>;
}

interface SrvOptions {
  readonly resolver: SrvResolver;
  readonly logger: Logger;
  readonly domain: string;
  /** Suffix after `etcd-server` in the record names. May be empty. */
  readonly serviceName: string;
  /** This member's name and peer URLs. It recognises its own record by their addresses. */
  readonly name: string;
  readonly peerUrls: readonly MemberUrl[];
}

/** `isSecure` is true if at least one member has an https URL. */
interface SrvFound {
  readonly cluster: UrlsMap;
  readonly isSecure: boolean;
}

/**
 * Builds the initial cluster from the domain's records. This member's record gets its name. The
 * others are named 0, 1, ... in the order of the DNS answer. That order may differ between members,
 * which is harmless because IDs do not depend on names. Throws Error, in etcd's wording, if there
 * are no records or none matches this member.
 */
export async function findBySrv(o: SrvOptions): Promise<SrvFound> {
  const suffix = o.serviceName === "" ? "" : `-${o.serviceName}`;
  const own = new Map<string, MemberUrl>();
  for (const url of o.peerUrls) own.set(await addressOf(o.resolver, url.host), url);
  const nodes: string[] = [];
  const problems: string[] = [];
  for (const [service, scheme] of [
    [`etcd-server-ssl${suffix}`, "https"],
    [`etcd-server${suffix}`, "http"],
  ] as const) {
    let problem: string | undefined;
    try {
      nodes.push(...(await nodesOf(o, own, service, scheme)));
    } catch (error) {
      problem = `error querying DNS SRV records for _${service} ${messageOf(error)}`;
      problems.push(problem);
    }
    o.logger.info(`get cluster for ${service.replace(suffix, "")} SRV`, {
      "service-scheme": scheme,
      "service-name": service,
      "server-name": o.name,
      "discovery-srv": o.domain,
      "advertise-peer-urls": o.peerUrls.map((u) => u.text),
      "found-cluster": nodes,
      ...(problem === undefined ? {} : { error: problem }),
    });
  }
  const error = problems.join("\n");
  if (error !== "") o.logger.warn("failed to resolve during SRV discovery", { error });
  if (nodes.length === 0 && error !== "") throw new Error(error);
  for (const node of nodes) o.logger.info("got bootstrap from DNS for etcd-server", { node });
  const parsed = parseInitialCluster(nodes.join(","));
  if (!parsed.ok) throw new Error(parsed.error);
  if (nodes.length > 0 && !parsed.value.has(o.name)) {
    throw new Error(`cannot find local etcd member ${JSON.stringify(o.name)} in SRV records`);
  }
  return { cluster: parsed.value, isSecure: nodes.some((n) => n.includes("=https://")) };
}

/** `name=url` of each record of one service. */
async function nodesOf(
  { resolver, domain, name }: SrvOptions,
  own: ReadonlyMap<string, MemberUrl>,
  service: string,
  scheme: "http" | "https",
): Promise<string[]> {
  const record = `_${service}._tcp.${domain}`;
  const targets = await resolver.srv(record).catch((error: unknown) => {
    throw new Error(`lookup ${record}: ${reason(error)}`, { cause: error });
  });
  const nodes: string[] = [];
  let strangers = 0;
  let last: Error | undefined;
  for (const target of targets) {
    const host = target.name.replace(/\.$/, "");
    const at = `${host.includes(":") ? `[${host}]` : host}:${target.port}`;
    let address: string;
    try {
      // Go's errors show the target with its trailing dot.
      address = await addressOf(resolver, at, `${host}.`);
    } catch (error) {
      last = errorOf(error);
      continue;
    }
    const url = own.get(address);
    const label = url === undefined ? String(strangers++) : name;
    if (url === undefined || url.scheme === scheme) nodes.push(`${label}=${scheme}://${at}`);
    else {
      const what = `bootstrap at ${scheme}://${at} from DNS for ${service}`;
      last = new Error(`${what} has scheme mismatch with expected peer ${url.text}`);
    }
  }
  if (nodes.length === 0 && last !== undefined) throw last;
  return nodes;
}

/** Resolves the host in `host:port`. `said` is the host name to show in an error. */
async function addressOf(resolver: SrvResolver, hostPort: string, said?: string): Promise<string> {
  const colon = hostPort.lastIndexOf(":");
  const host = hostPort.slice(0, colon).replace(/^\[|\]$/g, "");
  const address = await resolver.address(host).catch((error: unknown) => {
    throw new Error(`lookup ${said ?? host}: ${reason(error)}`, { cause: error });
  });
  return `${address}:${hostPort.slice(colon + 1)}`;
}

function reason(error: unknown): string {
  const { code, message } = error as NodeJS.ErrnoException;
  return code === "ENOTFOUND" || code === "ENODATA" ? "no such host" : message;
}
