/** Judges the cluster's Secrets with certificates, and whether the operator can ask the members. */

import type { CertificateFacts } from "../../../../pki/index.ts";
import { hasTls, operatorSecretName } from "../../objects/index.ts";
import type { ObservedSecret } from "../../observe/index.ts";
import type { Facts } from "./facts.ts";

export const nowMs = (facts: Facts): number => Date.parse(facts.context.now);
export const secretOf = (facts: Facts, name: string): ObservedSecret | undefined =>
  facts.observed.tls?.secrets.get(name);

export const hasExpired = (facts: Facts, { notAfterMs }: CertificateFacts): boolean =>
  notAfterMs <= nowMs(facts);

/** Why this Secret cannot be used as it is; undefined when it can. */
export function faultOf(facts: Facts, name: string): string | undefined {
  const live = secretOf(facts, name);
  if (live === undefined) return `Secret ${name} does not exist`;
  if (live.certificate === undefined) {
    return `Secret ${name} needs a readable tls.crt and a matching tls.key`;
  }
  if (live.trusted === "") return `Secret ${name} needs ca.crt, the authorities to trust`;
  const until = new Date(live.certificate.notAfterMs).toISOString();
  if (hasExpired(facts, live.certificate))
    return `Secret ${name}: its certificate expired at ${until}`;
  if (live.issuer && hasExpired(facts, live.issuer))
    return `Secret ${name}: the authority that signed its certificate has expired`;
  return undefined;
}

/** Whether the operator has no usable client certificate. Missing answers then prove nothing. */
export const lacksCertificate = (facts: Facts): boolean =>
  facts.observed.tls !== undefined &&
  hasTls(facts.cluster, "client") &&
  faultOf(facts, operatorSecretName(facts.cluster)) !== undefined;

/** Whether the operator lacks valid credentials. Status then keeps the last known values. */
export const lacksAccess = (facts: Facts): boolean =>
  lacksCertificate(facts) || facts.observed.denied !== undefined;
