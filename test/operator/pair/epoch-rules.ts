/** The rules about epochs. They hold in spite of consents, unless they say otherwise. */

import assert from "node:assert/strict";
import { claimId, forcedClaimId } from "../../../src/operator/cluster/objects/index.ts";
import { consentFor } from "../../../src/operator/types/index.ts";
import { type Bucket, killedClaimId, otherThan } from "./bucket.ts";
import type { PairSite } from "./pair-site.ts";

export class EpochRules {
  /** Every consent that a spec has had. */
  readonly consents = new Set<string | undefined>();
  /** The sets of members that have served since they were last closed. */
  readonly #serving = new Set<string>();
  /** When the operator latched the cluster ID of each set. */
  readonly #admittedMs = new Map<string, number>();
  readonly #seenConsents = new Map<string, string | undefined>();
  /** `SIDE TIME` */
  readonly #consentTimes = new Set<string>();
  readonly #revisions = new Set<number>();
  /** No storage has seen all epochs, so revisions may repeat. */
  isBlind = false;

  /** No side begins to serve without the newest epoch of its storage, unless a consent says so. */
  async checkStart(site: PairSite, hasAnyConsent: boolean): Promise<void> {
    const { metadata, spec, status } = site.cluster;
    const members = `${metadata.uid} ${site.token}`;
    if (status?.clusterID && !this.#admittedMs.has(members))
      this.#admittedMs.set(members, site.nowMs);
    if (site.record.phase === "Closed") this.#serving.delete(members);
    if (!site.serves || this.#serving.has(members)) return;
    this.#serving.add(members);
    const confirmed = site.confirmed.get(site.token);
    site.confirmed.delete(site.token);
    // New members that start by consent choose their revision without the storage, even if an
    // earlier claim of theirs was granted.
    const isForced = status?.turn?.claim === forcedClaimId(claimId(site.cluster, site.token));
    this.isBlind ||= confirmed === undefined || isForced;
    if (spec.pair === undefined || this.#mayStartBlind(site)) return;
    const newest = (await (confirmed?.bucket ?? site.bucket).epochs()).all.at(-1);
    const isFresh =
      confirmed !== undefined && (this.#admittedMs.get(members) ?? 0) - confirmed.atMs < 60_000;
    // A consent on the other side may overtake a claim on which the operator is about to act.
    if (isFresh && hasAnyConsent) return;
    assert.notEqual(
      newest?.side,
      otherThan(site.side),
      `${site.side} begins to serve in the other side's epoch`,
    );
    assert.ok(isFresh, `${site.side} begins to serve without a fresh claim`);
  }

  #mayStartBlind({ cluster, token }: PairSite): boolean {
    const isPromoted = cluster.status?.transition?.restore?.standby !== undefined;
    return (
      this.consents.has(`force-${claimId(cluster, token)}`) ||
      this.consents.has(consentFor("reopen", cluster)) ||
      (isPromoted && this.consents.has(consentFor("force", cluster)))
    );
  }

  /** Notes when a side's operator first sees a consent. */
  noteConsent({ side, cluster, now }: PairSite): void {
    const consent = cluster.spec.pair?.consent;
    if (consent !== this.#seenConsents.get(side)) this.#consentTimes.add(`${side} ${now}`);
    this.#seenConsents.set(side, consent);
  }

  /** A killed claim gets no epoch. A promotion has the consent's time, however long it has waited. */
  async checkClaims(bucket: Bucket): Promise<void> {
    for (const { number, claim, sourceHistory, handover } of (await bucket.epochs()).all) {
      assert.notEqual(claim?.id, killedClaimId, `a killed claim has won epoch ${number}`);
      if (claim === undefined || !sourceHistory || handover) continue;
      assert.ok(
        this.#consentTimes.has(`${claim.side} ${claim.chosenAt}`),
        `the promotion of epoch ${number} lacks its consent's time`,
      );
    }
  }

  /** No two writes get one revision. */
  checkWrite({ side, revision }: PairSite): void {
    assert.ok(
      this.isBlind || !this.#revisions.has(revision),
      `${side} repeats revision ${revision}`,
    );
    this.#revisions.add(revision);
  }
}
