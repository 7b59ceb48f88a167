/** Finds what would stop a new cluster, whichever data it is to get. Pure. */
import { isTooOld } from "../../../../lib/version.ts";
import {
  type Advice,
  advise,
  isListed,
  listingAdvice,
  manualRemedy,
  upgradeImage,
} from "../../../types/index.ts";
import { imageVersion, neededSecrets, serverImage } from "../../objects/index.ts";
import { grantsInSpec } from "../grants.ts";
import { lossProblem, waits } from "./outcomes.ts";
import type { LossFacts, Prediction } from "./types.ts";

export const obstacleOf = (facts: LossFacts): Prediction | undefined =>
  oldImage(facts) ?? refusedIssuer(facts) ?? lackingSecret(facts);

/** A new cluster has no member that could report a version, so only the tag counts. */
function oldImage({ cluster, defaultImage }: LossFacts): Prediction | undefined {
  const image = serverImage(cluster, defaultImage);
  if (!isTooOld(imageVersion(image))) return undefined;
  const why = "its image is too old for a new cluster";
  return waits("ImageTooOld", why, `The image is ${image}`, advise`To mend that, ${upgradeImage}`);
}

/** A grant ends with its EtcdCluster, so a new one gets only what the operator lists. */
function refusedGrant(
  { cluster, confinement }: LossFacts,
  kind: "issuerRef" | "type",
): (string | Advice)[] {
  const grant = grantsInSpec(cluster).find(
    (it) => it.field.endsWith(`.${kind}`) && !isListed(confinement, it),
  );
  if (grant === undefined) return [];
  return [
    `The operator does not allow ${grant.value} in the cluster's spec.${grant.field}`,
    advise`To mend that, ${manualRemedy(listingAdvice(grant))}`,
    advise`Or ${manualRemedy(`change spec.${grant.field}`)}`,
  ];
}

function refusedIssuer(facts: LossFacts): Prediction | undefined {
  const lines = refusedGrant(facts, "issuerRef");
  return lines.length === 0
    ? undefined
    : waits("IssuerRefused", "its issuer would be refused", ...lines);
}

/** The data would come back, but clients outside Kubernetes could not reach it. */
export function refusedServiceType(facts: LossFacts): Prediction["problem"] {
  const lines = refusedGrant(facts, "type");
  return lines.length === 0
    ? undefined
    : lossProblem("the cluster's Services would not get their type", ...lines);
}

function lackingSecret({ cluster, schedules, secrets }: LossFacts): Prediction | undefined {
  for (const { name, of } of neededSecrets(cluster, schedules)) {
    const secret = secrets?.get(name);
    if (secret === undefined || secret.kind === "Given") continue;
    const isMissing = secret.kind === "Missing";
    const mend = isMissing
      ? `create Secret ${name}`
      : `copy it to a Secret of your own, name that in ${of}`;
    return waits(
      "SecretMissing",
      "a Secret would be missing",
      `Secret ${name} of ${of} ${isMissing ? "does not exist" : `was made by the operator for ${secret.owner}`}`,
      advise`To mend that, ${manualRemedy(`${mend}, and keep it with the manifests`)}`,
    );
  }
  return undefined;
}
