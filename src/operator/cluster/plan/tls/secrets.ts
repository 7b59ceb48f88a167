/** Changes Secrets, for certificates.ts and publish.ts. */
import type { ObservedSecret } from "../../observe/index.ts";
import { stepPlan } from "../facts/facts.ts";
import type { Plan, SecretChange } from "../types.ts";

/** The reason of condition Progressing while certificates are written. */
export const reason = "Certificates";

/** A plan that creates the Secret, or updates the observed version. */
export function change(
  secret: SecretChange,
  live: ObservedSecret | undefined,
  message: string,
): Plan {
  const on = live && { uid: live.uid, resourceVersion: live.resourceVersion };
  return stepPlan({ kind: "secret", change: secret, ...on }, reason, message);
}
