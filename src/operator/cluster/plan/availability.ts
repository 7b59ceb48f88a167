/** Computes condition Available. */

import { conditionOf, isMixed, type Problem, type Reason } from "../../types/index.ts";
import { type Facts, hasQuorum, isBriefSilence } from "./facts.ts";
import { hibernationOutage } from "./members/hibernation.ts";
import { standbyStatus } from "./recovery/standby.ts";
import { closedOutage } from "./switchover/report.ts";
import { lacksCertificate } from "./tls/certificates.ts";

export function availability(
  f: Facts,
  bootstrapped: boolean,
): Problem<Reason<"cluster", "Available">> & { value: boolean } {
  const { replicas } = f.cluster.spec;
  const ready = `${f.healthyVoters} of ${replicas} members healthy`;
  if (standbyStatus(f) !== undefined) {
    return {
      value: false,
      reason: "Standby",
      message: "a standby serves no client until it is promoted",
    };
  }
  if (isMixed(f.cluster) && f.observed.live !== undefined) {
    const message = `${f.voters.length} new and ${f.voterCount - f.voters.length} old members vote`;
    return { value: true, reason: "Importing", message };
  }
  const isLost =
    (f.status.clusterID ?? f.status.incident) !== undefined && !hasQuorum(f) && !isBriefSilence(f);
  if (!bootstrapped && !isMixed(f.cluster) && !isLost)
    return { value: false, reason: "Bootstrapping", message: ready };
  const outage = hibernationOutage(f) ?? closedOutage(f);
  if (outage !== undefined) return { value: false, ...outage };
  const before = conditionOf(f.cluster, "Available");
  if (lacksCertificate(f) && before !== undefined) {
    const message = "last known state: the operator has no certificate to connect to the members";
    return { value: before.status === "True", reason: before.reason, message };
  }
  if (f.observed.denied !== undefined) {
    const message = "a quorum answers, but the operator may not read the members' status";
    return { value: true, reason: "QuorumHealthy", message };
  }
  if (isBriefSilence(f)) {
    return {
      value: true,
      reason: "QuorumHealthy",
      message: "waiting for an election or a restart",
    };
  }
  if (f.observed.live === undefined) {
    return { value: false, reason: "QuorumLost", message: "no linearizable answer from a member" };
  }
  return { value: true, reason: "QuorumHealthy", message: ready };
}
