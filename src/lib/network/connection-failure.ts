/** Translates connection and TLS errors into Go's wording, which etcd's users search logs for. */

export const noCertificate = "tls: client didn't provide a certificate";

const byCode: Readonly<Record<string, string>> = {
  ERR_SSL_HTTP_REQUEST: "tls: first record does not look like a TLS handshake",
  ERR_SSL_HTTPS_PROXY_REQUEST: "tls: first record does not look like a TLS handshake",
  ERR_SSL_WRONG_VERSION_NUMBER: "tls: first record does not look like a TLS handshake",
  ERR_SSL_PACKET_LENGTH_TOO_LONG: "tls: first record does not look like a TLS handshake",
  ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE: noCertificate,
  ERR_SSL_NO_SHARED_CIPHER: "tls: no cipher suite supported by both client and server",
  ERR_SSL_UNSUPPORTED_PROTOCOL: "tls: client offered only unsupported versions",
  ERR_TLS_HANDSHAKE_TIMEOUT: "i/o timeout",
};

/** Go's names for the alerts of a failed handshake, by number (RFC 8446 section 6). */
const alerts: Readonly<Record<string, string>> = {
  40: "handshake failure",
  42: "bad certificate",
  44: "revoked certificate",
  45: "expired certificate",
  46: "unknown certificate",
  48: "unknown certificate authority",
  49: "access denied",
  70: "protocol version not supported",
  116: "certificate required",
};

const unknownAuthority = "x509: certificate signed by unknown authority";

/** Go's texts for OpenSSL's chain verification errors. */
const byVerification: Readonly<Record<string, string>> = {
  UNABLE_TO_GET_ISSUER_CERT: unknownAuthority,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: unknownAuthority,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: unknownAuthority,
  DEPTH_ZERO_SELF_SIGNED_CERT: unknownAuthority,
  SELF_SIGNED_CERT_IN_CHAIN: unknownAuthority,
  CERT_SIGNATURE_FAILURE: unknownAuthority,
  CERT_HAS_EXPIRED: "x509: certificate has expired or is not yet valid",
  CERT_NOT_YET_VALID: "x509: certificate has expired or is not yet valid",
  INVALID_PURPOSE: "x509: certificate specifies an incompatible key usage",
};

/**
 * The text to log, or undefined if the other side only disconnected. `verification` is Node's
 * socket.authorizationError.
 */
export function asGoSays(error: Error, verification?: unknown): string | undefined {
  const { code, message } = error as NodeJS.ErrnoException;
  if (verification !== undefined && verification !== null) {
    const reason = String(verification);
    return `tls: failed to verify certificate: ${byVerification[reason] ?? reason}`;
  }
  if (code === "ECONNRESET" || code === "EPIPE") return undefined;
  return byCode[code ?? ""] ?? alertOf(message) ?? message;
}

/** The alert that a Go server would send for this socket.authorizationError. */
export function alertFor(verification: unknown): string {
  const reason = byVerification[String(verification)];
  if (reason === unknownAuthority) return "unknown certificate authority";
  return String(verification) === "CERT_HAS_EXPIRED" ? "expired certificate" : "bad certificate";
}

/** The error code for a server certificate that is rejected although its chain is valid. */
export const refusedCode = "ERR_CERTIFICATE_REFUSED";

/** Alerts that mean that the other side refuses our certificate, or wants one. */
const certificateAlerts = /SSL alert number (4[2-9]|116)\b/;

/** Which side's certificate made the dial fail. Undefined for other, possibly transient, errors. */
export function isCertificateProblem(error: Error): "ours" | "theirs" | undefined {
  const { code = "", message } = error as NodeJS.ErrnoException;
  if (code === refusedCode || code in byVerification) return "theirs";
  return certificateAlerts.test(message) ? "ours" : undefined;
}

/** Go's texts for the errors of connect(2). */
const bySystem: Readonly<Record<string, string>> = {
  ECONNREFUSED: "connection refused",
  ECONNRESET: "connection reset by peer",
  EHOSTUNREACH: "no route to host",
  ENETUNREACH: "network is unreachable",
  ETIMEDOUT: "connection timed out",
  EACCES: "permission denied",
  ENOENT: "no such file or directory",
};

/** Describes a dial error in Go's wording. Unknown errors keep their message. */
export function explainDial(error: Error): string {
  // If the name has several addresses, report the last attempt. A refusal says more than a missing route.
  const attempts: SystemError[] = error instanceof AggregateError ? error.errors : [error];
  const last = attempts.findLast((it) => it.code === "ECONNREFUSED") ?? attempts.at(-1);
  const { code = "", message, syscall, address, port, hostname } = last as SystemError;
  const verification = byVerification[code];
  if (verification !== undefined) return `tls: failed to verify certificate: ${verification}`;
  if (syscall === "getaddrinfo" && code === "ENOTFOUND") {
    return `dial tcp: lookup ${hostname}: no such host`;
  }
  const reason = bySystem[code];
  if (syscall === "connect" && reason !== undefined) {
    const where = port === undefined ? `unix ${address}` : `tcp ${hostPort(address ?? "", port)}`;
    return `dial ${where}: connect: ${reason}`;
  }
  return byCode[code] ?? alertOf(message) ?? message;
}

/** What Node adds to errors of sockets and of name look-ups. */
interface SystemError extends NodeJS.ErrnoException {
  readonly address?: string;
  readonly port?: number;
  readonly hostname?: string;
}

const hostPort = (address: string, port: number): string =>
  address.includes(":") ? `[${address}]:${port}` : `${address}:${port}`;

function alertOf(message: string): string | undefined {
  const name = alerts[/SSL alert number (\d+)/.exec(message)?.[1] ?? ""];
  return name === undefined ? undefined : `remote error: tls: ${name}`;
}
