/** Tries a certificate in a real handshake in memory, before anyone depends on it (src/trust/DESIGN.md#the-trial). */
import type { X509Certificate } from "node:crypto";
import type { SecureContextOptions } from "node:tls";
import { errorOf } from "../lib/caught.ts";
import { acceptTls } from "./accept.ts";
import { firstWeakKey, keyWeakness } from "./algorithms.ts";
import { Authorities, authoritiesIn } from "./authorities.ts";
import { fieldsOf } from "./certificate.ts";
import { type ChainUsage, verifyChain } from "./chain.ts";
import { connectTls } from "./dial.ts";
import { CertificateError } from "./error.ts";
import { loadKeyPair } from "./key-pair.ts";
import { describe } from "./names.ts";
import { nodeTls } from "./node.ts";

interface CertificateTrial {
  readonly usage: ChainUsage;
  /** PEM, with any intermediates. */
  readonly cert: string | Uint8Array;
  readonly key: string | Uint8Array;
  /** The CAs that are configured for this port, as PEM. Empty if there are none. */
  readonly ca: string;
  readonly protocol?: Pick<SecureContextOptions, "minVersion" | "maxVersion" | "ciphers">;
}

export type TrialResult =
  | { readonly kind: "passed" }
  /** It can be presented, but none of the CAs has signed it. The other end may have the right one. */
  | { readonly kind: "unknown-authority" }
  /** A named difference from Go. Only this kind may block a step. */
  | { readonly kind: "difference"; readonly cause: string }
  /** Go fails too, or may. */
  | { readonly kind: "failed"; readonly cause: string };

const handshakeMsMax = 10_000;

/** Never rejects. Host names, allowed names and revocation are not tried. */
export async function tryCertificate(trial: CertificateTrial): Promise<TrialResult> {
  const authorities = new Authorities(() => [trial.ca]);
  try {
    const error = await shakeHands(trial, authorities).catch(errorOf);
    return error ? explain(error, trial, authorities.certificates) : { kind: "passed" };
  } catch (error) {
    return { kind: "failed", cause: errorOf(error).message };
  }
}

/** Both ends have the same files, and only one of them verifies. Resolves to the first error. */
async function shakeHands(
  { usage, protocol, cert, key }: CertificateTrial,
  authorities: Authorities,
): Promise<Error | undefined> {
  const isServer = usage === "server";
  const secureContext = nodeTls().createSecureContext({
    ...loadKeyPair(Buffer.from(cert), Buffer.from(key)),
    ca: authorities.certificates.map(String),
    allowPartialTrustChain: true,
    // A client's key need not fit the cipher suites, but here it has to serve as well.
    ...(isServer && protocol),
  });
  const [near, far] = process.getBuiltinModule("node:stream").duplexPair();
  return await new Promise((resolve) => {
    const timer = setTimeout(() => finish(new Error("TLS handshake timeout")), handshakeMsMax);
    const finish = (error?: Error): void => {
      clearTimeout(timer);
      resolve(error);
      // OpenSSL is still on the stack.
      setImmediate(() => {
        server.destroy();
        client.destroy();
      });
    };
    const server = acceptTls(
      near,
      {
        secureContext,
        authorities: isServer ? undefined : authorities,
        alertsWithoutCertificate: true,
      },
      isServer ? ignore : finish,
    ).on("error", finish);
    const client = connectTls(
      {
        socket: far,
        secureContext,
        authorities,
        rejectUnauthorized: isServer,
        checkServerIdentity: ignore,
      },
      isServer ? finish : ignore,
    ).on("error", finish);
  });
}

const ignore = (): undefined => undefined;

/** OpenSSL may refuse to load or present the files before anyone verifies them, and names no certificate. */
function explain(
  error: Error,
  trial: CertificateTrial,
  roots: readonly X509Certificate[],
): TrialResult {
  const chain = authoritiesIn(trial.cert);
  const verdict = verifyChain(chain, roots, trial.usage, Date.now());
  if (verdict !== undefined && verdict.kind !== "unknown-authority") {
    const differs = verdict.kind === "weak" || verdict.kind === "unsupported";
    return { kind: differs ? "difference" : "failed", cause: verdict.message };
  }
  if (error instanceof CertificateError) {
    // Whoever signed this certificate, nobody else could pass against such CAs.
    const cause = roots.every(keyWeakness) ? firstWeakKey(roots) : undefined;
    return cause ? { kind: "difference", cause } : { kind: "unknown-authority" };
  }
  // OpenSSL completes the chain from the CAs, and may pick one that Go's path does not need.
  const blamesCa = "code" in error && error.code === "ERR_SSL_CA_KEY_TOO_SMALL";
  const cause = firstWeakKey(blamesCa ? [...chain, ...roots] : chain) ?? tls12Problem(chain, trial);
  return cause ? { kind: "difference", cause } : { kind: "failed", cause: error.message };
}

/** Before TLS 1.3, OpenSSL serves with an elliptic key only if its key usage allows signatures. */
function tls12Problem(
  [leaf]: readonly X509Certificate[],
  { usage, protocol }: CertificateTrial,
): string | undefined {
  if (leaf === undefined || usage !== "server" || protocol?.maxVersion !== "TLSv1.2")
    return undefined;
  if (leaf.publicKey.asymmetricKeyType === "rsa" || fieldsOf(leaf).maySignHandshakes)
    return undefined;
  return `${describe(leaf)} has an elliptic key without the key usage digitalSignature; add that, or allow TLS 1.3`;
}
