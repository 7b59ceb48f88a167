/**
 * Plans the creation and rotation of CAs. See src/operator/cluster/plan/tls/DESIGN.md#certificates.
 *
 * An authority is a CA, and a leaf is a certificate that it signs. A new CA is first added to every
 * ca.crt. It signs only after `rotationStepMs`, and the old CA is dropped once the new leaves are
 * as old.
 */
import { parsePeriod } from "../../../../lib/text/duration.ts";
import { type CertificateFacts, joinBundles, splitBundle } from "../../../../pki/index.ts";
import { advise, explain, type Message, manualRemedy, type Problem } from "../../../types/index.ts";
import {
  authorityCommonName,
  authorityDuration,
  authoritySecretName,
  clientSecretName,
  type LeafPlan,
  leavesOf,
  type TlsPortName,
  tlsOf,
} from "../../objects/index.ts";
import type { ObservedSecret } from "../../observe/index.ts";
import { hasExpired, nowMs, secretOf } from "../facts/credentials.ts";
import type { Facts } from "../facts/facts.ts";
import type { Plan } from "../types.ts";
import { alsoPublished } from "./publish.ts";
import { change, endsSoon, isDue, portNames } from "./secrets.ts";

/**
 * The wait between the steps of a CA rotation. Kubelets update a mounted Secret within two minutes,
 * but a client that reads its files only at startup needs time to be restarted.
 */
const rotationStepMs = 3_600_000;

/** The wait before a CA signs that the user has put back. Clients that trust only it wait as long. */
const replacementStepMs = 300_000;

/** How many CAs a ca.crt lists. Only repeated replacement of the CA leads to more than two. */
const trustedMax = 8;

/** The certificates that the operator's own CA would sign for this port. */
export const ownLeaves = (facts: Facts, portName: TlsPortName): readonly LeafPlan[] =>
  leavesOf(facts.cluster, portName, { mode: "Operator" });

export const authorityOf = (facts: Facts, portName: TlsPortName): ObservedSecret | undefined =>
  secretOf(facts, authoritySecretName(facts.cluster.metadata.name, portName));

const isPublished = ({ cluster }: Facts, { secret }: LeafPlan): boolean =>
  secret === clientSecretName(cluster.metadata.name);

/** The Secrets of the members and of the operator. That of applications may be another issuer's. */
const privateLeaves = (facts: Facts, portName: TlsPortName): ObservedSecret[] =>
  ownLeaves(facts, portName)
    .filter((leaf) => !isPublished(facts, leaf))
    .flatMap((leaf) => secretOf(facts, leaf.secret) ?? []);

/** Whether the CA that has signed this leaf is no longer in its Secret. */
const hasLostIssuer = ({ certificate, issuer }: ObservedSecret): boolean =>
  certificate !== undefined && issuer === undefined;

/** Whether the user has put another CA into the Secret, and the leaves have yet to follow. */
const isReplaced = (facts: Facts, portName: TlsPortName): boolean =>
  privateLeaves(facts, portName).some(hasLostIssuer);

/** Whether this CA has signed all leaves so long ago that nobody presents an earlier one. */
function hasSignedAll(facts: Facts, portName: TlsPortName, signer: ObservedSecret): boolean {
  const { fingerprint, notBeforeMs: createdMs = 0 } = signer.certificate ?? {};
  const isOldEnough = ({ notBeforeMs, notAfterMs }: CertificateFacts): boolean => {
    const ageMs = nowMs(facts) - notBeforeMs;
    const validityMs = notAfterMs - notBeforeMs;
    if (ageMs >= rotationStepMs) return true;
    // Short-lived certificates never get that old. After one validity, those of the old CA have expired.
    // That is untrue if the duration was shortened meanwhile, so the new ones also need some age.
    return nowMs(facts) - createdMs >= validityMs && ageMs >= validityMs / 4;
  };
  return ownLeaves(facts, portName).every((leaf) => {
    const { certificate, issuer } = secretOf(facts, leaf.secret) ?? {};
    return certificate && issuer?.fingerprint === fingerprint && isOldEnough(certificate);
  });
}

/**
 * The CAs that the port trusts. The leaves themselves remember former CAs, because the user may
 * replace the CA's Secret, and the operator drops none from a Secret of the user.
 */
function trustedAuthorities(facts: Facts, portName: TlsPortName, signer: ObservedSecret): string[] {
  const leaves = privateLeaves(facts, portName);
  const hasSigned = leaves.some((it) => it.issuer?.fingerprint === signer.certificate?.fingerprint);
  const [own = ""] = splitBundle(signer.trusted);
  const listed = signer.controlled || !hasSigned ? signer.trusted : own;
  const former = hasSignedAll(facts, portName, signer) ? "" : (leaves[0]?.trusted ?? "");
  return splitBundle(joinBundles(listed, former)).slice(0, trustedMax);
}

