/**
 * Warns of a spec.pair.consent that has never matched.
 *
 * Both sides get one manifest, and neither knows the other's token or those of a deleted side. So a
 * side warns only of a value that was set while it existed, and that asks this side for a step that
 * it could take. It remembers every other value. Otherwise the other side's used `promote` would
 * look like a typo at the next switchover, when this side is the standby and the primary.
 */

import {
  consentsTo,
  type EtcdClusterStatus,
  hasFormed,
  isClosed,
  isPrimary,
  type Problem,
} from "../../types/index.ts";
import { claimId } from "../objects/index.ts";
import type { Facts } from "./facts.ts";
import { newMembers, overtakerId } from "./turns/claims.ts";
import { rivalTurn } from "./turns/lost.ts";

/** A revert in Git brings an earlier value back. */
const settledMax = 8;

const actions = ["promote", "force", "reopen", "follow"] as const;

function matches(f: Facts): boolean {
  if (actions.some((action) => consentsTo(action, f.cluster))) return true;
  const force = f.intent.kind === "Pair" ? f.intent.force : undefined;
  const claim = newMembers(f)?.id ?? claimId(f.cluster, f.status.clusterToken);
  if (force?.claim !== (force?.turn === undefined ? claim : overtakerId(f, claim))) return false;
  const rival = rivalTurn(f);
  return rival === undefined || rival.number === force.turn;
}

/** Every advice sets `primary` together with the consent, so that field tells which side is meant. */
function asksThisSide(f: Facts, consent: string): boolean {
  const { cluster, status } = f;
  switch (actions.find((action) => consent.startsWith(`${action}-`))) {
    case "promote":
      return isPrimary(cluster) && !hasFormed(status);
    case "force":
      return (
        isPrimary(cluster) && (!hasFormed(status) || (newMembers(f) ?? rivalTurn(f)) !== undefined)
      );
    case "reopen":
      return isPrimary(cluster) && isClosed(cluster);
    case "follow":
      return !isPrimary(cluster) && (hasFormed(status) || status.pair?.start !== "Standby");
    case undefined:
      return true;
  }
}

export function unmatchedConsent(f: Facts): Problem | undefined {
  const consent = f.cluster.spec.pair?.consent;
  const settled = f.status.settledConsents;
  if (consent === undefined || settled === undefined || settled.includes(consent)) return undefined;
  if (matches(f) || !asksThisSide(f, consent)) return undefined;
  const message = `correct or remove spec.pair.consent: ${consent} has never matched this side, so it has no effect here. Copy the value from this side's status, or let kubectl quoin set it`;
  return { reason: "ConsentUnmatched", message };
}

/** Status is written before each step, so a value is recorded before its own effect changes the token. */
export function settledConsents(f: Facts): Pick<EtcdClusterStatus, "settledConsents"> {
  const { pair } = f.cluster.spec;
  if (pair === undefined) return {};
  const present = pair.consent === undefined || unmatchedConsent(f) ? [] : [pair.consent];
  const all = new Set([...present, ...(f.status.settledConsents ?? [])]);
  return { settledConsents: [...all].slice(0, settledMax) };
}
