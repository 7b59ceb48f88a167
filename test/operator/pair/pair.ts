/** Two sides and a client that writes. The rules are checked after every move. */

import assert from "node:assert/strict";
import type { Plan } from "../../../src/operator/cluster/plan/index.ts";
import { type EtcdClusterSpec, type PairSpec, render } from "../../../src/operator/types/index.ts";
import { reconcile, stepText } from "../story.ts";
import { otherThan, type Side, Surroundings, sides } from "./bucket.ts";
import { EpochRules } from "./epoch-rules.ts";
import { PairSite } from "./pair-site.ts";

export const manifest = (primary: Side, more: Partial<PairSpec> = {}): { pair: PairSpec } => ({
  pair: { sides, primary, ...more },
});

export class Pair {
  readonly #around = new Surroundings();
  readonly bucket = this.#around.bucket();
  readonly rules = new EpochRules();
  readonly sites = new Map<Side, PairSite>();
  readonly log: string[] = [];
  /** Each side's last plan. */
  readonly plans = new Map<Side, Plan>();
  /** A consent suspends the rules about writers and writes until `assertServedBy`. */
  hasConsent = false;
  isWriting = true;
  /** The writes that whoever serves must have, and the site that took the last one. */
  #owed: { readonly writes: string; readonly site?: PairSite } = { writes: "" };
  /** Each `primary` that a side has had since its operator last had nothing to do. */
  readonly #wishes = { "ns/a": new Set<unknown>(), "ns/b": new Set<unknown>() };

  /** What each operator saw in its last pass, if that had no step. */
  readonly #idleAt = new Map<Side, string>();

  site(side: Side): PairSite {
    return this.sites.get(side) ?? assert.fail(`${side} is deleted`);
  }

