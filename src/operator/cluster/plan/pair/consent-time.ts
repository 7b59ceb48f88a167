/**
 * Records when the user gave a consent. A consent may wait for hours, for the storage or for a node.
 * Between two sides that were both started by consent, the later consent decides, and not the later
 * start (src/backup/epochs/DESIGN.md#claims).
 */

import type { EtcdClusterStatus } from "../../../types/index.ts";
import type { Facts } from "../facts/facts.ts";

/** When the operator first saw the present spec.pair.consent. */
export function consentTime({ cluster, status: { consent }, context }: Facts): string {
  return consent && consent.value === cluster.spec.pair?.consent ? consent.since : context.now;
}

/** For status.consent. A value that is removed and set again is a new consent. */
export function consentStatus(facts: Facts): Pick<EtcdClusterStatus, "consent"> {
  const value = facts.cluster.spec.pair?.consent;
  return value === undefined ? {} : { consent: { value, since: consentTime(facts) } };
}
