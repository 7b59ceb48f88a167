/**
 * Decides the changes to a cluster's users, roles and authentication. Pure. See ../DESIGN.md.
 *
 * `observed.stored` has the users and roles that the members have now. status.auth.users and
 * status.auth.roles list the names that the operator may delete once their resource is gone.
 */
import type { StoredAuth } from "../../etcd/index.ts";
import {
  type AuthProblem,
  type AuthStatus,
  type EtcdCluster,
  type EtcdRole,
  type EtcdUser,
  explainStop,
  hasOwnData,
  isClosed,
  isHandedOver,
  isHibernated,
  isStandby,
  isTrueForCurrentSpec,
  lifeOf,
  nameInCluster,
  render,
  type UserSummary,
} from "../../types/index.ts";
import { resourcesMax } from "../objects.ts";
import {
  claimNames,
  type NameClaims,
  namesToDelete,
  namesToRecord,
  operatorUserNames,
} from "./claims.ts";
import { clientStatus } from "./clients.ts";
import { deletableNames, deletedStatus } from "./deleted.ts";
import { failingResource, planEnableOrDisable } from "./enable.ts";
import { planRole } from "./roles.ts";
import {
  type AuthPlan,
  type AuthStep,
  type AuthTask,
  deferred,
  hasWorkLeft,
  type ObservedAuth,
  reconciling,
  stalled,
} from "./types.ts";
import { planUserSecret } from "./user-secret.ts";
import { planUser } from "./users.ts";

/** Whether the operator has to read the cluster's users and roles. */
export function managesAuth(observed: Pick<ObservedAuth, "cluster" | "users" | "roles">): boolean {
  const { users = [], roles = [], deleted } = observed.cluster.status?.auth ?? {};
  const count = observed.users.length + observed.roles.length + users.length + roles.length;
  return count > 0 || deleted !== undefined || observed.cluster.spec.auth?.enabled !== undefined;
}

export function planAuth(observed: ObservedAuth): AuthPlan {
  const users = claimNames(observed.users, operatorUserNames(observed.operator));
  const roles = claimNames(observed.roles, ["root"]);
  const work =
    observed.stored === undefined
      ? planWithoutMembers(observed, users, roles)
      : planWithMembers(observed, observed.stored, users, roles);
  const tasks = observed.cluster.spec.paused === true ? work.tasks.map(paused) : work.tasks;
  return { status: buildStatus(observed, work), tasks, requeueMs: requeueMs(observed, work) };
}

/**
 * The new cluster token of a restore whose first member already serves. That restore waits for
 * status.auth.appliedToken, which says that the restored data has the present users and roles.
 */
function restoredToken({ cluster: { status } }: ObservedAuth): string | undefined {
  const { kind, phase, token } = status?.transition ?? {};
  return kind === "Restore" && phase === "Growing" && status?.auth?.enabled ? token : undefined;
}

const isApplied = (observed: ObservedAuth, { tasks }: AuthWork): boolean =>
  !managesAuth(observed) || (observed.stored !== undefined && !tasks.some(hasWorkLeft));

/** Secrets and members are not watched. A reconcile reads one or two Secrets for each user. */
function requeueMs(observed: ObservedAuth, { problem, tasks }: AuthWork): number {
  if (!managesAuth(observed)) return 120_000;
  if (restoredToken(observed) !== undefined && observed.stored === undefined) return 1_000;
  const isWaiting = tasks.some(({ summary }) => summary !== undefined && summary.state !== "Ready");
  if (problem !== undefined || isWaiting) return 5_000 + 100 * observed.users.length;
  return observed.stored === undefined ? 15_000 : 60_000;
}

interface AuthWork {
  readonly tasks: readonly AuthTask[];
  readonly problem: AuthProblem | undefined;
  readonly users: readonly string[];
  readonly roles: readonly string[];
  readonly deleted: AuthStatus["deleted"];
}

function planWithMembers(
  observed: ObservedAuth,
  stored: StoredAuth,
  users: NameClaims<EtcdUser>,
  roles: NameClaims<EtcdRole>,
): AuthWork {
  const usersToDelete = namesToDelete(
    deletableNames(observed.cluster, "users"),
    users,
    stored.users,
    operatorUserNames(observed.operator),
  );
  const rolesToDelete = namesToDelete(
    deletableNames(observed.cluster, "roles"),
    roles,
    stored.roles,
    ["root"],
  );
  const roleTasks = [...roles.accepted.values()].map((role) => planRole(role, stored));
  const added = roleTasks.flatMap(({ steps: [first] }) =>
    first?.kind === "addRole" ? [first.role] : [],
  );
  const kept = [...stored.roles.keys()].filter((role) => !rolesToDelete.includes(role));
  const known = new Set(["root", ...kept, ...added]);
  const userTasks = [...users.accepted.values()].map((user) =>
    withSecret(planUser(user, observed, stored, known), user, observed),
  );
  const own = [...roleTasks, ...userTasks, ...roles.refused, ...users.refused];
  const subject = observed.cluster;
  const deletion = (step: AuthStep): AuthTask => ({
    subject,
    steps: observed.listProblem ? [] : [step],
  });
  // Users are deleted first, so that taking access away waits for no other work. Roles are deleted
  // last, after their users have been granted their new roles.
  const tasks = [
    ...usersToDelete.map((user) => deletion({ kind: "deleteUser", user })),
    ...own,
    ...rolesToDelete.map((role) => deletion({ kind: "deleteRole", role })),
  ];
  const enablingPlan = planEnableOrDisable(observed, stored, tasks);
  const isPending = observed.cluster.spec.auth?.enabled === true && !stored.enabled;
  return {
    // Enabling or disabling comes first. It is either urgent, or no other task has a step.
    tasks: [{ subject, steps: enablingPlan.steps }, ...tasks],
    problem: enablingPlan.problem ?? (isPending ? failingResource(subject, own) : undefined),
    users: namesToRecord(users, usersToDelete),
    roles: namesToRecord(roles, rolesToDelete),
    deleted: deletedStatus(observed, stored, { users, roles }),
  };
}

