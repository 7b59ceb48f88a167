/** Plans the Secret that an application mounts to connect as a user. It needs no running member. */

import { createHmac } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import { passwordBytesMax } from "../../../lib/secrets/password-limit.ts";
import { parsePeriod } from "../../../lib/text/duration.ts";
import {
  isIssuedBy,
  isKeyOf,
  joinBundles,
  readCertificate,
  splitBundle,
} from "../../../pki/index.ts";
import {
  authoritySecretName,
  certificateDuration,
  certificateSource,
  clientSecretName,
  hasAllFields,
  hasTemplate,
  isOrphanOf,
  memberSecretName,
  tlsOf,
} from "../../cluster/objects/index.ts";
import { textOf } from "../../cluster/observe/index.ts";
import {
  advise,
  authenticationOf,
  type EtcdUser,
  explain,
  explainStop,
  isControlledBy,
  issuerGrant,
  issuerRefusal,
  type KubeObject,
  lifeOf,
  manualRemedy,
  mayUse,
  nameInCluster,
  type Secret,
  type UserSummary,
} from "../../types/index.ts";
import {
  buildOwnedSecret,
  buildUserCertificate,
  isUserSecret,
  passwordOf,
  passwordSource,
  userCertificateName,
  userEndpoints,
  userSecretName,
} from "../objects.ts";
import { type AuthStep, type ObservedAuth, reconciling, stalled } from "./types.ts";

interface SecretPlan {
  readonly steps: readonly AuthStep[];
  readonly problem?: UserSummary | undefined;
}

/** 192 random bits as 32 characters that need no quoting. */
export const freshPassword = ({ passwordSeed }: ObservedAuth, name: string): string =>
  createHmac("sha256", passwordSeed).update(name).digest("base64url").slice(0, 32);

export function passwordProblem(user: EtcdUser, observed: ObservedAuth): UserSummary | undefined {
  const source = passwordSource(user);
  if (source === undefined) return undefined;
  const bytes = Buffer.byteLength(passwordOf(user, observed.secrets));
  const where = `the key ${source.key} of Secret ${source.name}`;
  if (bytes > passwordBytesMax) {
    const message = explainStop(
      `the password in ${where} has ${bytes} bytes`,
      `shorten it to ${passwordBytesMax} bytes`,
    );
    return stalled("PasswordInvalid", message);
  }
  if (bytes > 0 || user.spec.authentication?.passwordSecretRef === undefined) return undefined;
  const message = explainStop(`${where} is missing or empty`, "put the password there");
  return reconciling("PasswordMissing", message);
}

export function planUserSecret(user: EtcdUser, observed: ObservedAuth): SecretPlan {
  const name = userSecretName(user);
  const live = observed.secrets.get(name);
  const blocked = secretProblem(user, live, observed) ?? passwordProblem(user, observed);
  if (blocked !== undefined) return { steps: [], problem: blocked };
  const username = nameInCluster(user);
  const identity = planIdentity(user, live, observed);
  if (identity.fields === undefined) return identity;
  const { secretTemplate } = user.spec;
  const password = passwordOf(user, observed.secrets) || freshPassword(observed, username);
  const fields = {
    endpoints: userEndpoints(observed.cluster),
    username,
    ...(authenticationOf(user) === "Password" ? { password } : {}),
    ...identity.fields,
  };
  const object = buildOwnedSecret(observed.cluster, user, name, fields, live, secretTemplate);
  const { issue } = identity;
  const isWritten =
    live !== undefined &&
    isDeepStrictEqual(object.data, live.data) &&
    isControlledBy(live, user.metadata.uid ?? "") &&
    hasTemplate(live.metadata, secretTemplate);
  if (issue === undefined && isWritten) return identity;
  const write = { kind: "writeSecret", object, ...(issue ? { issue } : {}) } as const;
  return { ...identity, steps: [...identity.steps, write] };
}

function secretProblem(
  user: EtcdUser,
  live: Secret | undefined,
  observed: ObservedAuth,
): UserSummary | undefined {
  if (!observed.mayReadSecrets) {
    const message = explainStop(
      "the operator may not read Secrets",
      "install the operator with rbac.tls true",
    );
    return stalled("SecretForbidden", message);
  }
  if (live !== undefined && !isUserSecret(live, user)) {
    const { name } = live.metadata;
    const hasPassword = user.spec.authentication?.passwordSecretRef?.name === name;
    const { message } = explain(
      hasPassword
        ? `Secret ${name} holds the user's password, and the operator writes a Secret of its own`
        : `Secret ${name} does not belong to this user`,
      advise`To go on, create the EtcdUser with another spec.secretName`,
      !hasPassword && advise`Or ${manualRemedy(`delete Secret ${name}`, "its content")}`,
    );
    return stalled("SecretConflict", message);
  }
  if (lifeOf(observed.cluster).kind !== "New") return undefined;
  return reconciling("WaitingForCluster", "waiting until the cluster has its TLS settings");
}

/** The TLS part of a user's Secret. */
interface IdentityPlan extends SecretPlan {
  /** The TLS files of the Secret. Absent: the Secret cannot be written yet. */
  readonly fields?: Readonly<Record<string, string>>;
  readonly issue?: Extract<AuthStep, { kind: "writeSecret" }>["issue"];
}

/**
 * A user with a password gets a certificate too, because members require one. It has the user's
 * name, so a client that connected before authentication was enabled keeps its access.
 */
