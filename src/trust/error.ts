/** Why a peer's certificate is refused. */
import { noCertificate, refusedCode } from "../lib/network/connection-failure.ts";

/**
 * `weak` and `unsupported` are the named differences from Go (docs/differences.md#tls). They are
 * reported only for a path that has no other fault. Go refuses the other kinds too.
 */
type CertificateErrorKind =
  "unknown-authority" | "expired" | "invalid" | "host" | "weak" | "unsupported";

/** The message is Go's where Go has one, because etcd's users search their logs for it. */
export class CertificateError extends Error {
  readonly code = refusedCode;
  readonly kind: CertificateErrorKind;

  constructor(kind: CertificateErrorKind, reason: string) {
    super(`tls: failed to verify certificate: x509: ${reason}`);
    this.kind = kind;
  }
}

/** A client that must show a certificate has shown none. */
export class NoCertificateError extends Error {
  constructor() {
    super(noCertificate);
  }
}
