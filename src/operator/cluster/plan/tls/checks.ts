/**
 * The conditions under which a switch of TLS may continue. Each returns what the user has to do.
 *
 * A switch turns TLS on or off, or changes its source of certificates.
 *
 * Terms: src/operator/DESIGN.md#terms
 */

import { allowsUsage, isTrustedBy } from "../../../../pki/index.ts";
import {
  explainStop,
  type Message,
  type TlsSetting,
  type TlsSource,
  withLines,
} from "../../../types/index.ts";
import {
  type CertificateUse,
  certificateSource,
  certificateSourceInSpec,
  certificateUses,
  hasTls,
  matchesHostname,
  memberSecretName,
  peerHostname,
  type TlsPortName,
} from "../../objects/index.ts";
import { faultOf, nowMs, secretOf } from "../facts/credentials.ts";
import { type Facts, stopPlan } from "../facts/facts.ts";
import type { Plan } from "../types.ts";

export const blocked = (message: Message | undefined): Plan | undefined =>
  message === undefined ? undefined : stopPlan("TLSSwitchBlocked", message, 5_000);

/**
 * Either default would harm: refusing plain text cuts off today's clients, and accepting it leaves a
 * cluster open that its owner takes for protected.
 */
export function undecidedPlaintext({ cluster }: Facts): Message | undefined {
  if (cluster.spec.tls?.client?.allowPlaintext !== undefined) return undefined;
  return explainStop(
    "the spec turns client TLS on, and does not say whether clients without a certificate keep their access",
    "set spec.tls.client.allowPlaintext to true until the applications have their certificates",
    "set it to false, which refuses them at the end of the switch",
  );
}

/** The first Secret of this source that is missing, unreadable or expired. */
export const missingCertificate = (
  facts: Facts,
  portName: TlsPortName,
  source: TlsSource,
): string | undefined =>
  certificateUses(facts.cluster, portName, source)
    .map(([secret]) => faultOf(facts, secret))
    .find((fault) => fault !== undefined);

/**
 * Why handshakes with this source's certificates would fail. A member that is reached in plain text
 * is healthy with any certificate, so the error would show only when the last URL has changed. The
 * quorum that could change the URLs back would then be gone.
 */
export function wrongCertificate(
  facts: Facts,
  portName: TlsPortName,
  source: TlsSource,
): string | undefined {
  const member = memberSecretName(facts.cluster, portName, source);
  const name = peerHostname(facts.cluster);
  if (!matchesHostname(secretOf(facts, member)?.certificate?.hosts ?? [], name)) {
    return `Secret ${member}: its certificate needs the name ${name.replace("member", "*")}`;
  }
  return certificateUses(facts.cluster, portName, source)
    .map((use) => wrongUse(facts, use))
    .find((fault) => fault !== undefined);
}

function wrongUse(facts: Facts, [secret, usage, verifier]: CertificateUse): string | undefined {
  const { chain = "", certificate } = secretOf(facts, secret) ?? {};
  // The time of a reconcile has whole seconds, and the issuer's clock may be a little ahead.
  if ((certificate?.notBeforeMs ?? 0) > nowMs(facts) + 5_000) {
    return `Secret ${secret}: its certificate is not valid yet`;
  }
  try {
    if (!allowsUsage(chain, usage)) {
      return `Secret ${secret}: its certificate needs the extended key usage "${usage} auth"`;
    }
    if (isTrustedBy(chain, secretOf(facts, verifier)?.trusted ?? "")) return undefined;
    return `Secret ${verifier}: its ca.crt needs the authority that signed the certificate in Secret ${secret}`;
  } catch {
    return `tls.crt of Secret ${secret} or ca.crt of Secret ${verifier} has a certificate that cannot be read`;
  }
}

/** Kubernetes refuses a pod whose container mounts a volume that the pod lacks. */
export function mountedCertificates(
  { cluster }: Facts,
  portName: TlsPortName,
): Message | undefined {
  const { containers = [], initContainers = [] } = cluster.spec.pod ?? {};
  const volume = `tls-${portName}`;
  const user = [...initContainers, ...containers].find(({ volumeMounts = [] }) =>
    volumeMounts.some(({ name }) => name === volume),
  );
  if (user === undefined) return undefined;
  return explainStop(
    `without ${portName} TLS the pods have no such volume`,
    `remove the mount ${volume} from container ${user.name} in spec.pod`,
  );
}

/** Without TLS, the operator's certificate no longer logs it in. */
export function missingPassword(facts: Facts): Message | undefined {
  const isEnabled = facts.voters.some((it) => it.probe?.clientPort?.authEnabled === true);
  if (!isEnabled || facts.observed.hasPassword === true) return undefined;
  const advice =
    "name a Secret with the username and the password of a user who has the role root in spec.auth.secretRef.name";
  return explainStop(
    withLines(
      "authentication is enabled, so without client TLS the operator and its backups would be locked out",
      "Client TLS stays on until then",
      facts.observed.userProblem,
    ),
    advice,
  );
}

/**
 * The EtcdUsers that could not connect after the client port has taken this setting. A change to
 * mode Secret is blocked only at the step at which both issuers are trusted, so that applications
 * can move to their new certificates.
 */
export function lockedOutUsers(facts: Facts, to: TlsSetting): Message | undefined {
  const { cluster, observed } = facts;
  const { certificateUsers: all = [] } = observed;
  if (!hasTls(cluster, "client")) return undefined;
  if (certificateSourceInSpec(cluster, "client")?.mode === "Disabled") {
    if (all.length === 0) return undefined;
    return explainStop(
      withLines(
        "without client TLS no certificate logs in",
        "Client TLS stays on until the users with certificates are deleted",
      ),
      `replace ${usersText(all)} by users with authentication.type Password`,
    );
  }
  const issued = all.filter((user) => user.isIssued);
  const losesIssuer =
    to.source.mode === "Secret" && certificateSource(cluster, "client").mode !== "Secret";
  if (!losesIssuer || issued.length === 0) return undefined;
  return explainStop(
    "in mode Secret the operator issues no certificates",
    `give the applications of ${usersText(issued)} certificates of the new issuer, which the members already accept, then set authentication.type to ExternalCertificate`,
  );
}

function usersText(users: readonly { readonly name: string }[]): string {
  const names = users.map(({ name }) => name).sort();
  const more = names.length > 10 ? ` and ${names.length - 10} more` : "";
  return `EtcdUser ${names.slice(0, 10).join(", ")}${more}`;
}
