/** Validates a certificate chain by the rules of Go's crypto/x509 (src/trust/DESIGN.md). */
import type { X509Certificate } from "node:crypto";
import { messageOf } from "../lib/caught.ts";
import { hasKnownKey, hasKnownSignature, keyWeakness, signatureWeakness } from "./algorithms.ts";
import { fieldsOf } from "./certificate.ts";
import { CertificateError } from "./error.ts";
import { describe } from "./names.ts";

export type ChainUsage = "server" | "client";

/** From a certificate up to a trusted one. Each is signed by the next. */
type Path = readonly [X509Certificate, ...X509Certificate[]];

export const presentedMax = 16;
/** Go has the same limit. */
const signatureChecksMax = 100;

const usageIds = { server: "1.3.6.1.5.5.7.3.1", client: "1.3.6.1.5.5.7.3.2" };
const anyUsageId = "2.5.29.37.0";

/** All that a peer presented, in its order. Node links them as if each had issued the one before. */
export function chainOf(leaf: X509Certificate): X509Certificate[] {
  const chain = [leaf];
  for (let next = leaf.issuerCertificate; next; next = next.issuerCertificate) chain.push(next);
  return chain;
}

/**
 * Returns undefined if a valid path leads from the first presented certificate to one of `roots`.
 * The other presented ones may be in any order. Host names are not checked. It never throws.
 */
export function verifyChain(
  presented: readonly X509Certificate[],
  roots: readonly X509Certificate[],
  usage: ChainUsage,
  nowMs: number,
): CertificateError | undefined {
  return pathProblem(presented, roots, usage, nowMs) ?? formProblem(presented);
}

/**
 * Go refuses a malformed certificate even if the path does not use it. Ask this last: parsing is slow,
 * and the sender chooses how much there is.
 */
export function formProblem(presented: readonly X509Certificate[]): CertificateError | undefined {
  try {
    for (const cert of presented) fieldsOf(cert);
    return undefined;
  } catch (error) {
    return malformed(error);
  }
}

/** The part of `verifyChain` that parses only what a trusted CA has signed. */
export function pathProblem(
  presented: readonly X509Certificate[],
  roots: readonly X509Certificate[],
  usage: ChainUsage,
  nowMs: number,
): CertificateError | undefined {
  let fault: CertificateError | undefined;
  let difference: CertificateError | undefined;
  try {
    for (const path of signedPaths(presented, roots)) {
      fault = pathFault(path, usage, nowMs);
      if (fault !== undefined) continue;
      difference = differenceFromGo(path);
      if (difference === undefined) return undefined;
    }
  } catch (error) {
    return error instanceof CertificateError ? error : malformed(error);
  }
  return difference ?? fault ?? unknownAuthority();
}

/**
 * Yields each path whose names and signatures link up through CAs. Key identifiers play no part: of
 * two CAs with one name, both are tried.
 *
 * The search runs from the roots down. So a stranger's key is never used, and a stranger's chain
 * never reaches the parser.
 */
function* signedPaths(
  presented: readonly X509Certificate[],
  roots: readonly X509Certificate[],
): Generator<Path> {
  const [leaf] = presented;
  if (leaf === undefined) return;
  if (presented.length > presentedMax) {
    throw invalid(`more than ${presentedMax} certificates were presented; send only the chain`);
  }
  if (roots.some((root) => root.raw.equals(leaf.raw))) {
    yield [leaf];
    return;
  }
  let signatureChecks = 0;
  function* extend(path: Path): Generator<Path> {
    const [issuer] = path;
    for (const cert of presented) {
      if (cert.issuer !== issuer.subject || path.some((above) => isSame(above, cert))) continue;
      if (++signatureChecks > signatureChecksMax) {
        throw invalid("signature check attempts limit reached while verifying certificate chain");
      }
      if (!cert.verify(issuer.publicKey)) continue;
      if (!fieldsOf(cert).issuer.equals(fieldsOf(issuer).subject)) continue;
      if (cert === leaf) yield [cert, ...path];
      else if (fieldsOf(cert).isCa) yield* extend([cert, ...path]);
    }
  }
  for (const root of roots) yield* extend([root]);
}

/** A path visits no holder of a key twice, even by way of another certificate. */
const isSame = (a: X509Certificate, b: X509Certificate): boolean =>
  a.subject === b.subject &&
  a.subjectAltName === b.subjectAltName &&
  a.publicKey.asymmetricKeyType === b.publicKey.asymmetricKeyType &&
  a.publicKey.equals(b.publicKey);

/** Why Go refuses this path. Unlike OpenSSL, it ignores the leaf's key usage. */
function pathFault(path: Path, usage: ChainUsage, nowMs: number): CertificateError | undefined {
  for (const [depth, cert] of path.entries()) {
    const fields = fieldsOf(cert);
    if (fields.unhandledCritical !== undefined) {
      return invalid(`unhandled critical extension ${fields.unhandledCritical}`);
    }
    if (!(fields.notBeforeMs <= nowMs && nowMs <= fields.notAfterMs)) {
      return new CertificateError("expired", "certificate has expired or is not yet valid");
    }
    if (!allowsUsage(cert, usage))
      return invalid("certificate specifies an incompatible key usage");
    if (!hasKnownKey(cert)) return invalid(`${describe(cert)} has an unsupported type of key`);

    const issued = path[depth - 1];
    if (issued === undefined) continue;
    if (!maySign(cert)) {
      return invalid(`${describe(cert)} is not authorized to sign other certificates`);
    }
    if (depth - 1 > fields.pathLengthMax) {
      return invalid("too many intermediates for path length constraint");
    }
    if (!hasKnownSignature(issued, cert)) {
      return invalid(`${describe(issued)} has an unsupported signature algorithm`);
    }
  }
  return undefined;
}

/** Why we refuse a path that Go may accept. */
function differenceFromGo(path: Path): CertificateError | undefined {
  for (const cert of path) {
    // Nothing rests on the signature of the trusted certificate itself.
    const isTrusted = cert === path.at(-1);
    const weakness = keyWeakness(cert) ?? (isTrusted ? undefined : signatureWeakness(cert));
    if (weakness !== undefined)
      return new CertificateError("weak", `${describe(cert)} ${weakness}`);
    const { unsupported } = fieldsOf(cert);
    if (unsupported !== undefined) {
      const reason = `${describe(cert)} has ${unsupported}, so the chain must pass "openssl verify"`;
      return new CertificateError("unsupported", reason);
    }
  }
  return undefined;
}

/** A root of version 1 has no extensions with which to say that it is a CA. False for a malformed one. */
export function maySign(cert: X509Certificate): boolean {
  try {
    const { isVersion3, isCa, maySignCertificates } = fieldsOf(cert);
    return (isCa || !isVersion3) && maySignCertificates;
  } catch {
    return false;
  }
}

/** A certificate without extended key usages allows all (RFC 5280 4.2.1.12). */
export function allowsUsage(cert: X509Certificate, usage: ChainUsage): boolean {
  // Despite its name, this property lists the extended key usages.
  const allowed = cert.keyUsage ?? [];
  return allowed.length === 0 || allowed.includes(anyUsageId) || allowed.includes(usageIds[usage]);
}

const invalid = (reason: string): CertificateError => new CertificateError("invalid", reason);

export const malformed = (error: unknown): CertificateError =>
  invalid(`malformed certificate: ${messageOf(error)}`);

const unknownAuthority = (): CertificateError =>
  new CertificateError("unknown-authority", "certificate signed by unknown authority");
