/** Words a message for the place where the command runs. */

import type { Variables } from "./kind.ts";

interface Wordings {
  /** Names a resource's fields and Secrets. */
  readonly pod: string;
  /** Names flags, variables and files. */
  readonly host: string;
}

/** The kubelet sets this variable in every container. */
export const isInPod = (env: Variables): boolean => Boolean(env["KUBERNETES_SERVICE_HOST"]);

export const byPlace = (wordings: Wordings, env: Variables = process.env): string =>
  isInPod(env) ? wordings.pod : wordings.host;

/** For a token service that did not answer. Those of GKE and EKS Pod Identity do not use port 443. */
export const tokenServiceAdvice = (env?: Variables): string =>
  byPlace(
    {
      pod:
        "Check that the token service is up, and that no network policy blocks it. The chart's policies " +
        "allow only port 443 until you add the service to networkPolicy.storage (docs/security.md#cloud-identities).",
      host: "Check that the token service is up and reachable from this machine, also through a proxy if one is set.",
    },
    env,
  );

/** Completes "credentials go into ...". */
export const placeOfCredentials = (): string =>
  byPlace({ pod: "the Secret that credentialsSecretRef names", host: "environment variables" });
