/** Parses endpoints and connects to them, with clientv3's rules for TLS. */
import type { Socket } from "node:net";
import type { SecureContext } from "node:tls";
import { dialLookup } from "../dns/index.ts";
import { explainDial } from "../lib/network/connection-failure.ts";
import { checkKeyPair } from "../lib/secrets/pem.ts";
import { type Connect, DialFailure } from "../rpc/client/index.ts";
import { type FindProxy, openTunnel } from "./proxy.ts";

// An import would also load each module's lazy parts. TLS is loaded on first use, because loading
// it costs more than a short command's own work.
const { connect, isIPv4, isIPv6 } = process.getBuiltinModule("node:net");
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

/** Node's IPv6 pattern takes milliseconds to compile, so it is used only for text with two colons. */
const isAddress = (text: string): boolean =>
  isIPv4(text) || (text.indexOf(":") !== text.lastIndexOf(":") && isIPv6(text));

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
  const context = isSecure ? secureContext(options) : undefined;
  return {
    isSecure,
    authority: authority.includes("/") ? "localhost" : authority,
    connect: (done) => {
      const next = proxy === undefined ? where : { host: proxy.host, port: proxy.port };
      const socket = connect({ ...next, lookup: dialLookup });
      socket.setNoDelay(true);
      const fail = (error: Error): void => done(new DialFailure(explainDial(error)));
      socket.once("error", fail);
      let secured: Socket | undefined;
      const begin = (): void => {
        if (context === undefined) done(socket);
        else secured = startTls(socket, context, name, protocol, options, done);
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

function secureContext(options: TlsOptions | undefined): SecureContext {
  const { ca, cert, key, insecureSkipVerify } = options ?? {};
  if (cert !== undefined && key !== undefined) {
    checkKeyPair(Buffer.from(cert), Buffer.from(key), crypto());
  }
  // Node 20 cannot list the system's roots. It then trusts the roots that are built into it.
  const trusted = ca ?? (insecureSkipVerify ? [] : tls().getCACertificates?.("system"));
  return tls().createSecureContext({
    ca: trusted instanceof Uint8Array ? Buffer.from(trusted) : trusted,
    // Go also trusts a given certificate that is not a root.
    allowPartialTrustChain: true,
    ...(cert === undefined ? {} : { cert: Buffer.from(cert) }),
    ...(key === undefined ? {} : { key: Buffer.from(key) }),
  });
}

/** A server without TLS usually closes the connection during the handshake. */
const closedInHandshake =
  "the server closed the connection in the TLS handshake; if it does not use TLS, connect with http://";

function startTls(
  socket: Socket,
  context: SecureContext,
  name: string,
  protocol: string,
  options: TlsOptions | undefined,
  done: (outcome: Socket | Error) => void,
): Socket {
  const secured = tls().connect({
    socket,
    secureContext: context,
    servername: isAddress(name) ? "" : name,
    ALPNProtocols: [protocol],
    rejectUnauthorized: options?.insecureSkipVerify !== true,
    checkServerIdentity: (_, shown) => identityProblem(name, shown.raw),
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
  secured.once("secureConnect", () => {
    secured.off("close", onClose);
    secured.off("error", fail);
    done(secured);
  });
  return secured;
}

/** Go's VerifyHostname: alternative names only, never the CN. */
function identityProblem(name: string, raw: Buffer): Error | undefined {
  const cert = new (crypto().X509Certificate)(raw);
  const isGood = isAddress(name)
    ? cert.checkIP(name)
    : cert.checkHost(name, { subject: "never", partialWildcards: false });
  if (isGood !== undefined) return undefined;
  const names = (cert.subjectAltName ?? "").replace(/(DNS|IP Address):/g, "");
  const problem = `certificate is ${names === "" ? "not valid for any names" : `valid for ${names}`}`;
  return new Error(`tls: failed to verify certificate: x509: ${problem}, not ${name}`);
}
