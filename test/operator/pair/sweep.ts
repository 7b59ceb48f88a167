/** Draws a pair's life from a seed: edits, syncs and faults at any step. */

import assert from "node:assert/strict";
import { seededRandom } from "../../../rigs/random.ts";
import { isHandedOver } from "../../../src/operator/types/index.ts";
import type { Pick } from "../platform/events.ts";
import { otherThan, type Side, sides } from "./bucket.ts";
import { manifest, Pair } from "./pair.ts";
import type { PairSite } from "./pair-site.ts";

const episodes = 5;

class Life {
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

  constructor(pick: Pick) {
    this.#pick = pick;
    this.#replicas = pick([1, 1, 1, 1, 1, 3]);
  }

  #sync(side: Side, primary = this.#primary): void {
    this.pair.apply(side, { replicas: this.#replicas, ...manifest(primary, this.#more) });
  }

  #edit(synced: readonly Side[]): void {
    this.#primary = otherThan(this.#primary);
    for (const side of synced) this.#sync(side);
  }

  readonly #events: Readonly<Record<string, (site: PairSite) => void>> = {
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
      site.job = site.lookUpJob = undefined;
      site.jobs.clear();
    },
    "the pods are deleted": (site) => {
      for (const pod of site.pods.values()) pod.deleting = true;
      site.promote = undefined;
    },
    "the storage fails or returns": ({ bucket }) => {
      bucket.isDown = !bucket.isDown;
    },
    "the schedule goes or returns": (site) => {
      site.hasSchedule = !site.hasSchedule;
    },
    "the standby loses its volume": () => {
      for (const site of this.pair.sites.values()) {
        const { seed = "" } = site.cluster.status ?? {};
        if (site.replica === undefined || site.volumes.get(seed)?.joinOrder) continue;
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

  /** Changes whenever the storage or a side enters another phase. Faults matter most just then. */
  get #phases(): string {
    const { sites, bucket } = this.pair;
    const phases = [...sites.values()].flatMap(({ cluster: { status = {} }, record }) => [
      status.handover?.phase,
      status.pair?.start,
      status.demotion?.phase,
      record.phase,
    ]);
    for (const phase of phases) if (phase) this.met.add(phase);
    return String([
      phases,
      bucket.nextTurn,
      bucket.histories.size,
      sides.map((it) => bucket.answers[it].size),
    ]);
  }

  /** Operators, pods and archivers move in any order. One of them may stand still. */
  #move(changes: number): void {
    const { pair } = this;
    const all = [...pair.sites.values()].flatMap((site) => [
      () => void pair.operate(site),
      () => pair.turn(site),
      () => site.archive(),
    ]);
    const still = this.#pick([...all, ...all.map(() => undefined), undefined]);
    const movers = all.filter((it) => it !== still);
    for (let left = changes, calm = 0; left > 0 && calm < 100 && movers.length > 0; calm++) {
      const before = this.#phases;
      this.#pick(movers)();
      if (this.#phases !== before) [left, calm] = [left - 1, 0];
    }
    for (let left = this.#pick([0, 0, 1, 4]) * movers.length; left > 0; left--)
      this.#pick(movers)();
  }

  playEpisode(): void {
    const [pair, pick] = [this.pair, this.#pick];
    const isFirstDay = pair.sites.size === 0;
    if (isFirstDay) for (const side of sides) this.#sync(side);
    else this.#edit(pick<readonly Side[]>([sides, sides, sides, ["ns/a"], ["ns/b"]]));
    pair.isWriting = pick([true, true, true, false]);
    this.#move(pick([0, 1, 2, 3, 4, 4, 5, 5, 6, 7, 8, 9]));
    for (let left = pick([1, 2, 4, 6]); left > 0; left--) {
      const [side, [name, event]] = [pick(sides), pick(Object.entries(this.#events))];
      if (!pair.sites.has(side)) this.#sync(side);
      pair.log.push(`${side}: ${name.toUpperCase()}`);
      event(pair.site(side));
      this.#move(pick([0, 1, 1, 2, 4]));
    }
    this.#endFaults();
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
    const [pair, side] = [this.pair, this.#asking];
    if (side === undefined) return;
    const action = isHandedOver(pair.site(side).cluster) ? "reopen" : "force";
    this.#more = { consent: pair.advised(side, action) ?? assert.fail(pair.report) };
    this.#primary = side;
    for (const it of sides) this.#sync(it);
    this.met.add(action);
  }

  #endFaults(): void {
    const { pair } = this;
    pair.log.push("THE FAULTS END");
    pair.bucket.isDown = false;
    for (const side of sides) {
      this.#sync(side);
      Object.assign(pair.site(side), { hasSchedule: true, isKilled: () => false });
    }
    pair.settle();
    if (!sides.some((it) => pair.site(it).serves)) this.#consent();
    this.#isTakerLost = false;
    pair.assertServedBy(this.#primary);
  }
}

/** Returns what the seed has met. An error has the whole story. */
export function playSeed(seed: number): string[] {
  const random = seededRandom(seed);
  const life = new Life(<T>(choices: readonly T[]) => choices[random.below(choices.length)] as T);
  try {
    for (let left = episodes; left > 0; left--) life.playEpisode();
    return [...life.met];
  } catch (cause) {
    throw new Error([`seed ${seed}: ${(cause as Error).message}`, ...life.pair.log].join("\n"), {
      cause,
    });
  }
}
