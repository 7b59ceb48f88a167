/**
 * Makes sure that the operator can log in to a seed, and that the seed is protected as the spec
 * asks, before clients reach it. See
 * src/operator/cluster/plan/seed/DESIGN.md#access-after-a-restore.
 *
 * The seed's data has the users and passwords of the backup's time.
 */

import { quoted } from "../../../../lib/text/quoted.ts";
import {
  explainStop,
  type Message,
  type Problem,
  prefixed,
  type Transition,
} from "../../../types/index.ts";
import { serverImage } from "../../objects/index.ts";
import { wantedAccess } from "../../observe/recovery/wanted-access.ts";
import type { ObservedIncarnation } from "../../observe/types.ts";
import { type Facts, stepPlan, waitPlan } from "../facts/facts.ts";
import { reasonOf } from "../facts/phases.ts";
import type { Plan, PlanReason } from "../types.ts";

/** The result of a restore names at most this many users. */
const namesMax = 20;

/** Waits if authentication has to be enabled, but the operator could not log in afterwards. */
export function awaitLogin(facts: Facts, reason: PlanReason): Plan | undefined {
  const problem = loginProblem(facts);
  const message = "waiting for a login that the operator can use once authentication is on";
  return problem && { ...waitPlan(reason, message, 5_000), problem };
}

function loginProblem({ observed, status }: Facts): Problem | undefined {
  const { userProblem, hasPassword } = observed;
  if (userProblem !== undefined) return { reason: "UserSecretInvalid", message: userProblem };
  const { enable, rootUsers } = wantedAccess(observed);
  if (!enable || hasPassword || rootUsers.length > 0) return undefined;
  const what = status.transition ? "the restored data" : "the new cluster";
  const message = explainStop(
    `${what} gets authentication, and the operator has no client certificate with a common name`,
    "create a Secret with the keys username and password, and name it in spec.auth.secretRef",
  );
  return { reason: "AuthBlocked", message };
}

/**
 * Sets up the operator's users and authentication on the running seed, if its Job has not done so.
 * It also deletes again the users that the operator has deleted from the cluster that the seed
 * replaces. After the switch, they could open a watch that outlives their deletion. Undefined if
 * nothing is known to be missing.
 */
export function prepareSeed(facts: Facts, transition: Transition | undefined): Plan | undefined {
  const { seedAccess } = facts.observed;
  if (transition?.phase !== "Validating" || seedAccess === undefined) return undefined;
  const { auth, clusterToken } = facts.status;
  const deleted = new Set(transition.token === clusterToken ? [] : auth?.deleted?.users);
  const deletedUsers = seedAccess.others.filter((name) => deleted.has(name));
  if (seedAccess.isPrepared && deletedUsers.length === 0) return undefined;
  const step = {
    kind: "prepareAccess",
    member: transition.seed,
    access: { ...wantedAccess(facts.observed), deletedUsers },
  } as const;
  const message = `preparing authentication on ${transition.seed} before clients reach it`;
  return awaitLogin(facts, reasonOf(transition)) ?? stepPlan(step, reasonOf(transition), message);
}

/** Waits until the users of a seed that answers have been read. */
export const awaitSeedAccess = (facts: Facts, transition: Transition): Plan | undefined =>
  facts.observed.seedAccess === undefined
    ? waitPlan(reasonOf(transition), `reading the users of ${transition.seed}`, 1_000)
    : undefined;

/** Why a seed that is being validated refuses the operator, and what to do. */
export function seedDenial(facts: Facts, seed: ObservedIncarnation): Message | undefined {
  const transition = facts.status.transition;
  const denied = seed.denied ?? facts.observed.seedDenied;
  if (denied === undefined || transition?.phase !== "Validating") return undefined;
  const secret = facts.cluster.spec.auth?.secretRef?.name;
  const what = transition.kind === "Restore" ? "the backup" : "the survivor's disk";
  const advice = `put the login of a user who has the role root in ${what} into ${secret === undefined ? "a Secret, and name it in spec.auth.secretRef" : `Secret ${secret}`}`;
  const image = serverImage(facts.cluster, facts.context.defaultImage);
  const { userProblem } = facts.observed;
  const refusal = `${transition.seed} refuses the operator (${denied})`;
  const other =
    transition.kind === "Restore"
      ? [
          `restore again with the operator's version: the Job of ${image} did not set the present login`,
        ]
      : [];
  return explainStop(
    userProblem ? prefixed(`${refusal}: `, userProblem) : refusal,
    advice,
    ...other,
  );
}

/**
 * Names the users of the restored data that have no EtcdUser. The restore may have brought back one
 * that was deleted with etcdctl.
 */
export function returnedUsers(facts: Facts, transition: Transition): string | undefined {
  const names = facts.observed.seedAccess?.others ?? [];
  if (transition.kind !== "Restore" || names.length === 0) return undefined;
  const shown = names.slice(0, namesMax).map((name) => quoted(name.slice(0, 100)));
  const more = names.length > namesMax ? ` and ${names.length - namesMax} more` : "";
  return `The backup has users without an EtcdUser: ${shown.join(", ")}${more}. If one was deleted after the backup, delete it again with etcdctl`;
}
