/**
 * Handles members that have a quorum but reject the operator's credentials. See
 * src/operator/cluster/plan/DESIGN.md#authentication.
 *
 * `observed.denied` has the members' error text in that case.
 */

import {
  type Advice,
  advise,
  explain,
  explainStop,
  prefixed,
  repairRemedy,
  withLines,
} from "../../types/index.ts";
import { type Facts, stopPlan, waitPlan } from "./facts/facts.ts";
import { seedDenial } from "./seed/seed-access.ts";
import type { Plan, Stop } from "./types.ts";

/**
 * Stops the plan if the members reject the operator. No later stage can decide without a member
 * list.
 */
export function stopIfDenied(facts: Facts): Plan | undefined {
  if (facts.observed.denied === undefined) return undefined;
  const { reason, message } = accessProblem(facts) as Stop;
  return stopPlan(reason, message);
}

/**
 * Why the operator cannot log in: to the cluster, or to the first member (the seed) of a restore
 * whose data has authentication enabled.
 */
export function accessProblem(facts: Facts): Stop | undefined {
  const { denied, userProblem, next } = facts.observed;
  const seedMessage = seedDenial(facts, next ?? facts.observed);
  if (seedMessage !== undefined) return { reason: "AccessDenied", message: seedMessage };
  const secret = facts.cluster.spec.auth?.secretRef?.name;
  if (denied === undefined) {
    return userProblem === undefined
      ? undefined
      : { reason: "UserSecretInvalid", message: userProblem };
  }
  const advice =
    secret === undefined
      ? "create a Secret with the username and the password of a user who has the role root, and name it in spec.auth.secretRef.name"
      : `put the username and the password of a user who has the role root into Secret ${secret}`;
  const message = explainStop(
    withLines(
      `a quorum answers, but it refuses the operator (${denied})`,
      userProblem && prefixed("Also, ", userProblem),
    ),
    advice,
  );
  return { reason: "AccessDenied", message: explain(message, startAgain(facts)).message };
}

/** The operator's login may have changed since the Job put it into an empty seed. */
function startAgain({ life, members, status, cluster }: Facts): Advice | undefined {
  if (life.kind !== "Seeding" || (status.transition ?? status.import) !== undefined)
    return undefined;
  const claim = members.find((it) => it.name === life.seed)?.volume?.name;
  if (claim === undefined) return undefined;
  const command = `run kubectl -n ${cluster.metadata.namespace} delete pvc/${claim} statefulset/${life.seed}`;
  const dropSeed = repairRemedy("DeleteSeed", command, "any writes that the seed has taken");
  return advise`To start again with the present login, ${dropSeed}`;
}

/** The reason of condition Progressing until authentication follows the spec. */
export const switchingAuth = "SwitchingAuth";

/**
 * Waits until authentication is as spec.auth.enabled asks. The controller in auth/ does that work,
 * and reports in status.auth.
 */
export function awaitAuth({ cluster, status }: Facts): Plan | undefined {
  const wanted = cluster.spec.auth?.enabled;
  const { enabled, message } = status.auth ?? {};
  if (wanted === undefined || wanted === enabled) return undefined;
  const text = `waiting until authentication is ${wanted ? "enabled" : "disabled"}`;
  if (message === undefined) return waitPlan(switchingAuth, text);
  return { ...waitPlan(switchingAuth, text, 5_000), problem: { reason: "AuthBlocked", message } };
}
