/**
 * Remembers two times of a pair's side across reconciles: how long its claim's pod has waited for a
 * node, and since when it has had no epoch. See src/operator/cluster/plan/pair/DESIGN.md#claims.
 *
 * Both are kept only in memory. To a restarted operator a claim looks older, which costs one more
 * Job, and a missing epoch is reported a minute later.
 */

import { epochOf, isClosed, lifeOf } from "../types/index.ts";
import type { Observed } from "./observe/index.ts";
import type { PlanContext } from "./plan/index.ts";

export class ClaimTimes {
  #nodeWait: { readonly jobUid: string; readonly ms: number } | undefined;
  #withoutEpochSince: string | undefined;

  /** Records an observation made at `now` (RFC 3339). */
  record(
    { cluster, claimJob }: Observed,
    now: string,
  ): Pick<PlanContext, "claimNodeWaitMs" | "withoutEpochSince"> {
    if (claimJob?.nodeWaitMs !== undefined)
      this.#nodeWait = { jobUid: claimJob.uid, ms: claimJob.nodeWaitMs };
    else if (claimJob?.uid !== this.#nodeWait?.jobUid) this.#nodeWait = undefined;
    const needsEpoch =
      cluster.spec.pair !== undefined && lifeOf(cluster).kind === "Formed" && !isClosed(cluster);
    const lacksEpoch = needsEpoch && epochOf(cluster).kind !== "Claimed";
    this.#withoutEpochSince = lacksEpoch ? (this.#withoutEpochSince ?? now) : undefined;
    return { claimNodeWaitMs: this.#nodeWait?.ms, withoutEpochSince: this.#withoutEpochSince };
  }
}
