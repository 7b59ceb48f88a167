/**
 * Reports an image from before the previous release, and keeps members from moving to one. See
 * src/operator/cluster/plan/update/DESIGN.md#old-images.
 */

import { isTooOld } from "../../../../lib/version.ts";
import {
  advise,
  explain,
  type FoundProblem,
  isHibernated,
  tooOldVersion,
  upgradeImage,
} from "../../../types/index.ts";
import { imageVersion, serverImage } from "../../objects/index.ts";
import type { ObservedMember } from "../../observe/types.ts";
import { type Facts, stopPlan } from "../facts/facts.ts";
import type { Plan } from "../types.ts";
import { reportedVersions } from "./version.ts";

/** Only a warning, because the cluster serves as specified, and its upgrade must not be held up. */
export function oldImageProblem(facts: Facts): FoundProblem | undefined {
  const version = tooOldVersion(facts.cluster);
  if (version === undefined || wakesWithOtherImage(facts)) return undefined;
  const advice = explain(
    `the cluster runs Quoin ${version}, which is too old for this operator`,
    "It keeps running, but it may ignore or refuse newer settings",
    advise`To upgrade it, ${upgradeImage}`,
  );
  return { reason: "ImageTooOld", severity: "Warning", ...advice };
}

/** The status has the old version until the members run again, but the user has done all there is to do. */
const wakesWithOtherImage = ({ cluster, context, status }: Facts): boolean =>
  isHibernated(cluster) && serverImage(cluster, context.defaultImage) !== status.image;

/** Stops the plan if it would give the cluster, or one more member, an image that is too old. */
export function refuseTooOldImage(facts: Facts): Plan | undefined {
  const image = serverImage(facts.cluster, facts.context.defaultImage);
  if (!isImageTooOld(facts, image) || isPresentImage(facts, image)) return undefined;
  const advice = explain(
    `image ${image} is too old for this operator`,
    "Members that run keep running, but nothing is changed or repaired while the spec names that image",
    advise`To go on, ${upgradeImage}`,
  );
  return stopPlan("ImageTooOld", advice);
}

/** A tag need not be Quoin's version, so it counts only until a member runs the image. */
function isImageTooOld(facts: Facts, image: string): boolean {
  const reported = reportedVersions(facts);
  return (reported.length > 0 ? reported : [imageVersion(image)]).some(isTooOld);
}

/**
 * Whether the cluster has this image already. An upgrade can be taken back until a member has
 * answered with a supported version, because the old release may not read that member's data.
 */
function isPresentImage({ members, status }: Facts, image: string): boolean {
  // Adopted StatefulSets are older than the status.
  if (status.image === undefined) return members.some((it) => it.statefulSet?.image === image);
  const isUpgraded = ({ name, statefulSet, probe }: ObservedMember): boolean => {
    const version = probe?.version ?? status.members?.find((it) => it.name === name)?.version;
    return (statefulSet?.image ?? image) !== image && Boolean(version) && !isTooOld(version);
  };
  return status.image === image && !members.some(isUpgraded);
}
