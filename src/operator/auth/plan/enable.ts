/** Plans the operator's own users, and switches authentication on or off. */

import { isDeepStrictEqual } from "node:util";
import { quoted } from "../../../lib/text/quoted.ts";
import { hasTls } from "../../cluster/objects/index.ts";
import { longPasswordProblem } from "../../cluster/observe/index.ts";
import { ensureUser, type StoredAuth } from "../../etcd/index.ts";
import {
  type AuthProblem,
  advise,
  commandRemedy,
  conditionOf,
  type EtcdCluster,
  explain,
  explainStop,
  type Message,
  prefixed,
  sideOf,
  withoutChoices,
} from "../../types/index.ts";
import { buildOwnedSecret, lastLogin, lastLoginName } from "../objects.ts";
import { operatorUserNames } from "./claims.ts";
import { clientProblem } from "./clients.ts";
import type { AuthStep, AuthTask, ObservedAuth } from "./types.ts";
import { freshPassword } from "./user-secret.ts";

interface EnableOrDisablePlan {
  readonly steps: readonly AuthStep[];
  readonly problem?: AuthProblem;
}

/**
 * Plans the steps that switch authentication on or off. `tasks` are those of all users and roles.
 *
 * Enabling locks out every client that has no user, and that may include the operator, which then
 * cannot undo it. So the step `enable` comes last: the operator's own users need the role root, all
 * `tasks` must be done, every certificate name that the members have seen needs a user, and every
 * backup Job must be able to log in. For example, if a client with the common name `api` connected
 * an hour ago and has no user, the plan has no step and reports ClientsWithoutUser.
 *
 * A new cluster does not come here with authentication off: its seed's Job has enabled it.
 *
 * After a restore the risk is the opposite one. If authentication was enforced before and the
 * restored data has it off, it is enabled as soon as the operator's own users are in place.
 */
export function planEnableOrDisable(
  observed: ObservedAuth,
  stored: StoredAuth,
  tasks: readonly AuthTask[],
): EnableOrDisablePlan {
  const { spec, status } = observed.cluster;
  if (spec.auth?.enabled === undefined) return { steps: [] };
  if (!spec.auth.enabled) return { steps: stored.enabled ? [{ kind: "disable" }] : [] };
  const loginFailure = loginProblem(observed);
  if (loginFailure !== undefined) return { steps: [], problem: loginFailure };
  const steps = operatorSteps(observed, stored);
  if (steps.length > 0 || stored.enabled) return { steps };
  // The data of a restore may have authentication off. Waiting would leave it open to all clients.
  if (status?.auth?.enforced === true) return { steps: [{ kind: "enable" }] };
  const isBusy = tasks.some((task) => task.steps.length > 0 || task.isUnfinished === true);
  if (isBusy || status?.bootstrapped !== true) return { steps: [] };
  const problem =
    observed.listProblem ??
    resourceProblem(observed.cluster, tasks) ??
    (spec.auth.skipClientCheck === true ? undefined : clientProblem(observed, stored)) ??
    backupProblem(observed);
  return problem === undefined ? { steps: [{ kind: "enable" }] } : { steps: [], problem };
}

/** Why the operator could not log in with authentication on. */
function loginProblem({ cluster, operator, logins }: ObservedAuth): AuthProblem | undefined {
  const { user, userProblem, certificateName } = operator;
  const secret = cluster.spec.auth?.secretRef?.name ?? "";
  const invalid = (message: Message): AuthProblem => ({ reason: "UserSecretInvalid", message });
  if (userProblem !== undefined) return invalid(userProblem);
  if (user === undefined) {
    const keepsTls = hasTls(cluster, "client") && cluster.spec.tls?.client?.mode !== "Disabled";
    if (keepsTls && certificateName) return undefined;
    const message = explainStop(
      "the operator has no client certificate with a common name, or client TLS is being switched off, so it needs a password",
      "create a Secret with the keys username and password, and name it in spec.auth.secretRef",
    );
    return { reason: "OperatorNeedsPassword", message };
  }
  const tooLong = longPasswordProblem(secret, user);
  if (tooLong !== undefined) return invalid(tooLong);
  if (logins.get(user.name) !== "noPassword") return undefined;
  return invalid(
    explainStop(
      `user ${quoted(user.name)} was created without a password and cannot get one`,
      `put another username into Secret ${secret}`,
    ),
  );
}

/**
 * Gives the role root to the user root, which etcd requires, and to both identities of the
 * operator. A user without a given password gets a random one, so that it can get another later.
 */
function operatorSteps(observed: ObservedAuth, stored: StoredAuth): AuthStep[] {
  const { cluster, operator } = observed;
  const steps = operatorUserNames(operator).flatMap((name) => {
    const randomPassword = stored.users.has(name) ? undefined : freshPassword(observed, name);
    const password = name === operator.user?.name ? operator.user.password : randomPassword;
    return ensureUser({ name, password, roles: ["root"] }, observed.logins, stored);
  });
  const { user } = operator;
  if (steps.length > 0 || user === undefined) return steps;
  const name = lastLoginName(cluster);
  const live = observed.secrets.get(name);
  const last = lastLogin(cluster, live);
  const isForeign = live !== undefined && last === undefined;
  const isWritten = isDeepStrictEqual(last, user) && live?.metadata.ownerReferences !== undefined;
  // Keep a copy of the operator's login in a Secret of its own. After the user changes the password
  // in spec.auth.secretRef, the operator needs the old one to log in and set the new one.
  if (isForeign || isWritten || !observed.logins.has(user.name)) return [];
  const fields = { username: user.name, password: user.password };
  return [{ kind: "writeSecret", object: buildOwnedSecret(cluster, cluster, name, fields, live) }];
}

function resourceProblem(
  cluster: EtcdCluster,
  tasks: readonly AuthTask[],
): AuthProblem | undefined {
  for (const { subject, summary } of tasks) {
    if (summary === undefined || summary.state === "Ready") continue;
    return notReady(subject, summary.message, cluster);
  }
  return undefined;
}

/**
 * Finds an EtcdUser or EtcdRole whose step has failed. It keeps authentication off, so the
 * cluster's status names it.
 */
export function failingResource(
  cluster: EtcdCluster,
  tasks: readonly AuthTask[],
): AuthProblem | undefined {
  for (const { subject, steps } of tasks) {
    const ready = conditionOf(subject, "Ready");
    if (steps.length > 0 && ready?.reason === "StepFailed")
      return notReady(subject, ready.message, cluster);
  }
  return undefined;
}

function notReady(subject: AuthTask["subject"], why: Message, cluster: EtcdCluster): AuthProblem {
  const { message } = explain(
    `${subject.kind} ${subject.metadata.name} is not ready, so authentication stays off`,
    prefixed("Cause: ", withoutChoices(why)),
    advise`To see what to do, ${commandRemedy(sideOf(cluster), ["users"])}`,
  );
  return { reason: "UsersNotReady", message };
}

function backupProblem({ backupsWithoutLogin: [first] }: ObservedAuth): AuthProblem | undefined {
  if (first === undefined) return undefined;
  const message = `waiting until ${first} has ended or has the password of spec.auth.secretRef`;
  return { reason: "BackupsWithoutPassword", message };
}
