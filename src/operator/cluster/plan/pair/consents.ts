/**
 * Warns of a spec.pair.consent that has never matched, such as a typo.
 *
 * A side cannot simply warn of every value that it does not recognise. Both sides get the same
 * manifest, and neither knows the other's token or the tokens of a deleted side. For example, `b`
 * is promoted with `promote-X`, and that value stays in Git. At the next switchover `a` is the
 * standby and is named as the primary. `promote-X` would then look like a mistyped consent for `a`.
 *
 * So a side warns only if the value was set while that side existed, and asks it for a step that it
 * could take. It records every other value in status.settledConsents, and never warns of those.
 *
 * A consent is a value that the user copies from a side's status, to allow a step that may lose
 * writes. It contains the start of that side's token (its --initial-cluster-token), or the ID of
 * its handover.
 *
 * Terms: src/operator/DESIGN.md#terms
 */

import {
  advise,
  consentsTo,
  type EtcdClusterStatus,
  explain,
  hasOwnData,
  isClosed,
  isPrimary,
  type Problem,
} from "../../../types/index.ts";
import { claimId } from "../../objects/index.ts";
import type { Facts } from "../facts/facts.ts";
import { newMembers, overtakingClaimId } from "./claims.ts";
import { competingEpoch } from "./lost.ts";

/**
 * How many values are remembered. One is not enough, because a revert in Git brings an earlier
 * value back.
 */
const settledMax = 8;

const actions = ["promote", "force", "reopen", "follow"] as const;

/**
 * Whether the consent is one that this side would act on now. `force-CLAIM` lets its members serve
 * without claiming an epoch (their turn to serve) in the storage. `force-CLAIM-N` lets them take
 * over from the other side's epoch N.
 */
function matches(facts: Facts): boolean {
  if (actions.some((action) => consentsTo(action, facts.cluster))) return true;
  const force = facts.intent.kind === "Pair" ? facts.intent.force : undefined;
  const claim = newMembers(facts)?.id ?? claimId(facts.cluster, facts.status.clusterToken);
  const expectedId = force?.epoch === undefined ? claim : overtakingClaimId(facts, claim);
  if (force?.claim !== expectedId) return false;
  const competing = competingEpoch(facts);
  return competing === undefined || competing.number === force.epoch;
}

/**
 * Whether the consent is meant for this side. Every remedy sets `primary` together with the
 * consent, so that field identifies the side.
 */
function asksThisSide(facts: Facts, consent: string): boolean {
  const { cluster, status, life } = facts;
  switch (actions.find((action) => consent.startsWith(`${action}-`))) {
    case "promote":
      return isPrimary(cluster) && !hasOwnData(life);
    case "force":
      return (
        isPrimary(cluster) &&
        (!hasOwnData(life) || (newMembers(facts) ?? competingEpoch(facts)) !== undefined)
      );
    case "reopen":
      return isPrimary(cluster) && isClosed(cluster);
    case "follow":
      return !isPrimary(cluster) && (hasOwnData(life) || status.pair?.start !== "Standby");
    case undefined:
      return true;
  }
}

export function unmatchedConsent(facts: Facts): Problem | undefined {
  const consent = facts.cluster.spec.pair?.consent;
  const settled = facts.status.settledConsents;
  if (consent === undefined || settled === undefined || settled.includes(consent)) return undefined;
  if (matches(facts) || !asksThisSide(facts, consent)) return undefined;
  const advice = explain(
    `spec.pair.consent ${consent} has never matched this side, so it has no effect here`,
    advise`To take no such step, remove spec.pair.consent`,
    advise`To correct it, copy the value from this side's status, or let kubectl quoin set it`,
  );
  return { reason: "ConsentUnmatched", ...advice };
}

/**
 * For status.settledConsents: the values of which this side never warns. Status is written before
 * each step, so a value is recorded before its own effect changes the token.
 */
export function settledConsents(facts: Facts): Pick<EtcdClusterStatus, "settledConsents"> {
  const { pair } = facts.cluster.spec;
  if (pair === undefined) return {};
  const present = pair.consent === undefined || unmatchedConsent(facts) ? [] : [pair.consent];
  const all = new Set([...present, ...(facts.status.settledConsents ?? [])]);
  return { settledConsents: [...all].slice(0, settledMax) };
}