  /** Creates the side if it is missing. */
  apply(side: Side, spec: Partial<EtcdClusterSpec>): void {
    this.log.push(`${side}: APPLY ${JSON.stringify(spec)}`);
    if (this.sites.has(side)) this.site(side).edit(spec);
    else this.sites.set(side, new PairSite(side, this.#around, { replicas: 1, ...spec }));
    this.rules.consents.add(spec.pair?.consent);
    this.#wishes[side].add(this.site(side).cluster.spec.pair?.primary);
  }

  /** Applies one manifest to the sides that exist. */
  sync(primary: Side, more: Partial<PairSpec> = {}): void {
    for (const side of this.sites.keys()) this.apply(side, manifest(primary, more));
  }

  /** Deletes the side's namespace, and with it the writes that are not archived. */
  delete(side: Side): void {
    this.log.push(`${side}: DELETE`);
    const { writes, site } = this.#owed;
    const archived = this.bucket.restorable.findLast((it) => writes.startsWith(it.writes));
    if (site === this.sites.get(side)) this.#owed = { writes: archived?.writes ?? "" };
    this.sites.delete(side);
  }

  /** One reconcile. Returns whether it had a step. */
  async operate(site: PairSite): Promise<boolean> {
    // Most passes would find nothing new but the client's writes, and a plan is costly.
    const {
      cluster,
      members,
      handover,
      standby,
      lookUpJob,
      claimJob,
      next,
      request,
      live,
      secretVersions,
    } = site.observe();
    const brief = members.map((it) => [
      it.volume,
      it.job,
      it.inspect,
      it.statefulSet?.uid,
      it.pod?.stuck,
      it.pod?.uid,
      it.pod?.deleting,
      it.pod?.ready,
      it.probe && [it.probe.leader],
    ]);
    const seen = JSON.stringify([
      cluster.metadata,
      site.now,
      brief,
      handover,
      standby,
      lookUpJob,
      claimJob,
      next,
      request,
      live,
      secretVersions,
    ]);
    if (this.#idleAt.get(site.side) === seen) return false;
    this.rules.noteConsent(site);
    const { plan, refused } = reconcile(site);
    this.plans.set(site.side, plan);
    this.#idleAt.set(site.side, plan.step ? "" : seen);
    if (plan.step)
      this.log.push(
        `${site.side}: ${refused ?? stepText(plan.step).slice(0, 40)}: ${render(plan.message)}`,
      );
    else if (!site.job?.deleting && site.lookUpJob === undefined)
      this.#wishes[site.side] = new Set([site.cluster.spec.pair?.primary]);
    await this.#write();
    return plan.step !== undefined;
  }

  /** One move of the side's pods. */
  async advance(site: PairSite): Promise<void> {
    const other = otherThan(site.side);
    const answers = this.bucket.answers[other].size;
    const { phase } = site.record;
    const source = this.sites.get(other);
    site.isSourceStopped = source?.hasQuorum() !== true || source.isCutOff;
    await site.move();
    const wishes = this.#wishes[site.side];
    // Without spec.pair, the single steps say what a side wants.
    const wants = (primary: Side): boolean => wishes.has(primary) || wishes.has(undefined);
    if (this.bucket.answers[other].size > answers)
      assert.ok(wants(site.side), "the standby has answered, and is not its own primary");
    if (phase !== "Closed" && site.record.phase === "Closed")
      assert.ok(wants(other), "the source has closed, and is its own primary");
    await this.#write();
  }

  async #write(): Promise<void> {
    const hasAnyConsent = this.hasConsent || this.rules.consents.size > 1;
    for (const site of this.sites.values()) await this.rules.checkStart(site, hasAnyConsent);
    const serving = [...this.sites.values()].filter((it) => it.serves);
    for (const site of serving) {
      if (!this.hasConsent) {
        assert.equal(serving.length, 1, "both sides take writes");
        const [first] = this.bucket.histories.keys();
        const isFirst = first === undefined || first === site.present.clusterId;
        assert.ok(isFirst || site.data.origin, `${site.side} has started empty`);
        assert.ok(site.data.writes.startsWith(this.#owed.writes), `${site.side} lacks writes`);
      }
      if (this.isWriting) {
        site.write();
        this.rules.checkWrite(site);
      }
      this.#owed = { writes: site.data.writes, site };
    }
  }

  /** Everything on these sides moves once. Returns whether an operator had a step. */
  async round(among: readonly Side[] = sides): Promise<boolean> {
    let hadStep = false;
    for (const site of among.flatMap((it) => this.sites.get(it) ?? [])) {
      hadStep = (await this.operate(site)) || hadStep;
      await this.advance(site);
      await site.archive();
    }
    return hadStep;
  }

  async until(isOver: () => boolean, among: readonly Side[] = sides): Promise<void> {
    for (let rounds = 0; !isOver(); rounds++) {
      if (rounds === 300) assert.fail(`the pair does not get there\n${this.report}`);
      await this.round(among);
    }
  }

  /** Runs until no operator takes steps. */
  async settle(among: readonly Side[] = sides): Promise<void> {
    for (let rounds = 0, idle = 0; idle < 6; rounds++) {
      assert.ok(rounds < 300, "the steps do not end");
      idle = (await this.round(among)) ? 0 : idle + 1;
    }
  }

  endOutages(): void {
    this.#around.endOutages();
  }

  pass(seconds: number): void {
    this.log.push(`${seconds} s PASS`);
    this.#around.nowMs += seconds * 1000;
    for (const site of this.sites.values()) site.nowMs += seconds * 1000;
  }

  /** Settles before and after this time. */
  async wait(seconds: number): Promise<void> {
    await this.settle();
    this.pass(seconds);
    await this.settle();
  }

  /** The consent to this action that the side's status names. */
  advised(side: Side, action: string): string | undefined {
    const { problems, conditions } = this.site(side).cluster.status ?? {};
    const status = JSON.stringify([problems, conditions]);
    return new RegExp(`spec.pair.consent to (${action}-[\\w-]+)`).exec(status)?.[1];
  }

  consent(primary: Side, consent: string | undefined): void {
    assert.ok(consent, `no consent is named\n${this.report}`);
    this.hasConsent = true;
    this.sync(primary, { consent });
  }

  /** As the status of both sides says. */
  isServedBy(primary: Side): boolean {
    const says = (side: Side, ready: string): boolean =>
      this.site(side).says("Ready").startsWith(`True ${ready}:`) &&
      this.site(side).says("Degraded").startsWith("False");
    return says(primary, "Serving") && says(otherThan(primary), "Standby");
  }

  /** If both sides go on taking writes, both are Critical, and they advise keeping the same side. */
  async assertSplitBrainShows(): Promise<void> {
    const doBothServe = (): boolean => sides.every((it) => this.site(it).serves);
    for (let left = 2; left > 0 && doBothServe(); left--) await this.wait(60);
    if (!doBothServe()) return;
    const kept = sides.flatMap((side) => {
      const { problems = [] } = this.site(side).cluster.status ?? {};
      const critical = problems.find(({ severity }) => severity === "Critical");
      assert.ok(critical, `both sides serve, and ${side} is not Critical\n${this.report}`);
      return /To keep (\S+), move the clients/.exec(critical.message)?.[1] ?? [];
    });
    assert.ok(new Set(kept).size <= 1, `the sides give opposite advice\n${this.report}`);
  }

  /** Settles. Then the primary serves, the other side follows it, and neither has a problem. */
  async assertServedBy(primary: Side): Promise<void> {
    await this.settle();
    // The winner of a split brain needs up to two minutes to see that the other side's writes have ended.
    if (this.site(primary).schedule.status?.archive?.turn?.storing) await this.wait(130);
    const source = this.site(primary);
    const standby = this.site(otherThan(primary));
    assert.ok(this.isServedBy(primary), `${primary} does not serve alone\n${this.report}`);
    assert.deepEqual(
      [source.serves, standby.serves, standby.replica?.held?.clusterID],
      [true, false, source.present.clusterId],
    );
    assert.deepEqual(
      [source, standby].flatMap((it) => it.job ?? it.lookUpJob ?? it.claimJob ?? []),
      [],
    );
    this.hasConsent = false;
  }

  get report(): string {
    const lines = [...this.sites].map(
      ([side, it]) => `${side}: ${it.says("Ready")}\n${side}: ${it.says("Degraded")}`,
    );
    return lines.join("\n");
  }
}
