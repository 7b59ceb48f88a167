/** The server's side of a handshake: OpenSSL judges the client's chain, and after its no, `verifyChain`. */
import type { Duplex } from "node:stream";
import type { TLSSocket, TLSSocketOptions } from "node:tls";
import { noCertificate } from "../lib/network/connection-failure.ts";
import type { Authorities } from "./authorities.ts";
import { chainOf, verifyChain } from "./chain.ts";
import { nodeTls } from "./node.ts";

interface AcceptOptions extends Pick<TLSSocketOptions, "secureContext" | "ALPNCallback"> {
  /** The CAs of `secureContext`. If undefined, clients are not asked for a certificate. */
  readonly authorities: Authorities | undefined;
  /** Whether a client without a certificate fails in the handshake, with TLS's alert for that. */
  readonly alertsWithoutCertificate: boolean;
}

/**
 * What tls.Server uses of its sockets. That class cannot be used here: it either closes the
 * connection after OpenSSL's no, or sends no alert to a client without a certificate.
 */
interface SocketInternals {
  readonly ssl: { verifyError(): Error | null; hasPeerCertificate(): boolean };
  secureConnecting: boolean;
  /** Lets the errors of TLS reach the socket's `error` event. */
  _releaseControl(): void;
}

/**
 * Starts the handshake. A failed one emits `error` or `close`. A finished one calls `onVerdict`,
 * and the caller must not serve the client if there is a `problem`. The context must forbid
 * renegotiation, which could bring another certificate after the verdict.
 */
export function acceptTls(
  connection: Duplex,
  { authorities, alertsWithoutCertificate, ...options }: AcceptOptions,
  onVerdict: (problem: Error | undefined) => void,
): TLSSocket {
  const requestCert = authorities !== undefined;
  const socket = new (nodeTls().TLSSocket)(connection, {
    ...options,
    isServer: true,
    requestCert,
    rejectUnauthorized: requestCert && alertsWithoutCertificate,
  }) as TLSSocket & SocketInternals;
  socket._releaseControl();
  return socket.once("secure", () => {
    socket.secureConnecting = false;
    const problem = authorities && clientProblem(socket, authorities);
    socket.authorized = requestCert && problem === undefined;
    onVerdict(problem);
  });
}

function clientProblem(
  socket: TLSSocket & SocketInternals,
  authorities: Authorities,
): Error | undefined {
  if (socket.ssl.verifyError() === null && socket.ssl.hasPeerCertificate()) return undefined;
  const leaf = socket.getPeerX509Certificate();
  if (leaf === undefined) return new Error(noCertificate);
  return verifyChain(chainOf(leaf), authorities.certificates, "client", Date.now());
}
