/** Parses the HOST:PORT of a flag. */

export interface HostAndPort {
  /** Without the brackets of an IPv6 address. It may be empty. */
  readonly host: string;
  readonly port: number;
}

export function parseHostPort(text: string): HostAndPort | undefined {
  const [, bracketed, name, port] = /^(?:\[([\w:.%-]+)\]|([\w.-]*)):(\d+)$/.exec(text) ?? [];
  return Number(port) <= 65_535 ? { host: bracketed ?? name ?? "", port: Number(port) } : undefined;
}
