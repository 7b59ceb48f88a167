/**
 * Computes condition Available.
 * Terms: src/operator/DESIGN.md#terms
 */

import {
  conditionOf,
  type Problem,
  type Reason,
  sharesMembersWithEtcd,
} from "../../../types/index.ts";
import { lacksCertificate } from "../facts/credentials.ts";
import { type Facts, hasQuorum, isBriefOutage } from "../facts/facts.ts";
import { hibernationOutage } from "../members/hibernation.ts";
import { closedToClientsOutage } from "../pair/report.ts";
import { standbyStatus } from "../pair/standby.ts";

/**
 * Clients wait for restored data, and use it as soon as the first member is validated and ready. So
 * the cluster is Available from then on, as after a restore in place. A cluster that starts empty
 * waits for all its members, because install scripts take Available for that.
 */
function servesRestoredData({ cluster, life, status, healthyVoters }: Facts): boolean {
  if (life.kind !== "Formed" || status.transition === undefined) return false;
  return healthyVoters > 0 || conditionOf(cluster, "Available")?.reason === "QuorumHealthy";
}

/**
 * The first case that applies decides. `bootstrapped` says that the cluster has had all its members
 * once.
 */
export function availability(
  facts: Facts,
  bootstrapped: boolean,
): Problem<Reason<"cluster", "Available">> & { value: boolean } {
  const { replicas } = facts.cluster.spec;
  const ready = `${facts.healthyVoters} of ${replicas} members healthy`;
  if (standbyStatus(facts) !== undefined) {
    return {
      value: false,
      reason: "Standby",
      message: "a standby serves no client until it is promoted",
    };
  }
  // During an import, the operator's members and the old etcd members form one cluster.
  if (sharesMembersWithEtcd(facts.cluster) && facts.observed.live !== undefined) {
    const message = `${facts.voters.length} new and ${facts.voterCount - facts.voters.length} old members vote`;
    return { value: true, reason: "Importing", message };
  }
  // A cluster that has answered before and then lost its quorum is not "Bootstrapping", even if it
  // never had all its members.
  const hasLostQuorum =
    (facts.life.kind === "Formed" || facts.status.incident !== undefined) &&
    !hasQuorum(facts) &&
    !isBriefOutage(facts);
  const isForming = !bootstrapped && !servesRestoredData(facts);
  if (isForming && !sharesMembersWithEtcd(facts.cluster) && !hasLostQuorum) {
    const serves = facts.life.kind === "Formed" && facts.observed.live !== undefined;
    const isEmpty = facts.status.transition === undefined;
    const note =
      serves && isEmpty ? "; the cluster serves, and is Available once all have joined" : "";
    return { value: false, reason: "Bootstrapping", message: ready + note };
  }
  // The cluster serves no client on purpose: it is hibernated, or closed so that a standby can take
  // over.
  const outage = hibernationOutage(facts) ?? closedToClientsOutage(facts);
  if (outage !== undefined) return { value: false, ...outage };
  const previous = conditionOf(facts.cluster, "Available");
  // The operator cannot ask the members, which says nothing about whether they serve clients.
  if (lacksCertificate(facts) && previous !== undefined) {
    const message = "last known state: the operator has no certificate to connect to the members";
    return { value: previous.status === "True", reason: previous.reason, message };
  }
  if (facts.observed.denied !== undefined) {
    const message = "a quorum answers, but the operator may not read the members' status";
    return { value: true, reason: "QuorumHealthy", message };
  }
  if (isBriefOutage(facts)) {
    return {
      value: true,
      reason: "QuorumHealthy",
      message: "waiting for an election or a restart",
    };
  }
  if (facts.observed.live === undefined) {
    return { value: false, reason: "QuorumLost", message: "no linearizable answer from a member" };
  }
  return { value: true, reason: "QuorumHealthy", message: ready };
}
