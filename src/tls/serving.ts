/** What a listener needs for TLS, and a copy of it for a thread that reads no files. */
import type { X509Certificate } from "node:crypto";
import tls from "node:tls";
import { commonNameOf, isGoodFor } from "./certificate.ts";
import { trimZeros } from "./crl.ts";
import type { TlsFiles } from "./types.ts";

const notAllowed = "client certificate authentication failed";

/** `TlsContexts` documents the members. */
export interface ServingTls {
  readonly asksForCertificates: boolean;
  readonly mayRefuse: boolean;
  readonly generation: number;
  refresh(): void;
  contextOptions(): tls.SecureContextOptions;
  serverContext(): tls.SecureContext;
  refusal(leaf: X509Certificate): string | undefined;
}

/** Plain data, which can be sent to another thread. */
export interface ServingState {
  readonly generation: number;
  readonly options: tls.SecureContextOptions;
  readonly asksForCertificates: boolean;
  readonly files: TlsFiles;
  /** Undefined if there is no revocation list, or if it was never read. */
  readonly revoked: ReadonlySet<string> | undefined;
}

/** Serves with the state that its owner last assigned. */
export class CopiedTls implements ServingTls {
  state: ServingState;

  constructor(state: ServingState) {
    this.state = state;
  }

  get asksForCertificates(): boolean {
    return this.state.asksForCertificates;
  }

  get mayRefuse(): boolean {
    return mayRefuse(this.state.files);
  }

  get generation(): number {
    return this.state.generation;
  }

  refresh(): void {}

  contextOptions(): tls.SecureContextOptions {
    return this.state.options;
  }

  serverContext(): tls.SecureContext {
    return tls.createSecureContext(this.state.options);
  }

  refusal(leaf: X509Certificate): string | undefined {
    return refusalOf(leaf, this.state.files, this.state.revoked);
  }
}

/** Whether `refusalOf` has anything to check. */
export const mayRefuse = ({ allowedCns, allowedHostnames, crlFile }: TlsFiles): boolean =>
  allowedCns.length > 0 || allowedHostnames.length > 0 || crlFile !== undefined;

/** Why the allowed names or the revocation list reject a verified certificate, or undefined. */
export function refusalOf(
  leaf: X509Certificate,
  files: TlsFiles,
  revoked: ReadonlySet<string> | undefined,
): string | undefined {
  const problem = allowProblem(leaf, files);
  if (problem !== undefined || files.crlFile === undefined) return problem;
  // Fail closed if the revocation list could never be read.
  if (revoked === undefined) return `the revocation list ${files.crlFile} was never read`;
  for (const cert of presented(leaf)) {
    if (!revoked.has(trimZeros(cert.serialNumber))) continue;
    return `transport: certificate serial ${cert.serialNumber.toLowerCase()} revoked`;
  }
  return undefined;
}

export function allowProblem(cert: X509Certificate, files: TlsFiles): string | undefined {
  const { allowedCns, allowedHostnames } = files;
  if (allowedCns.length > 0)
    return allowedCns.includes(commonNameOf(cert)) ? undefined : notAllowed;
  if (allowedHostnames.length === 0) return undefined;
  return allowedHostnames.some((host) => isGoodFor(cert, host)) ? undefined : notAllowed;
}

/**
 * The presented chain, leaf first, without the root that Node appends from our CAs. A list cannot
 * revoke a root, but might contain the same serial number by chance.
 */
function presented(leaf: X509Certificate): X509Certificate[] {
  const chain = [leaf];
  for (let next = leaf.issuerCertificate; next !== undefined; next = next.issuerCertificate) {
    if (next.checkIssued(next) || chain.length > 10) break;
    chain.push(next);
  }
  return chain;
}
