/** Whether a cluster is a standby, and what its spec asks of it. */

import { type Transition, usedTakeOver } from "../../../types/index.ts";
import type { Facts } from "../facts.ts";

/** The transition of a standby, until its seed has the data. */
export function following({ status: { transition: t } }: Facts): Transition | undefined {
  return t?.restore?.standby !== undefined && t.phase === "Restoring" ? t : undefined;
}

export const promotion = (f: Facts) => f.cluster.spec.bootstrap?.restore?.standby?.promote;

/** The spec's `takeOver`, unless it is left over from an earlier switchover. */
export function takeOverId({ cluster, status }: Facts): string | undefined {
  const id = cluster.spec.bootstrap?.restore?.standby?.takeOver;
  return id === undefined || status.usedHandovers?.includes(usedTakeOver(id)) ? undefined : id;
}
