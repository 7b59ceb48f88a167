// Formats the remote address of a socket as Go does.

/** The other end of a socket, as far as it is known. */
interface Remote {
  readonly remoteAddress?: string | undefined;
  readonly remotePort?: number | undefined;
}

/**
 * The remote IP address, or undefined on a Unix socket. A dual-stack socket reports an IPv4 client
 * as `::ffff:192.0.2.1`. This returns `192.0.2.1`.
 */
export function remoteIp({ remoteAddress }: Remote): string | undefined {
  return remoteAddress?.replace(/^::ffff:(?=\d+\.)/i, "");
}

/** `host:port` (IPv6 in brackets) of the other end, or "@" on a Unix socket. */
export function remoteHostPort(remote: Remote): string {
  const host = remoteIp(remote);
  if (host === undefined) return "@";
  return host.includes(":") ? `[${host}]:${remote.remotePort}` : `${host}:${remote.remotePort}`;
}