/** The ca.crt of a leaf. */
export const trustedBy = (facts: Facts, leaf: LeafPlan, signer: ObservedSecret): string =>
  joinBundles(
    ...trustedAuthorities(facts, leaf.side, signer),
    isPublished(facts, leaf) ? alsoPublished(facts) : "",
  );

/** Whether every ca.crt has listed the new CA for long enough that it may sign this leaf again. */
export function maySign(
  facts: Facts,
  portName: TlsPortName,
  signer: ObservedSecret,
  renewed: ObservedSecret,
): boolean {
  if (trustedAuthorities(facts, portName, signer).length <= 1) return true;
  if (hasLostIssuer(renewed) && facts.members.every((it) => it.pod === undefined)) return true;
  const stepMs = hasLostIssuer(renewed) ? replacementStepMs : rotationStepMs;
  return ownLeaves(facts, portName).every((leaf) => {
    const { trusted, trustedSinceMs = Number.POSITIVE_INFINITY } =
      secretOf(facts, leaf.secret) ?? {};
    return trusted === trustedBy(facts, leaf, signer) && nowMs(facts) - trustedSinceMs >= stepMs;
  });
}

/** Creates the port's CA, creates its successor when it is due, or drops the former CAs. */
export function authority(facts: Facts, portName: TlsPortName): Plan | undefined {
  const { name } = facts.cluster.metadata;
  const secret = authoritySecretName(name, portName);
  const live = secretOf(facts, secret);
  const durationMs = parsePeriod(authorityDuration(facts.cluster)) ?? 0;
  const commonName = authorityCommonName(name, portName);
  const make = (trusted: string, why: string): Plan =>
    change({ kind: "authority", secret, commonName, durationMs, trusted }, live, why);
  if (live === undefined) {
    // Users delete the Secret to ask for a new CA, so the old CAs stay trusted for a while.
    const own = ownLeaves(facts, portName).map((leaf) => secretOf(facts, leaf.secret));
    const before = own.find((it) => it !== undefined && it.trusted !== "")?.trusted ?? "";
    return make(before, `creating an authority for ${portName}s in Secret ${secret}`);
  }
  if (live.certificate === undefined) return undefined; // brokenAuthority() reports it.
  if (!live.controlled || isReplaced(facts, portName)) return undefined;
  if (live.trustedCount <= 1 || hasExpired(facts, live.certificate)) {
    if (!isDue(facts, live)) return undefined;
    return make(live.trusted, `creating the next authority for ${portName}s in Secret ${secret}`);
  }
  if (!hasSignedAll(facts, portName, live)) return undefined;
  const message = `only the newest authority for ${portName}s is trusted from now on`;
  return change({ kind: "retire", secret }, live, message);
}

const portsOfOperator = (facts: Facts): TlsPortName[] =>
  portNames.filter((it) => tlsOf(facts.cluster)[it] === "Operator");

function toGetNewAuthority({ name, controlled }: ObservedSecret) {
  const what = controlled ? `Secret ${name}` : `Secret ${name}, and whatever would create it again`;
  return advise`To get a new authority, ${manualRemedy(`delete ${what}`, "the authority that clients trust")}`;
}

/** Reports a CA Secret that can no longer sign, and that the operator does not replace. */
export function brokenAuthority(facts: Facts): Message | undefined {
  for (const portName of portsOfOperator(facts)) {
    const live = authorityOf(facts, portName);
    if (live === undefined) continue;
    const { name, certificate, controlled } = live;
    if (certificate === undefined)
      return explain(
        `Secret ${name} needs a matching tls.crt and tls.key`,
        advise`To keep the authority, put both back`,
        toGetNewAuthority(live),
      ).message;
    if (hasExpired(facts, certificate) && (!controlled || isReplaced(facts, portName)))
      return explain(
        `the authority in Secret ${name} expired at ${new Date(certificate.notAfterMs).toISOString()}`,
        advise`If you have kept a later authority of this cluster, put that into Secret ${name}`,
        toGetNewAuthority(live),
      ).message;
  }
  return undefined;
}

/** Warns before a kept CA expires. */
export function expiringAuthority(facts: Facts): Problem | undefined {
  const live = portsOfOperator(facts)
    .map((portName) => authorityOf(facts, portName))
    .find((it) => it?.isKeptAuthority && endsSoon(facts, it));
  if (live?.certificate === undefined) return undefined;
  const { message } = explain(
    `the authority in Secret ${live.name} expires at ${new Date(live.certificate.notAfterMs).toISOString()}`,
    "The operator does not rotate it, because that Secret is yours",
    toGetNewAuthority(live),
  );
  return { reason: "CertificateExpires", message };
}
