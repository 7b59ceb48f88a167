/** Plans one user in the cluster: its existence, its password and its roles. */
import { quoted } from "../../../lib/text/quoted.ts";
import { ensureUser, type StoredAuth } from "../../etcd/index.ts";
import {
  advise,
  authenticationOf,
  type EtcdUser,
  explain,
  explainStop,
  manualRemedy,
  nameInCluster,
  type UserSummary,
} from "../../types/index.ts";
import { passwordOf } from "../objects.ts";
import { type AuthTask, type ObservedAuth, reconciling, stalled } from "./types.ts";
import { passwordProblem } from "./user-secret.ts";

/** `roles` are the roles that exist or are created earlier in the same reconcile. */
export function planUser(
  subject: EtcdUser,
  observed: ObservedAuth,
  stored: StoredAuth,
  roles: ReadonlySet<string>,
): AuthTask {
  const user = nameInCluster(subject);
  const wanted = subject.spec.roles ?? [];
  const hasPassword = authenticationOf(subject) === "Password";
  const text = passwordOf(subject, observed.secrets);
  const isUsable = hasPassword && text !== "" && passwordProblem(subject, observed) === undefined;
  const password = isUsable ? text : undefined;
  // A user that is created without its password could never get one.
  if (hasPassword && !isUsable && !stored.users.has(user)) return { subject, steps: [] };
  const granted = wanted.filter((role) => roles.has(role));
  const steps = ensureUser({ name: user, password, roles: granted }, observed.logins, stored);
  if (!steps.some(({ kind }) => kind === "addUser")) {
    const surplus = (stored.users.get(user) ?? []).filter((role) => !wanted.includes(role));
    steps.push(...surplus.map((role) => ({ kind: "revokeRole", user, role }) as const));
  }
  // The password was not tried yet, because a reconcile tries only a few. The next one continues.
  if (isUsable && stored.users.has(user) && !observed.logins.has(user)) {
    return { subject, steps, isUnfinished: true };
  }
  const missing = wanted.find((role) => !roles.has(role));
  return { subject, steps, summary: summarize(user, missing, observed, stored) };
}

function summarize(
  user: string,
  missingRole: string | undefined,
  observed: ObservedAuth,
  stored: StoredAuth,
): UserSummary {
  if (observed.logins.get(user) === "noPassword") {
    const remove = manualRemedy(
      `delete user ${quoted(user)} with etcdctl`,
      "its access until then",
    );
    const { message } = explain(
      `user ${quoted(user)} was created without a password and cannot get one`,
      advise`To have the operator create it again, ${remove}`,
    );
    return stalled("PasswordNotAllowed", message);
  }
  if (missingRole !== undefined) {
    const message = explainStop(
      `the cluster has no role ${quoted(missingRole)}`,
      "create an EtcdRole for it",
      "remove it from spec.roles",
    );
    return reconciling("RoleNotFound", message);
  }
  const { message } = explain(
    `user ${quoted(user)} has the specified roles`,
    !stored.enabled && "Authentication is off, so the roles do not restrict it yet",
  );
  return { state: "Ready", reason: "Applied", message };
}
