// Sets up discovery from the flags: a client for the registry, or the system's DNS resolver.

import { readFileSync } from "node:fs";
import { Client, type TlsOptions } from "../../client/index.ts";
import { findBySrv, joinRegistry, type SrvResolver } from "../../discovery/index.ts";
import { lookUpAddress, lookUpSrv } from "../../dns/index.ts";
import type { Clock, Logger } from "../../ports/index.ts";
import type { RegistryConfig, ServerConfig, SrvConfig } from "../../server/config/index.ts";
import type { Discovery } from "../../server/index.ts";
import { parseKeyPair } from "../../tls/index.ts";

interface DiscoveryOptions {
  readonly config: ServerConfig;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Aborts the wait for other members. */
  readonly signal: AbortSignal;
  /** Sets the name that peer certificates must have, regardless of the host that is dialled. */
  readonly expectName: (name: string) => void;
}

/** Returns undefined if no discovery is configured. */
export function createDiscovery(o: DiscoveryOptions): Discovery | undefined {
  const { registry, srv } = o.config;
  if (registry !== undefined) return byRegistry(o, registry);
  return srv === undefined ? undefined : bySrv(o, srv);
}

function byRegistry(o: DiscoveryOptions, registry: RegistryConfig): Discovery {
  return {
    kind: "registry",
    join: async (self, own) => {
      const { token, requestTimeoutMs } = registry;
      using client = openClient(registry, o.config.fileOnly.registryServerName);
      return await joinRegistry({ ...o, client, token, requestTimeoutMs }, self, own);
    },
  };
}

/** Throws if a TLS file is unreadable or invalid. */
function openClient(c: RegistryConfig, serverName: string | undefined): Client {
  const tls = tlsOf(c, serverName);
  return new Client({
    endpoints: c.endpoints,
    dialTimeoutMs: c.dialTimeoutMs,
    requestTimeoutMs: c.requestTimeoutMs,
    keepaliveTimeMs: c.keepAliveTimeMs,
    keepaliveTimeoutMs: c.keepAliveTimeoutMs,
    ...(tls === undefined ? {} : { tls }),
    ...(c.user === undefined ? {} : { user: c.user }),
  });
}

/**
 * As in clientv3's newTLSConfig, a TLS file, a server name, insecureSkipVerify or
 * insecureTransport=false turns TLS on.
 */
function tlsOf(c: RegistryConfig, serverName: string | undefined): TlsOptions | undefined {
  const { certFile, keyFile, caFile, insecureSkipVerify } = c;
  if ((certFile === "") !== (keyFile === "")) {
    throw new Error(
      `KeyFile and CertFile must both be present[key: ${keyFile}, cert: ${certFile}]`,
    );
  }
  const [cert, key, ca] = [certFile, keyFile, caFile].map(read);
  if (cert !== undefined && key !== undefined) parseKeyPair([cert, key]);
  const isAsked =
    cert !== undefined || ca !== undefined || serverName !== undefined || insecureSkipVerify;
  if (!isAsked && c.insecureTransport) return undefined;
  return {
    insecureSkipVerify,
    ...(serverName === undefined ? {} : { serverName }),
    ...(cert === undefined ? {} : { cert }),
    ...(key === undefined ? {} : { key }),
    ...(ca === undefined ? {} : { ca }),
  };
}

function read(path: string): Buffer | undefined {
  if (path === "") return undefined;
  try {
    return readFileSync(path);
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    const what = code === "ENOENT" ? `open ${path}: no such file or directory` : message;
    throw new Error(what, { cause: error });
  }
}

function bySrv(o: DiscoveryOptions, { domain, serviceName }: SrvConfig): Discovery {
  const { name, initialAdvertisePeerUrls: peerUrls, peerTls } = o.config;
  return {
    kind: "srv",
    find: async () => {
      const asked = { resolver, logger: o.logger, domain, serviceName, name, peerUrls };
      const { cluster, isSecure } = await findBySrv(asked);
      if (isSecure && peerTls?.trustedCaFile === undefined) o.expectName(domain);
      return cluster;
    },
  };
}

const resolver: SrvResolver = { srv: lookUpSrv, address: lookUpAddress };
