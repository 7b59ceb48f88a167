/** Combines the TLS flags into one record for clients and one for peers. */
import { tlsVersionsOf } from "../../lib/network/tls-versions.ts";
import { listOrNone } from "./flag.ts";
import type { FlagOptions } from "./flag-table.ts";

/** The fields are described in flag-table.ts. Files are given as paths; src/tls reads them. */
export type TlsConfig = FlagOptions["peerTls"] & Readonly<ReturnType<typeof shared>>;

/** Undefined if no flag asks for TLS with clients. */
export function clientTlsConfig(options: FlagOptions): TlsConfig | undefined {
  return ifRequested({
    ...options.clientTls,
    ...shared(options),
    clientCertFile: options.ignored.clientCertFile || undefined,
    clientKeyFile: options.ignored.clientKeyFile || undefined,
    allowedCns: options.fileOnly.clientAllowedCns,
    skipClientSanVerify: false,
  });
}

/** Undefined if no flag asks for TLS with peers. */
export function peerTlsConfig(options: FlagOptions): TlsConfig | undefined {
  return ifRequested({ ...options.peerTls, ...shared(options) });
}

function shared({ tls }: FlagOptions) {
  return { ...tls, ...tlsVersionsOf(tls), cipherSuites: listOrNone(tls.cipherSuites) };
}

function ifRequested(c: TlsConfig): TlsConfig | undefined {
  const isAsked =
    c.autoTls ||
    c.clientCertAuth ||
    [c.certFile, c.keyFile, c.clientCertFile, c.clientKeyFile, c.trustedCaFile, c.crlFile].some(
      (path) => path !== undefined,
    ) ||
    c.allowedCns.length + c.allowedHostnames.length + c.cipherSuites.length > 0;
  return isAsked ? c : undefined;
}
