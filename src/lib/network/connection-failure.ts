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

/** The text to log for a failed handshake, or undefined if the other side only disconnected. */
export function asGoSays(error: Error): string | undefined {
  const { code, message } = error as NodeJS.ErrnoException;
  if (code === "ECONNRESET" || code === "EPIPE") return undefined;
  return byCode[code ?? ""] ?? alertOf(message) ?? message;
}

/** The error code for a peer's certificate that we refuse. */
export const refusedCode = "ERR_CERTIFICATE_REFUSED";

/** Alerts that mean that the other side refuses our certificate, or wants one. */
const certificateAlerts = /SSL alert number (4[2-9]|116)\b/;

/** Which side's certificate made the dial fail. Undefined for other, possibly transient, errors. */
export function isCertificateProblem(error: Error): "ours" | "theirs" | undefined {
  const { code = "", message } = error as NodeJS.ErrnoException;
  if (code === refusedCode) return "theirs";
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
