/** The server's side of a handshake: OpenSSL judges the client's chain, and after its no, `verifyChain`. */
import type { X509Certificate } from "node:crypto";
import type { Duplex } from "node:stream";
import type { TLSSocket, TLSSocketOptions } from "node:tls";
import type { Authorities } from "./authorities.ts";
import { formProblem, malformed, pathProblem } from "./chain.ts";
import { NoCertificateError } from "./error.ts";
import { nodeTls } from "./node.ts";
import { judgePresented } from "./presented.ts";

interface AcceptOptions extends Pick<TLSSocketOptions, "secureContext" | "ALPNCallback"> {
  /** The CAs of `secureContext`. If undefined, clients are not asked for a certificate. */
  readonly authorities: Authorities | undefined;
  /** Whether a client without a certificate fails in the handshake, with TLS's alert for that. */
  readonly alertsWithoutCertificate: boolean;
  /** A further check of a trusted client's certificates. They are in the presented order. */
  readonly refusal?: ((chain: readonly X509Certificate[]) => Error | undefined) | undefined;
}

/**
 * What tls.Server uses of its sockets. That class cannot be used here: it either closes the
 * connection after OpenSSL's no, or sends no alert to a client without a certificate.
 */
interface SocketInternals {
  readonly ssl: {
    verifyError(): Error | null;
    hasPeerCertificate(): boolean;
    /** Gets all of OpenSSL's queued errors, one a line, and destroys the socket. */
    onerror(error: Error): void;
  };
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
  { authorities, alertsWithoutCertificate, refusal, ...options }: AcceptOptions,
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
  if (requestCert) ignoreLeftoverErrors(socket.ssl);
  return socket.once("secure", () => {
    socket.secureConnecting = false;
    const problem = authorities && clientProblem(socket, authorities, refusal);
    socket.authorized = requestCert && problem === undefined;
    onVerdict(problem);
  });
}

/**
 * OpenSSL's check of a client's chain can leave errors in its queue, such as a wrong signature. If the
 * rest of the handshake has not arrived yet, Node takes them for a failure of the connection.
 * A real failure also queues an error of the TLS layer, and OpenSSL then continues no handshake.
 */
function ignoreLeftoverErrors(ssl: SocketInternals["ssl"]): void {
  const fail = ssl.onerror;
  ssl.onerror = (error) => {
    const isLeftover = "library" in error && !error.message.includes(":SSL routines:");
    if (!isLeftover) fail.call(ssl, error);
  };
}

function clientProblem(
  socket: TLSSocket & SocketInternals,
  authorities: Authorities,
  refusal: AcceptOptions["refusal"],
): Error | undefined {
  if (!socket.ssl.hasPeerCertificate()) return new NoCertificateError();
  const isVerified = socket.ssl.verifyError() === null;
  if (isVerified && refusal === undefined) return undefined;
  const problemOf = (chain: readonly X509Certificate[]): Error | undefined => {
    if (isVerified) return refusal?.(chain);
    return (
      pathProblem(chain, authorities.certificates, "client", Date.now()) ??
      refusal?.(chain) ??
      formProblem(chain)
    );
  };
  try {
    return judgePresented(socket, authorities, problemOf);
  } catch (error) {
    return malformed(error);
  }
}
