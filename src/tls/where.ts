/** Converts listen URLs to socket addresses. */
import { isIPv6 } from "node:net";
import type { Where } from "./bind.ts";

/** A URL as etcd splits it; core/membership's MemberUrl is one. */
export interface ListenUrl {
  readonly scheme: string;
  /** host:port. In a unix URL, the text before the first slash. */
  readonly host: string;
  readonly path: string;
}

/** Whether it asks for TLS. */
export const isSecure = (url: ListenUrl): boolean =>
  url.scheme === "https" || url.scheme === "unixs";

/**
 * `unix://localhost:2379` is the file `localhost:2379` in the working directory, and
 * `unix:///run/x` is /run/x (etcd embed resolveURL). If `all`, the other listen URLs, has an IPv6
 * address with the same port, "0.0.0.0" binds IPv4 only. Beside 127.0.0.1, "localhost" binds ::1.
 * etcd fails to start in both cases.
 */
export function whereOf(url: ListenUrl, all: readonly ListenUrl[] = []): Where {
  if (isFile(url)) return { path: url.host + url.path };
  const { host, port } = hostPortOf(url);
  const hostsOfPort = all
    .filter((other) => !isFile(other))
    .map(hostPortOf)
    .flatMap((other) => (other.port === port ? other.host : []));
  if (host === "0.0.0.0" && hostsOfPort.some(isIPv6)) return { host, port, ipv4Only: true };
  if (host === "localhost" && port !== 0 && hostsOfPort.includes("127.0.0.1"))
    return { host: "::1", port };
  return { host, port };
}

const isFile = ({ scheme }: ListenUrl): boolean => scheme === "unix" || scheme === "unixs";

function hostPortOf({ host }: ListenUrl): { readonly host: string; readonly port: number } {
  const colon = host.lastIndexOf(":");
  return {
    host: host.slice(0, colon).replace(/^\[|\]$/g, ""),
    port: Number(host.slice(colon + 1)),
  };
}
