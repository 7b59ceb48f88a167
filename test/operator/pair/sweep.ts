/** Draws a pair's life from a seed: edits, syncs and faults at any step. */

import assert from "node:assert/strict";
import { seededRandom } from "../../../rigs/random.ts";
import { ClaimTimes } from "../../../src/operator/cluster/claim-times.ts";
import {
  consentFor,
  isClosed,
  isHandedOver,
  isStandby,
} from "../../../src/operator/types/index.ts";
import type { Pick } from "../platform/events.ts";
import { otherThan, type Side, sides } from "./bucket.ts";
import { adopt, loseQuorum, recover, restoreInPlace } from "./disasters.ts";
import { manifest, Pair } from "./pair.ts";
import { type PairSite, podObstacles, slowParts } from "./pair-site.ts";
import { emergencyField } from "./step-fields.ts";

type Events = Readonly<Record<string, (site: PairSite) => unknown>>;

const noStepFields: object = { handover: null, bootstrap: null };

class Scenario {
  readonly pair = new Pair();
  /** The phases of handovers, the starts and the consents that have occurred. */
  readonly met = new Set<string>();
  readonly #pick: Pick;
  readonly #replicas: number;
  /** What Git says. */
  #primary: Side = "ns/a";
  #more: { consent?: string } = {};
  /** A standby has lost its volume after it took over. */
  #isTakerLost = false;
  /** An old runbook sets fields of single steps. They are no consents, so every rule holds. */
  readonly #hasRunbook: boolean;

  constructor(pick: Pick, hasRunbook: boolean) {
    this.#pick = pick;
    this.#hasRunbook = hasRunbook;
    this.#replicas = pick([1, 3]);
  }

  #sync(side: Side, primary = this.#primary): void {
    this.pair.apply(side, { replicas: this.#replicas, ...manifest(primary, this.#more) });
  }

  #edit(synced: readonly Side[]): void {
    this.#primary = otherThan(this.#primary);
    for (const side of synced) this.#sync(side);
  }

