/** Reads the certificates that a client presented, in bounded memory (src/trust/DESIGN.md#the-memory-of-refused-chains). */
import type { X509Certificate } from "node:crypto";
import type { DetailedPeerCertificate, TLSSocket } from "node:tls";
import { collectInSteps, discardedYoung } from "../collector/index.ts";
import { encodePem } from "../lib/secrets/pem.ts";
import type { Authorities } from "./authorities.ts";
import { chainOf, presentedMax } from "./chain.ts";
import { nodeCrypto } from "./node.ts";

const MiB = 1 << 20;
/** From this much on, the copies of refused chains are collected. */
const collectedFromBytes = 4 * MiB;
/** From this much on, a chain is copied only if its linked part passes. */
const refusedBytesMax = 16 * MiB;
/** The pause after a full collection, so that strangers cannot keep the collector busy. */
const pauseMs = 1000;

/** About what OpenSSL takes for a parsed certificate. A name of many short parts takes the most. */
const nativeBytesOf = (cert: X509Certificate): number => 4096 + 16 * cert.raw.length;

/** The native memory that this thread's copies of refused chains still hold. */
class RefusedCopies {
  bytes = 0;
  /** What each of the next full collections frees. */
  readonly #freed: number[] = [];
  #isCollecting = false;

  add(chain: readonly X509Certificate[]): void {
    // A collection that is under way frees none of these.
    const first = this.#isCollecting ? 1 : 0;
    for (const [depth, cert] of chain.entries()) {
      this.#note(first + depth, nativeBytesOf(cert));
      // All links share one copy of the encoded chain.
      this.#note(first + chain.length - 1, cert.raw.length);
    }
  }

  collectIfDue(): void {
    if (this.#isCollecting || this.bytes < collectedFromBytes) return;
    this.#isCollecting = true;
    void collectInSteps().then(() => {
      this.bytes -= this.#freed.shift() ?? 0;
      setTimeout(() => {
        this.#isCollecting = false;
        if (this.bytes >= refusedBytesMax) this.collectIfDue();
      }, pauseMs).unref();
    });
  }

  #note(collection: number, bytes: number): void {
    this.#freed[collection] = (this.#freed[collection] ?? 0) + bytes;
    this.bytes += bytes;
  }
}

const refused = new RefusedCopies();

/** A certificate without a chain is freed by a collection of the young generation. */
function single(raw: Buffer): X509Certificate {
  // Node would prefer a PEM block inside the DER, which the certificate's owner may have chosen.
  const cert = new (nodeCrypto().X509Certificate)(encodePem({ label: "CERTIFICATE", bytes: raw }));
  discardedYoung(nativeBytesOf(cert));
  return cert;
}

/** The client's own certificate, without a copy of its chain. Undefined if it presented none. */
export function leafOf(socket: TLSSocket): X509Certificate | undefined {
  const raw = socket.getPeerCertificate()?.raw;
  return raw && single(raw);
}

/**
 * Returns what `problemOf` says of all that the client presented. While refused chains hold too much
 * memory, it is first asked about the linked part, and its no stands. The client must have a certificate.
 */
export function judgePresented(
  socket: TLSSocket,
  authorities: Authorities,
  problemOf: (chain: readonly X509Certificate[]) => Error | undefined,
): Error | undefined {
  if (refused.bytes >= refusedBytesMax) {
    const problem = problemOf(linkedChain(socket, authorities));
    if (problem !== undefined) return problem;
  }
  const chain = chainOf(socket.getPeerX509Certificate() as X509Certificate);
  const problem = problemOf(chain);
  if (problem === undefined) return undefined;
  refused.add(chain);
  refused.collectIfDue();
  return problem;
}

/** The leaf, and those presented certificates that OpenSSL links to it by names and key identifiers. */
function linkedChain(
  socket: TLSSocket,
  { certificates: trusted, hasRing }: Authorities,
): X509Certificate[] {
  const chain: X509Certificate[] = [];
  // Node follows the issuers among the trusted CAs too, and never returns if two have signed each other.
  let next = socket.getPeerCertificate(!hasRing) as DetailedPeerCertificate | undefined;
  while (next !== undefined && chain.length <= presentedMax) {
    const { raw, issuerCertificate }: DetailedPeerCertificate = next;
    // The client may not have presented these.
    if (chain.length > 0 && trusted.some((ca) => ca.raw.equals(raw))) break;
    chain.push(single(raw));
    next = issuerCertificate === next ? undefined : issuerCertificate;
  }
  return chain;
}