function planIdentity(
  user: EtcdUser,
  live: Secret | undefined,
  observed: ObservedAuth,
): IdentityPlan {
  const type = authenticationOf(user);
  const mode = tlsOf(observed.cluster).client;
  if (mode === "Disabled") {
    if (type === "Password") return { steps: [], fields: {} };
    const message = explainStop(
      "the cluster has no client TLS, so it accepts no certificates",
      "create the EtcdUser with authentication.type Password",
      "turn on the cluster's spec.tls.client",
    );
    return { steps: [], problem: stalled("NoClientTls", message) };
  }
  const shared = clientSecretName(observed.cluster.metadata.name);
  const ca = textOf(observed.secrets.get(shared), "ca.crt");
  if (ca === "") return awaiting(shared);
  const trust = { "ca.crt": ca };
  if (type === "Certificate" && mode === "Secret") {
    const message = explainStop(
      "the operator has no issuer, because the cluster's spec.tls.client.mode is Secret",
      "set authentication.type to ExternalCertificate, and issue the certificate yourself",
    );
    return { steps: [], problem: stalled("NoIssuer", message) };
  }
  if (type === "ExternalCertificate" || mode === "Secret") return { steps: [], fields: trust };
  const plan =
    mode === "CertManager"
      ? planFromCertManager(user, observed)
      : planFromOwnAuthority(user, live, observed);
  return plan.fields === undefined ? plan : { ...plan, fields: { ...plan.fields, ...trust } };
}

const awaiting = (secret: string): IdentityPlan => ({
  steps: [],
  problem: reconciling("WaitingForCertificate", `waiting for a certificate in Secret ${secret}`),
});

const pairOf = (secret: Secret | undefined) => ({
  "tls.crt": textOf(secret, "tls.crt"),
  "tls.key": textOf(secret, "tls.key"),
});

/** Undefined unless the Secret has a readable certificate and its key. */
export function certificateIn(secret: Secret | undefined) {
  const { "tls.crt": cert, "tls.key": key } = pairOf(secret);
  try {
    return isKeyOf(cert, key) ? readCertificate(cert) : undefined;
  } catch {
    return undefined;
  }
}

function planFromCertManager(user: EtcdUser, observed: ObservedAuth): IdentityPlan {
  const name = userCertificateName(user);
  const object = buildUserCertificate(observed.cluster, user);
  const live = observed.certificates.get(name);
  const secret = observed.secrets.get(name);
  // cert-manager would overwrite a Secret that it did not write for this name.
  const isForeign =
    live === undefined
      ? secret !== undefined && certificateIn(secret)?.commonName !== nameInCluster(user)
      : !isControlledBy(live, user.metadata.uid ?? "") && !isOrphanOfUser(user, live, observed);
  if (isForeign) {
    const message = explainStop(
      `the Certificate or Secret ${name} does not belong to this user`,
      "create the EtcdUser with another spec.secretName",
    );
    return { steps: [], problem: stalled("SecretConflict", message) };
  }
  const isApplied = hasAllFields(live, object) || observed.overridden?.includes(name);
  const isIssued = certificateIn(secret)?.commonName === nameInCluster(user);
  const present = isIssued ? { steps: [], fields: pairOf(secret) } : awaiting(name);
  if (isApplied) return present;
  const grant = issuerGrant("client", certificateSource(observed.cluster, "client").issuerRef);
  // cert-manager still renews the unchanged Certificate, and the user must get those renewals.
  if (grant !== undefined && !mayUse(observed.confinement, observed.cluster, grant))
    return { ...present, problem: stalled("NoIssuer", issuerRefusal(grant)) };
  return { steps: [{ kind: "applyCertificate", object }] };
}

/** Whether a namespace restore has brought the user's Certificate back without its owner. */
const isOrphanOfUser = (user: EtcdUser, certificate: KubeObject, observed: ObservedAuth): boolean =>
  isOrphanOf(certificate, observed.cluster) &&
  hasAllFields(certificate.spec, { commonName: nameInCluster(user) });

function planFromOwnAuthority(
  user: EtcdUser,
  live: Secret | undefined,
  observed: ObservedAuth,
): IdentityPlan {
  const name = authoritySecretName(observed.cluster.metadata.name, "client");
  const authority = observed.secrets.get(name);
  if (authority === undefined || certificateIn(authority) === undefined) return awaiting(name);
  const commonName = nameInCluster(user);
  if (isCurrent(live, commonName, authority, observed)) return { steps: [], fields: pairOf(live) };
  const durationMs = parsePeriod(certificateDuration(observed.cluster)) ?? 0;
  return { steps: [], fields: {}, issue: { commonName, durationMs, authority } };
}

/**
 * Whether the user's certificate can stay. During a CA rotation, users get certificates from the
 * new CA once the members have theirs from it.
 */
function isCurrent(
  live: Secret | undefined,
  commonName: string,
  authority: Secret,
  observed: ObservedAuth,
): boolean {
  const facts = certificateIn(live);
  if (facts?.commonName !== commonName) return false;
  const newest = splitBundle(textOf(authority, "tls.crt"))[0] ?? "";
  const server = observed.secrets.get(memberSecretName(observed.cluster, "client"));
  const membersUseNewestCa = certificateIn(server) && isIssuedBy(textOf(server, "tls.crt"), newest);
  // A certificate is renewed after two thirds of its lifetime. Until the members have moved to the
  // newest CA they may not trust it, so the renewal then waits until five sixths, as theirs does.
  const dueAge = membersUseNewestCa ? 2 / 3 : 5 / 6;
  const { notBeforeMs, notAfterMs } = facts;
  if (observed.nowMs >= notBeforeMs + (notAfterMs - notBeforeMs) * dueAge) return false;
  // If the user has replaced the CA's Secret, only the members' Secret lists the former CA.
  const trusted = joinBundles(newest, textOf(authority, "ca.crt"), textOf(server, "ca.crt"));
  return isIssuedBy(textOf(live, "tls.crt"), membersUseNewestCa ? newest : trusted);
}
