/** Changes Secrets, and says when their certificates are due. */
import type { ObservedSecret } from "../../observe/index.ts";
import { nowMs } from "../facts/credentials.ts";
import { type Facts, stepPlan } from "../facts/facts.ts";
import type { Plan, SecretChange } from "../types.ts";

/** The reason of condition Progressing while certificates are written. */
export const reason = "Certificates";

export const portNames = ["client", "peer"] as const;

/** The elapsed share of a certificate's validity: 0 at its start, 1 at expiry. */
export function age(facts: Facts, { certificate }: ObservedSecret): number {
  if (certificate === undefined) return 1;
  return (
    (nowMs(facts) - certificate.notBeforeMs) /
    Math.max(1, certificate.notAfterMs - certificate.notBeforeMs)
  );
}

/** Due after two thirds of the validity, minus up to a tenth as jitter to spread renewals. */
export function isDue(facts: Facts, live: ObservedSecret): boolean {
  const part = Number.parseInt(live.certificate?.fingerprint.slice(0, 8) ?? "0", 16) / 2 ** 32;
  return age(facts, live) >= 2 / 3 - part / 10;
}

/** Whether the certificate is so near its end that the user is warned. */
export const endsSoon = (facts: Facts, live: ObservedSecret): boolean =>
  age(facts, live) >= 11 / 12;

/** A plan that creates the Secret, or updates the observed version. */
export function change(
  secret: SecretChange,
  live: ObservedSecret | undefined,
  message: string,
): Plan {
  const on = live && { uid: live.uid, resourceVersion: live.resourceVersion };
  return stepPlan({ kind: "secret", change: secret, ...on }, reason, message);
}
