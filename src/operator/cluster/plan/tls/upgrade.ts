/**
 * Upgrades members that are too old for the switch of TLS that the spec asks for. See
 * src/operator/cluster/plan/tls/DESIGN.md#switching-tls.
 *
 * A switch turns TLS on or off on a running cluster. The operator sets status.upgradeImage, and the
 * members then restart with that image as in any rolling change.
 */

import { explainStop, withLines } from "../../../types/index.ts";
import { imagePin, imageVersion, serverImage } from "../../objects/index.ts";
import { type Facts, stepPlan } from "../facts/facts.ts";
import type { Plan } from "../types.ts";
import { failedTemplate, isStatefulSetStale } from "../update/rollout.ts";
import { blocked } from "./checks.ts";
import { nextSetting } from "./moves.ts";

/** Undefined unless a member answers and cannot serve plain text and TLS on one port. */
export function upgradeOldMembers(facts: Facts): Plan | undefined {
  const old = facts.voters.filter((it) => it.probe?.log !== undefined && !it.probe.clientPort);
  if (old.length === 0) return undefined;
  const why = `${old.map((it) => it.name).join(", ")} cannot accept plain text and TLS together`;
  const advice = upgradeAdvice(facts);
  if (advice !== undefined) {
    return blocked(
      explainStop(withLines(why, "The switch of TLS starts after the upgrade"), advice),
    );
  }
  const upgradeImage = facts.context.defaultImage;
  const message = `upgrading the members to ${upgradeImage} before the switch of TLS: ${why}`;
  return stepPlan({ kind: "latch", set: { upgradeImage } }, "Updating", message);
}

/** What the user has to change. Undefined if the operator may choose its default image. */
function upgradeAdvice({ cluster, context: { defaultImage } }: Facts): string | undefined {
  const present = serverImage(cluster, defaultImage);
  const pin = imagePin(cluster);
  const field = pin === undefined || pin === "spec.image.repository" ? "spec.version" : pin;
  const advice = `set ${field} to Quoin 0.2 or later instead of ${present}`;
  if (!mayBeNewer(defaultImage, present)) return advice;
  if (pin === undefined) return undefined;
  return `${advice}, or remove spec.version and the repository, tag and digest of spec.image to get ${defaultImage}`;
}

/** Only release numbers can be compared. Any other image that differs is taken to be newer. */
function mayBeNewer(image: string, than: string): boolean {
  const releaseOf = (name: string): string | undefined =>
    /^v?(\d+\.\d+\.\d+)/.exec(imageVersion(name))?.[1];
  const release = releaseOf(image);
  const otherRelease = releaseOf(than);
  if (release === undefined || otherRelease === undefined) return image !== than;
  return image !== than && release.localeCompare(otherRelease, "en", { numeric: true }) >= 0;
}

/**
 * Ends the upgrade. It needs no healthy member, because the image may be the fault. An upgrade that
 * has reached a member and works is finished even without the switch, since going back is a
 * downgrade.
 */
export function endUpgrade(facts: Facts): Plan | undefined {
  const { upgradeImage, image } = facts.status;
  if (upgradeImage === undefined) return undefined;
  const end = (message: string): Plan =>
    stepPlan({ kind: "latch", set: { upgradeImage: undefined } }, "Latching", message);
  if (upgradeImage === image) return end(`the members are upgraded to ${image}`);
  const pin = imagePin(facts.cluster);
  if (pin !== undefined) return end(`${pin} replaces the upgrade to ${upgradeImage}`);
  const isAsked =
    (nextSetting(facts.cluster, "client") ?? nextSetting(facts.cluster, "peer")) !== undefined;
  if (isAsked && upgradeImage === facts.context.defaultImage) return undefined;
  const hasBegun = facts.members.some(
    (it) => it.statefulSet !== undefined && !isStatefulSetStale(facts, it),
  );
  // A hibernated cluster has no StatefulSets that would show how far the upgrade has come.
  if (facts.status.hibernation !== undefined || (hasBegun && !failedTemplate(facts)))
    return undefined;
  return end(`no longer upgrading to ${upgradeImage}`);
}