/**
 * While no member answers, or the members refuse the operator, only the Secrets are kept up to
 * date.
 */
function planWithoutMembers(
  observed: ObservedAuth,
  users: NameClaims<EtcdUser>,
  roles: NameClaims<EtcdRole>,
): AuthWork {
  const old = observed.cluster.status?.auth;
  const problem =
    observed.denied === undefined
      ? undefined
      : {
          reason: "AccessDenied" as const,
          message: explainStop(
            `the members refuse the operator (${observed.denied})`,
            "name a Secret in the cluster's spec.auth.secretRef, with the username and the password of a user who has the role root",
          ),
        };
  const wait = (subject: EtcdUser | EtcdRole): AuthTask => {
    if (problem) return { subject, steps: [], summary: stalled(problem.reason, problem.message) };
    // A resource that is Ready stays Ready: the members keep its user or role while they are down.
    // A cluster that has not formed has no members. It was created again, or has become a standby.
    if (isTrueForCurrentSpec(subject, "Ready") && hasOwnData(lifeOf(observed.cluster)))
      return { subject, steps: [] };
    return { subject, steps: [], summary: awaitCluster(observed.cluster) };
  };
  const tasks = [
    ...[...roles.accepted.values()].map(wait),
    ...[...users.accepted.values()].map((user) => withSecret(wait(user), user, observed)),
    ...roles.refused,
    ...users.refused,
  ];
  // No name is added to status.auth while the members cannot be read. A name is still removed if
  // its resource changes to deletionPolicy Retain.
  const kept = (names: readonly string[] = [], { accepted }: NameClaims<EtcdUser | EtcdRole>) =>
    names.filter((name) => accepted.get(name)?.spec.deletionPolicy !== "Retain");
  return {
    tasks,
    problem,
    users: kept(old?.users, users),
    roles: kept(old?.roles, roles),
    deleted: old?.deleted,
  };
}

function awaitCluster(cluster: EtcdCluster): UserSummary {
  const reason = "WaitingForCluster";
  const title = `EtcdCluster ${cluster.metadata.name}`;
  if (isStandby(cluster)) return deferred(reason, `waiting while ${title} is a standby`);
  if (isHibernated(cluster)) return deferred(reason, `waiting while ${title} is hibernated`);
  if (isHandedOver(cluster)) return deferred(reason, `waiting while ${title} is closed`);
  if (isClosed(cluster)) return reconciling(reason, `waiting while ${title} is closed`);
  return reconciling(reason, `waiting until a quorum of ${title} answers`);
}

/**
 * Adds the steps for the user's Secret. They come last, so that a password from passwordSecretRef
 * works by the time applications find it there.
 */
function withSecret(task: AuthTask, user: EtcdUser, observed: ObservedAuth): AuthTask {
  const { steps, problem } = planUserSecret(user, observed);
  return { ...task, steps: [...task.steps, ...steps], summary: problem ?? task.summary };
}

function paused({ subject, steps, summary }: AuthTask): AuthTask {
  if (steps.length === 0) return { subject, steps, summary };
  const message = explainStop("the cluster is paused", "remove spec.paused from the EtcdCluster");
  return { subject, steps: [], summary: deferred("ClusterPaused", message) };
}

/** The users in etcd that neither the operator nor an EtcdUser manages. */
function withoutResource(observed: ObservedAuth, stored: StoredAuth, work: AuthWork): string[] {
  const known = new Set([
    ...operatorUserNames(observed.operator),
    ...observed.users.map(nameInCluster),
    ...work.users,
  ]);
  const others = [...stored.users.keys()].filter((name) => !known.has(name));
  return others.slice(0, resourcesMax).map((name) => name.slice(0, 256));
}

function buildStatus(observed: ObservedAuth, work: AuthWork): AuthStatus | undefined {
  const old = observed.cluster.status?.auth;
  const authPages = [...observed.authPages.values()].filter((page) => page !== undefined);
  const reported = authPages.length === 0 ? undefined : authPages.some((page) => page.enabled);
  const enabled = observed.stored?.enabled ?? reported ?? old?.enabled;
  const isWanted = observed.cluster.spec.auth?.enabled === true;
  const enforced = isWanted && (enabled === true || old?.enforced === true);
  const others = observed.stored
    ? withoutResource(observed, observed.stored, work)
    : (old?.usersWithoutResource ?? []);
  const appliedToken = isApplied(observed, work) ? restoredToken(observed) : undefined;
  const status = {
    ...(enabled === undefined ? {} : { enabled }),
    ...(enforced ? { enforced } : {}),
    ...(appliedToken && { appliedToken }),
    ...(work.problem && { reason: work.problem.reason, message: render(work.problem.message) }),
    ...clientStatus(observed),
    ...(others.length > 0 ? { usersWithoutResource: others } : {}),
    ...(work.users.length > 0 ? { users: work.users } : {}),
    ...(work.roles.length > 0 ? { roles: work.roles } : {}),
    ...(work.deleted && { deleted: work.deleted }),
  };
  return old === undefined && Object.keys(status).length === 0 ? undefined : status;
}
