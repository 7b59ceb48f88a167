/**
 * Keeps a new cluster with spec.auth.enabled from starting unless it will have authentication
 * from its first moment. See src/operator/cluster/plan/forming/DESIGN.md#authentication.
 */

import { advise, editRemedy, explain, repairRemedy } from "../../../types/index.ts";
import { optionArgs, type SeedSource, serverImage } from "../../objects/index.ts";
import { wantedAccess } from "../../observe/recovery/wanted-access.ts";
import type { ObservedJob } from "../../observe/types.ts";
import { type Facts, waitPlan } from "../facts/facts.ts";
import { awaitLogin } from "../seed/seed-access.ts";
import type { Plan } from "../types.ts";

/** The source of a seed that starts without data. */
export function emptySource({ cluster, observed }: Facts): SeedSource {
  const { enabled, secretRef } = cluster.spec.auth ?? {};
  if (enabled !== true) return { kind: "init" };
  const { rootUsers } = wantedAccess(observed);
  return { kind: "init", auth: { rootUsers, secret: secretRef?.name } };
}

/** Waits if the seed would lock the operator out, or is empty and would serve the v2 API to everybody. */
export function awaitFirstAuth(facts: Facts, source: SeedSource): Plan | undefined {
  if (source.kind === "restore" && source.needsAuth) return awaitLogin(facts, "Restoring");
  if (source.kind !== "init" || source.auth === undefined) return undefined;
  return awaitLogin(facts, "Bootstrapping") ?? refuseV2(facts);
}

/** The last use of a flag wins. */
const servesV2 = ({ cluster }: Facts): boolean =>
  /^--enable-v2(=(1|t|true))?$/i.test(
    optionArgs(cluster).findLast((arg) => /^--enable-v2(=|$)/.test(arg)) ?? "",
  );

function refuseV2(facts: Facts): Plan | undefined {
  if (!servesV2(facts)) return undefined;
  const isInArgs = facts.cluster.spec.extraArgs?.some((arg) => arg.startsWith("--enable-v2"));
  const remove = isInArgs
    ? repairRemedy("CorrectSpec", "remove --enable-v2 from spec.extraArgs")
    : editRemedy({ "spec.etcdOptions.enableV2": null });
  return blocked(
    "spec.auth does not protect the v2 API, so the new cluster would serve it to every client",
    "The v2 API has its own users, which can be created only once it is on",
    advise`To start without it, ${remove}. You can turn it on once the cluster runs`,
  );
}

/** An earlier image ends at the flag, before it has written anything. */
export function refuseOldImage(facts: Facts, job: ObservedJob): Plan | undefined {
  if (job.unknownFlag !== "--enable-auth") return undefined;
  const image = serverImage(facts.cluster, facts.context.defaultImage);
  const upgrade = "name Quoin 0.17 or later in spec.version or spec.image";
  return blocked(
    "the cluster's image cannot start a new cluster with authentication on",
    `The image is ${image}`,
    advise`To go on, ${repairRemedy("CorrectSpec", upgrade)}`,
    advise`Or remove spec.auth.enabled, and set it again once the cluster runs. Until then it serves every client`,
  );
}

const blocked = (...lines: Parameters<typeof explain>): Plan => ({
  ...waitPlan("Bootstrapping", "no member starts, because it would serve every client", 5_000),
  problem: { reason: "AuthBlocked", ...explain(...lines) },
});
