/** Combines the TLS flags into one record for clients and one for peers. */
import { listOrNone } from "./flag.ts";
import type { FlagOptions } from "./flag-table.ts";

type TlsVersion = "TLSv1.2" | "TLSv1.3";

/** The fields are described in flag-table.ts. Files are given as paths; src/tls reads them. */
export type TlsConfig = FlagOptions["peerTls"] & Readonly<ReturnType<typeof shared>>;

/** Undefined if no flag asks for TLS with clients. */
export function clientTlsConfig(options: FlagOptions): TlsConfig | undefined {
  return ifRequested({
    ...options.clientTls,
    ...shared(options),
    clientCertFile: options.ignored.clientCertFile || undefined,
    clientKeyFile: options.ignored.clientKeyFile || undefined,
    allowedCns: [],
    skipClientSanVerify: false,
  });
}

/** Undefined if no flag asks for TLS with peers. */
export function peerTlsConfig(options: FlagOptions): TlsConfig | undefined {
  return ifRequested({ ...options.peerTls, ...shared(options) });
}

function shared({ tls }: FlagOptions) {
  return {
    ...tls,
    minVersion: version(tls.minVersion) ?? "TLSv1.2",
    maxVersion: version(tls.maxVersion),
    cipherSuites: listOrNone(tls.cipherSuites),
  };
}

function version(text: string): TlsVersion | undefined {
  if (text === "TLS1.2") return "TLSv1.2";
  return text === "TLS1.3" ? "TLSv1.3" : undefined;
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