  readonly #events: Events = {
    "an edit reaches one side": ({ side }) => this.#edit([side]),
    "an edit reaches both sides": () => this.#edit(sides),
    "an edit reaches the closed side": () =>
      this.#edit(sides.filter((it) => this.pair.sites.get(it)?.record.phase === "Closed")),
    "a sync": ({ side }) => this.#sync(side),
    "hours pass": (site) => {
      site.nowMs += 5 * 3_600_000;
    },
    "the operator is killed again and again": (site) => {
      site.isKilled = () => this.#pick([true, false, false]);
    },
    "the Jobs are deleted": (site) => {
      site.job = site.lookUpJob = site.claimJob = undefined;
      site.jobs.clear();
    },
    "the pods are deleted": (site) => {
      for (const pod of site.pods.values()) pod.deleting = true;
      site.promote = undefined;
    },
    "the storage fails or returns": ({ bucket }) => {
      bucket.isDown = !bucket.isDown;
    },
    "the storage's key is rotated": (site) => {
      site.keyVersion++;
    },
    "the schedule goes or returns": (site) => {
      site.hasSchedule = !site.hasSchedule;
    },
    "the standby loses its volume": () => {
      for (const site of this.pair.sites.values()) {
        const { seed = "" } = site.cluster.status ?? {};
        if (site.replica === undefined || site.volumes.get(seed)?.initialCluster) continue;
        this.#isTakerLost ||= site.replica.end !== undefined;
        site.volumes.delete(seed);
      }
    },
    "one side is deleted": ({ side }) => this.pair.delete(side),
    "sides are created again": ({ side }) => {
      for (const it of this.#pick<readonly Side[]>([[side], sides])) {
        this.pair.delete(it);
        this.#sync(it, this.#pick<Side>([this.#primary, "ns/a"]));
      }
    },
  };

  /** Each starts a new set of members, or may lead to that. */
  readonly #restarts: Events = {
    "the quorum is lost, and may be recovered": async (site) => {
      loseQuorum(site);
      for (const seconds of [0, 0, 30, 30]) {
        await this.pair.round([site.side]);
        this.pair.pass(seconds);
      }
      await this.pair.round([site.side]);
      if (this.#pick([true, true, false])) recover(this.pair, site);
    },
    "a restore in place": restoreInPlace,
    "the volumes are adopted": (site) => adopt(this.pair, site),
    "one side is created again": ({ side }) => this.#recreate(side),
    "one side is created again with a wrong prefix": ({ side }) => {
      this.#recreate(side).prefix = this.pair.site(side).next("pvc");
      this.pair.rules.isBlind = true;
    },
    "a switchover is reverted once the source has closed": async ({ side }) => {
      this.#edit(sides);
      for (let left = 30; left > 0 && !isClosed(this.pair.site(side).cluster); left--)
        await this.pair.round([side, ...this.#pick([[], [otherThan(side)]])]);
      this.#edit(sides);
    },
  };

  /** These may lose writes or start a second writer, but only by a consent. */
  readonly #disasters: Events = {
    "a promotion": () => this.#promote("promote"),
    "a forced promotion": () => this.#promote("force"),
    "the user gives any consent that the status names": ({ side }) => {
      const actions = ["follow", "force", "reopen"].filter((it) => this.pair.advised(side, it));
      if (actions.length > 0)
        this.#give(side, this.#pick(actions), this.#pick<readonly Side[]>([[side], sides]));
    },
    "a recovery": (site) => recover(this.pair, site),
    "the prefix is corrected": (site) => {
      site.prefix = "p";
    },
    "one side loses or regains the storage": (site) => {
      site.isCutOff = !site.isCutOff;
    },
    "a pod is slow, or goes on": ({ slow }) => {
      const part = this.#pick([...slowParts, "seedJob", "claimJob"] as const);
      if (!slow.delete(part)) slow.add(part);
    },
    "new members find no node, or find one": (site) => {
      site.podsMax = site.podsMax === 0 ? Number.POSITIVE_INFINITY : 0;
    },
    "the pods of Jobs do not start, or start again": (site) => {
      site.podObstacle = site.podObstacle ? undefined : this.#pick(Object.values(podObstacles));
    },
    "each pod of a Job waits minutes for its node": (site) => {
      site.nodeWaitMs = 120_000;
    },
    "the operator restarts": (site) => {
      site.claimTimes = new ClaimTimes();
    },
    "Git applies its old manifest after a forced promotion in an outage": async () => {
      const { pair } = this;
      const primary = this.#primary;
      const more = this.#more;
      pair.bucket.isDown = true;
      this.#promote("force");
      await this.#move(this.#pick([2, 6, 12]));
      this.#primary = primary;
      this.#more = more;
      for (const side of pair.sites.keys()) this.#sync(side);
      await this.#move(this.#pick([0, 1, 2]));
      pair.bucket.isDown = false;
    },
    "a claim is killed after its first vote": ({ side }) => this.pair.bucket.killClaim(side),
    "a promotion waits for the storage, and the source is started by consent later": async () => {
      const { pair } = this;
      const source = pair.sites.get(this.#primary);
      if (source === undefined) return;
      for (const site of pair.sites.values()) site.isCutOff = true;
      this.#promote(this.#pick(["promote", "force"]));
      await this.#move(2);
      pair.pass(150);
      adopt(pair, source);
      await this.#move(6);
      if (pair.advised(source.side, "force")) this.#give(source.side, "force", [source.side]);
      await this.#move(6);
      pair.pass(150);
      for (const site of pair.sites.values()) {
        site.isCutOff = this.#pick([true, false]);
        await this.#move(4);
      }
    },
    "minutes pass": () => this.pair.pass(150),
  };

  #recreate(side: Side): PairSite {
    this.pair.delete(side);
    this.#sync(side);
    return this.pair.site(side);
  }

  #promote(action: "promote" | "force"): void {
    const site = [...this.pair.sites.values()].find((it) => isStandby(it.cluster));
    if (site === undefined) return;
    this.#give(
      site.side,
      action,
      this.#pick<readonly Side[]>([[site.side], sides]),
      consentFor(action, site.cluster),
    );
  }

  /** Sets the consent, and the primary that goes with it. */
  #give(
    side: Side,
    action: string,
    synced: readonly Side[] = sides,
    consent = this.pair.advised(side, action),
  ): void {
    this.#more = { consent: consent ?? assert.fail(this.pair.report) };
    this.#primary = action === "follow" ? otherThan(side) : side;
    for (const it of synced) this.#sync(it);
    this.met.add(action);
  }

  /** Changes whenever the storage or a side enters another phase. Faults matter most just then. */
  get #phases(): string {
    const { sites, bucket } = this.pair;
    const phases = [...sites.values()].flatMap(({ cluster: { status = {} }, record }) => [
      status.handover?.phase,
      status.pair?.start,
      status.demotion?.phase,
      status.transition && `${status.transition.kind} ${status.transition.phase}`,
      ...(status.problems ?? []).map(({ reason }) => reason),
      record.phase,
    ]);
    for (const phase of phases) if (phase) this.met.add(phase);
    return String([
      phases,
      bucket.changes,
      bucket.histories.size,
      sides.map((it) => bucket.answers[it].size),
    ]);
  }

  /** The other side's pods may move between a claim's read and its write. */
  async #advance(site: PairSite): Promise<void> {
    const { bucket, sites } = this.pair;
    const alone = async (): Promise<void> => {};
    bucket.beforeClaim = async () => {
      bucket.beforeClaim = alone;
      const other = sites.get(otherThan(site.side));
      if (other && this.#pick([true, false])) await this.pair.advance(other);
    };
    await this.pair.advance(site);
    bucket.beforeClaim = alone;
  }

  /** Operators, pods and archivers move in any order. One of them may stand still. */
  async #move(changes: number): Promise<void> {
    const { pair } = this;
    const all = [...pair.sites.values()].flatMap((site) => [
      () => pair.operate(site),
      () => this.#advance(site),
      () => site.archive(),
    ]);
    const still = this.#pick([...all, ...all.map(() => undefined), undefined]);
    const movers = all.filter((it) => it !== still);
    for (let left = changes, calm = 0; left > 0 && calm < 100 && movers.length > 0; calm++) {
      const before = this.#phases;
      await this.#pick(movers)();
      if (this.#phases !== before) [left, calm] = [left - 1, 0];
    }
    for (let left = this.#pick([0, 0, 1, 4]) * movers.length; left > 0; left--)
      await this.#pick(movers)();
  }

  async playEpisode(): Promise<void> {
    const pair = this.pair;
    const pick = this.#pick;
    const isFirstDay = pair.sites.size === 0;
    if (isFirstDay) for (const side of sides) this.#sync(side);
    else this.#edit(pick<readonly Side[]>([sides, sides, sides, ["ns/a"], ["ns/b"]]));
    pair.isWriting = pick([true, true, true, false]);
    await this.#move(pick([0, 1, 2, 3, 4, 4, 5, 5, 6, 7, 8, 9, 10, 12]));
    for (let left = pick([1, 2, 4, 6]); left > 0; left--)
      await this.#play(this.#events, pick(sides));
    await this.#endFaults();
    if (!sides.some((it) => pair.site(it).serves)) this.#consent();
    this.#isTakerLost = false;
    await pair.assertServedBy(this.#primary);
  }

  async #play(events: Events, side: Side): Promise<void> {
    const [name, event] = this.#pick(Object.entries(events));
    if (!this.pair.sites.has(side)) this.#sync(side);
    this.pair.log.push(`${side}: ${name.toUpperCase()}`);
    await event(this.pair.site(side));
    const site = this.#hasRunbook && this.pair.sites.get(this.#pick(sides));
    if (site && !this.pair.hasConsent) this.pair.apply(site.side, emergencyField(site));
    await this.#move(this.#pick([0, 1, 1, 2, 4, 6]));
  }

  /** Ends with the rule that the consents in the status leave exactly one side serving. */
  async playDisaster(): Promise<void> {
    const { pair } = this;
    const source = this.#primary;
    pair.hasConsent = pair.isWriting = true;
    await this.#play(this.#restarts, source);
    for (let left = this.#pick([3, 5, 8, 12]); left > 0; left--) {
      const events = this.#pick([
        this.#events,
        this.#restarts,
        this.#disasters,
        this.#disasters,
        this.#disasters,
      ]);
      await this.#play(events, this.#pick([source, ...sides]));
    }
    await this.#endFaults();
    // A queue for nodes stays, and only makes each step slower.
    const hasQueue = sides.some((it) => pair.site(it).nodeWaitMs > 0);
    for (let left = 12; left > 0 && !pair.isServedBy(this.#primary); left--) {
      await (hasQueue ? this.#waitForQueuedJobs() : pair.wait(130));
      if (!hasQueue) await pair.assertSplitBrainShows();
      for (const { cluster } of pair.sites.values())
        for (const { reason } of cluster.status?.problems ?? []) this.met.add(reason);
      this.#followStatus();
    }
    await pair.rules.checkClaims(pair.bucket);
    assert.ok(pair.isServedBy(this.#primary), `the advice leads nowhere\n${pair.report}`);
    for (const side of sides) pair.site(side).nodeWaitMs = 0;
    this.#isTakerLost = false;
    await pair.assertServedBy(this.#primary);
  }

  /** The archivers poll meanwhile, as real ones do. An outdated report would end a queued claim. */
  async #waitForQueuedJobs(): Promise<void> {
    const { pair } = this;
    for (let left = 4; left > 0; left--) {
      await pair.settle();
      pair.pass(130);
      for (const site of pair.sites.values()) await site.archive();
    }
    await pair.settle();
  }

  /** The user wants the primary to serve, and lets the other side serve only if nothing else is offered. */
  #followStatus(): void {
    const { pair } = this;
    const primary = this.#primary;
    const other = otherThan(primary);
    if (sides.some((side) => recover(pair, pair.site(side)))) return;
    const choices: [Side, string][] = [
      [primary, "reopen"],
      [primary, "force"],
      [other, "follow"],
      [other, "reopen"],
      [other, "force"],
    ];
    // Giving up the primary must not hide that a consent to keep it had no effect.
    if (!pair.advised(primary, "reopen") && !pair.advised(primary, "force"))
      choices.push([primary, "follow"]);
    const choice = choices.find(
      ([side, action]) => ![undefined, this.#more.consent].includes(pair.advised(side, action)),
    );
    if (choice !== undefined) this.#give(choice[0], choice[1]);
  }

  /** The only waits that may need a consent, and the side that asks for it. */
  get #asking(): Side | undefined {
    const { bucket, sites } = this.pair;
    const last = [...bucket.histories.values()].at(-1);
    if (last === undefined) return this.#primary === "ns/b" ? "ns/b" : undefined;
    if (!last.isRestorable && sites.get(last.side)?.lookUpJob) return last.side;
    return this.#isTakerLost ? sides.find((it) => sites.get(it)?.lookUpJob) : undefined;
  }

  /** Nobody serves, so the rules hold in spite of the consent. */
  #consent(): void {
    const pair = this.pair;
    const side = this.#asking;
    if (side === undefined) return;
    const action = isHandedOver(pair.site(side).cluster) ? "reopen" : "force";
    this.#give(side, action);
  }

  async #endFaults(): Promise<void> {
    const { pair } = this;
    pair.log.push("THE FAULTS END");
    pair.endOutages();
    for (const side of sides) {
      this.#sync(side);
      if (this.#hasRunbook && !pair.hasConsent) pair.apply(side, noStepFields);
      const site = pair.site(side);
      Object.assign(site, { hasSchedule: true, isKilled: () => false, isCutOff: false });
      Object.assign(site, {
        prefix: "p",
        podsMax: Number.POSITIVE_INFINITY,
        podObstacle: undefined,
      });
      site.slow.clear();
    }
    await pair.settle();
  }
}

/** Returns what the seed has met. An error has the whole story. */
export async function playSeed(seed: number): Promise<string[]> {
  const random = seededRandom(seed);
  const scenario = new Scenario(
    <T>(choices: readonly T[]) => choices[random.below(choices.length)] as T,
    seed % 4 === 0,
  );
  try {
    for (let left = 3; left > 0; left--) await scenario.playEpisode();
    for (let left = 2; left > 0; left--) await scenario.playDisaster();
    return [...scenario.met];
  } catch (cause) {
    throw new Error(
      [`seed ${seed}: ${(cause as Error).message}`, ...scenario.pair.log].join("\n"),
      {
        cause,
      },
    );
  }
}
