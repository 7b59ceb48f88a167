/** Parses endpoints and connects to them, with clientv3's rules for TLS. */
import type { Socket } from "node:net";
import { dialLookup } from "../dns/index.ts";
import { explainDial } from "../lib/network/connection-failure.ts";
import { normalizePem } from "../lib/secrets/pem.ts";
import { type Connect, DialFailure } from "../rpc/client/index.ts";
import {
  Authorities,
  connectTls,
  type DialOptions,
  hostProblem,
  isAddress,
  loadKeyPair,
  serverNameOf,
} from "../trust/index.ts";
import { type FindProxy, openTunnel } from "./proxy.ts";

// An import would also load each module's lazy parts. TLS is loaded on first use, because loading
// it costs more than a short command's own work.
const { connect, isIPv6 } = process.getBuiltinModule("node:net");
const tls = () => process.getBuiltinModule("node:tls");
const crypto = () => process.getBuiltinModule("node:crypto");

/** Bytes of PEM files; without `ca` the system's roots are trusted. */
export interface TlsOptions {
  /** One or more trusted certificates. They need not be roots. */
  readonly ca?: Uint8Array;
  readonly cert?: Uint8Array;
  readonly key?: Uint8Array;
  /** The name to verify in server certificates. Default: the endpoint's host. */
  readonly serverName?: string;
  /** Accepts any server certificate: for tests only. */
  readonly insecureSkipVerify?: boolean;
}

/** A parsed endpoint. `target` is in gRPC's form. */
export interface EndpointParts {
  readonly target: string;
  /** "optional" means TLS only if the client has TLS options. */
  readonly secure: boolean | "optional";
  /** The name to verify in the server's certificate. */
  readonly serverName: string;
}

/**
 * Accepts `http(s)://host:port`, `host:port`, `unix(s)://relative`, `unix(s):///absolute` and
 * `unix(s):path`, like clientv3's internal/endpoint. A user and password in the URL are ignored.
 */
export function parseEndpoint(endpoint: string): EndpointParts {
  const unix = /^(unixs?):(?:\/\/)?(.*)$/.exec(endpoint);
  if (unix !== null) {
    const path = unix[2] ?? "";
    const name = path.slice(path.lastIndexOf("/") + 1);
    const secure = unix[1] === "unixs" ? true : "optional";
    return { target: `unix:${path}`, secure, serverName: hostOf(name) };
  }
  const web = /^(https?):\/\/(?:[^/@]*@)?([^/]*)/i.exec(endpoint);
  const target = web?.[2] ?? endpoint;
  const secure = web === null ? "optional" : web[1]?.toLowerCase() === "https";
  return { target, secure, serverName: hostOf(target) };
}

/** Removes the port. A bare IPv6 address is returned unchanged. */
function hostOf(target: string): string {
  const bracketed = /^\[(.*)\](:\d*)?$/.exec(target);
  if (bracketed !== null) return bracketed[1] ?? "";
  return isAddress(target) ? target : target.replace(/:[^:]*$/, "");
}

/** What a channel needs to connect to one endpoint. */
export interface Dialer {
  readonly connect: Connect;
  readonly isSecure: boolean;
  /** The :authority header. As in clientv3, it is the endpoint without its scheme. */
  readonly authority: string;
}

/** Throws Error if the certificate and key are not PEM or do not match. */
export function dialer(
  parts: EndpointParts,
  options: TlsOptions | undefined,
  findProxy: FindProxy = () => undefined,
  protocol: "h2" | "http/1.1" = "h2",
): Dialer {
  const isSecure = parts.secure === "optional" ? options !== undefined : parts.secure;
  const where = addressOf(parts.target);
  const proxy = "path" in where ? undefined : findProxy(where.host, where.port);
  const name = options?.serverName ?? parts.serverName;
  const authority = parts.target.replace(/^unix:/, "");
  const secure = isSecure ? dialOptions(options ?? {}, name) : undefined;
  return {
    isSecure,
    authority: authority.includes("/") ? "localhost" : authority,
    connect: (done) => {
      const next = proxy === undefined ? where : { host: proxy.host, port: proxy.port };
      const socket = connect({ ...next, lookup: dialLookup });
      socket.setNoDelay(true);
      const fail = (error: Error): void =>
        done(new DialFailure(explainDial(error), { isUnreachable: true }));
      socket.once("error", fail);
      let secured: Socket | undefined;
      const begin = (): void => {
        if (secure === undefined) done(socket);
        else secured = startTls({ ...secure, socket, ALPNProtocols: [protocol] }, done);
      };
      socket.once("connect", () => {
        socket.off("error", fail);
        if (proxy === undefined || "path" in where) begin();
        else {
          const target = `${isIPv6(where.host) ? `[${where.host}]` : where.host}:${where.port}`;
          openTunnel(socket, target, proxy, (failure) => (failure ? done(failure) : begin()));
        }
      });
      return () => {
        socket.off("error", fail);
        socket.on("error", () => undefined);
        // TLS closes its socket. Node crashes if that is closed first, inside an event of TLS.
        (secured ?? socket).destroy();
      };
    },
  };
}

/** gRPC's default port is 443. */
function addressOf(target: string): { path: string } | { host: string; port: number } {
  if (target.startsWith("unix:")) return { path: target.slice("unix:".length) };
  const port = /:(\d+)$/.exec(target)?.[1];
  const isBare = isAddress(target) || port === undefined;
  return { host: hostOf(target), port: isBare ? 443 : Number(port) };
}

function dialOptions({ ca, cert, key, insecureSkipVerify }: TlsOptions, name: string): DialOptions {
  const systemRoots = () => (insecureSkipVerify ? [] : tls().getCACertificates("system"));
  const trusted = ca === undefined ? systemRoots() : [normalizePem(ca)];
  return {
    secureContext: tls().createSecureContext({
      ca: trusted,
      // Go also trusts a given certificate that is not a root.
      allowPartialTrustChain: true,
      ...(cert && key && loadKeyPair(Buffer.from(cert), Buffer.from(key))),
    }),
    authorities: new Authorities(() => trusted),
    servername: serverNameOf(name),
    rejectUnauthorized: insecureSkipVerify !== true,
    checkServerIdentity: (_, shown) => hostProblem(new (crypto().X509Certificate)(shown.raw), name),
  };
}

/** A server without TLS usually closes the connection during the handshake. */
const closedInHandshake =
  "the server closed the connection in the TLS handshake; if it does not use TLS, connect with http://, and otherwise its log may say why";

function startTls(options: DialOptions, done: (outcome: Socket | Error) => void): Socket {
  const secured = connectTls(options, () => {
    secured.off("close", onClose);
    secured.off("error", fail);
    done(secured);
  });
  const onClose = (): void => fail(new Error(closedInHandshake));
  const fail = (error: Error): void => {
    secured.off("close", onClose);
    secured.on("error", () => undefined);
    const isClosed = (error as NodeJS.ErrnoException).code === "ECONNRESET";
    done(new DialFailure(isClosed ? closedInHandshake : explainDial(error)));
  };
  secured.once("error", fail);
  secured.once("close", onClose);
  return secured;
}
