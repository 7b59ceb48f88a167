/** What a listener needs for TLS, and a copy of it for a thread that reads no files. */
import type { X509Certificate } from "node:crypto";
import tls from "node:tls";
import { Authorities, commonNameOf, matchesHost } from "../trust/index.ts";
import { isRevoked, type RevocationList } from "./crl.ts";
import type { TlsFiles } from "./types.ts";

const notAllowed = "client certificate authentication failed";

export type ContextOptions = tls.SecureContextOptions & { readonly ca: string[] };

/** OpenSSL's context, and the same CAs for the check that follows OpenSSL's no. */
export interface VerifyingContext {
  readonly secureContext: tls.SecureContext;
  readonly authorities: Authorities;
}

export const createContext = (options: ContextOptions): VerifyingContext => ({
  secureContext: tls.createSecureContext(options),
  authorities: new Authorities(() => options.ca),
});

/** `TlsContexts` documents the members. */
export interface ServingTls {
  readonly asksForCertificates: boolean;
  readonly mayRefuse: boolean;
  refresh(): void;
  serverContext(): VerifyingContext;
  refusal(chain: readonly X509Certificate[]): string | undefined;
}

/** Plain data, which can be sent to another thread. */
export interface ServingState {
  readonly generation: number;
  readonly options: ContextOptions;
  readonly asksForCertificates: boolean;
  readonly files: TlsFiles;
  /** Undefined if there is no revocation list, or if it was never read. */
  readonly revoked: readonly RevocationList[] | undefined;
}

/** Serves with the state that its owner last assigned. */
export class CopiedTls implements ServingTls {
  state: ServingState;
  #made: { readonly generation: number; readonly context: VerifyingContext } | undefined;

  constructor(state: ServingState) {
    this.state = state;
  }

  get asksForCertificates(): boolean {
    return this.state.asksForCertificates;
  }

  get mayRefuse(): boolean {
    return mayRefuse(this.state.files);
  }

  refresh(): void {}

  serverContext(): VerifyingContext {
    const { generation, options } = this.state;
    if (this.#made?.generation !== generation) {
      this.#made = { generation, context: createContext(options) };
    }
    return this.#made.context;
  }

  refusal(chain: readonly X509Certificate[]): string | undefined {
    return refusalOf(chain, this.state.files, this.state.revoked);
  }
}

/** Whether `refusalOf` has anything to check. */
export const mayRefuse = ({ allowedCns, allowedHostnames, crlFile }: TlsFiles): boolean =>
  allowedCns.length > 0 || allowedHostnames.length > 0 || crlFile !== undefined;

/** Why the allowed names or the revocation list reject a verified chain, or undefined. */
export function refusalOf(
  chain: readonly X509Certificate[],
  files: TlsFiles,
  revoked: readonly RevocationList[] | undefined,
): string | undefined {
  const leaf = chain[0] as X509Certificate;
  const problem = allowProblem(leaf, files);
  if (problem !== undefined || files.crlFile === undefined) return problem;
  // Fail closed if the revocation list could never be read.
  if (revoked === undefined) return `the revocation list ${files.crlFile} was never read`;
  for (const cert of chain) {
    if (!isRevoked(cert, revoked)) continue;
    // A list cannot revoke a root, but might contain the same serial number by chance.
    if (cert !== leaf && cert.subject === cert.issuer && cert.verify(cert.publicKey)) continue;
    return `transport: certificate serial ${cert.serialNumber.toLowerCase()} revoked`;
  }
  return undefined;
}

export function allowProblem(cert: X509Certificate, files: TlsFiles): string | undefined {
  const { allowedCns, allowedHostnames } = files;
  if (allowedCns.length > 0)
    return allowedCns.includes(commonNameOf(cert)) ? undefined : notAllowed;
  if (allowedHostnames.length === 0) return undefined;
  return allowedHostnames.some((host) => matchesHost(cert, host)) ? undefined : notAllowed;
}
