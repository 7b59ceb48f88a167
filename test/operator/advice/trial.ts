/** Puts faults into a long operation, and lets the user follow the status until the cluster is as specified. */

import assert from "node:assert/strict";
import { seededRandom } from "../../../rigs/random.ts";
import {
  consentRemedy,
  type EtcdClusterSpec,
  isPrimary,
  isStandby,
  remedyText,
} from "../../../src/operator/types/index.ts";
import { type Side, sides } from "../pair/bucket.ts";
import { loseQuorum, recover, restoreInPlace } from "../pair/disasters.ts";
import { manifest, Pair } from "../pair/pair.ts";
import { type PairSite, podObstacles } from "../pair/pair-site.ts";
import { emergencyField } from "../pair/step-fields.ts";
import type { Pick } from "../platform/events.ts";
import { harm } from "../recovery/losses.ts";
import { type Offer, User } from "./user.ts";

type Spec = Partial<EtcdClusterSpec>;

const [a, b] = sides;
const remediesMax = 10;

/** The README's manifest, which is the same on the first day and after a disaster. */
const plain: Spec = {
  replicas: 3,
  bootstrap: {
    restore: { source: { scheduleRef: { name: "nightly" } }, ifNoBackup: "StartEmpty" },
  },
};

interface Operation {
  /** What the spec has before, beside `plain`. */
  readonly from?: Spec;
  readonly edit?: Spec;
  readonly begin?: (pair: Pair) => unknown;
  /** The user has asked for earlier data. */
  readonly losesWrites?: true;
}

function recreate(pair: Pair, side: Side): void {
  const { spec } = pair.site(side).cluster;
  pair.delete(side);
  pair.apply(side, spec);
}

export const operations: Readonly<Record<string, Operation>> = {
  creating: {},
  "scaling up": { from: { replicas: 1 }, edit: { replicas: 3 } },
  "scaling down": { edit: { replicas: 1 } },
  updating: { from: { version: "1.0.0" }, edit: { version: "2.0.0" } },
  "switching TLS": {
    from: { tls: { peer: { mode: "Disabled" } } },
    edit: { tls: { peer: { mode: "Operator" } } },
  },
  hibernating: {
    from: { hibernation: { enabled: false } },
    edit: { hibernation: { enabled: true } },
  },
  waking: { from: { hibernation: { enabled: true } }, edit: { hibernation: { enabled: false } } },
  "restoring a lost cluster": { begin: (pair) => recreate(pair, a), losesWrites: true },
  "restoring in place": { begin: (pair) => restoreInPlace(pair.site(a)), losesWrites: true },
  recovering: {
    async begin(pair) {
      loseQuorum(pair.site(a));
      await pair.wait(30);
      assert.ok(recover(pair, pair.site(a)));
    },
  },
  "switching over": { from: manifest(a), edit: manifest(b) },
};

/** The newest come first, since those are what the operation works on. */
const membersOf = ({ volumes }: PairSite): string[] =>
  [...volumes].flatMap(([member, { detached }]) => (detached ? [] : member)).reverse();

function lose(site: PairSite, members: readonly string[]): void {
  for (const member of members) harm(site, member, "volume-gone");
}

export const faults: Readonly<Record<string, (site: PairSite, trial: Trial) => void>> = {
  "the newest volume is lost": (site) => lose(site, membersOf(site).slice(0, 1)),
  "the oldest volume is lost": (site) => lose(site, membersOf(site).slice(-1)),
  "all volumes but one are lost": (site) => lose(site, membersOf(site).slice(1)),
  "all volumes are lost": (site) => lose(site, membersOf(site)),
  "the namespace is lost": ({ side }, trial) => {
    trial.mayLoseWrites = true;
    recreate(trial.pair, side);
  },
  "new pods are refused": (site) => {
    site.podsMax = 0;
  },
  "the pods of Jobs are refused": (site) => {
    site.podObstacle = podObstacles.refused;
  },
  "the storage fails": ({ bucket }) => {
    bucket.isDown = true;
  },
  "the storage's key is rotated": (site) => {
    site.keyVersion++;
  },
  "the edit is reverted": (_site, trial) => trial.revert(),
};

export class Trial {
  readonly pair = new Pair();
  readonly #operation: Operation;
  readonly #user = new User(this.pair, () => this.revert());
  readonly sides: readonly Side[];
  mayLoseWrites: boolean;
  /** All that a client has had acknowledged. */
  readonly #writes = new Set<string>();
  /** What the archive had before the operation, and then at the first fault. No remedy may lose that. */
  #archived = "";
  #hasFault = false;

  constructor(operation: Operation) {
    this.#operation = operation;
    this.sides = operation.from?.pair ? sides : [a];
    this.mayLoseWrites = operation.losesWrites === true;
    // This class checks the writes itself. Only a pair keeps its revisions from repeating.
    this.pair.hasConsent = true;
    this.pair.rules.isBlind = this.sides.length === 1;
  }

  #apply(spec: Spec): void {
    for (const side of this.sides) this.pair.apply(side, spec);
  }

  async begin(): Promise<void> {
    const { from, edit, begin } = this.#operation;
    this.#apply({ ...(from?.pair ? { replicas: 3 } : plain), ...from });
    if ((edit ?? begin) === undefined) return;
    await this.pair.wait(1);
    this.pair.pass(1);
    this.#noteArchive();
    if (edit) this.#apply(edit);
    await begin?.(this.pair);
  }

  /** The user forces the standby's promotion in an outage, and Git then applies its manifest again. */
  async promoteBeforeSync(phases: number): Promise<void> {
    const site = [...this.pair.sites.values()].find(({ cluster }) => isStandby(cluster));
    const inGit = site?.cluster.spec.pair;
    if (site === undefined || inGit === undefined) return;
    this.inject("the storage fails", site.side);
    await this.#user.take({ site, remedy: consentRemedy("force", site.cluster) });
    for (let left = phases; left > 0; left--) await this.nextPhase();
    this.#apply({ pair: inGit });
    this.pair.bucket.isDown = false;
  }

  /** The user follows a runbook for clusters without spec.pair. */
  setStepField(side: Side): void {
    const site = this.pair.site(side);
    if (site.cluster.spec.pair) this.pair.apply(side, emergencyField(site));
  }

  /** The default image turns out to be too old, as after an upgrade of the operator alone. */
  runOldImage(): void {
    for (const site of this.pair.sites.values()) site.versionsByTag.set("1.0.0", "0.15.0");
  }

  nameOldVersion(side: Side): void {
    this.pair.apply(side, { version: "0.15.0" });
  }

  revert(): void {
    const { from = plain, edit } = this.#operation;
    if (edit) this.#apply(from);
    else
      this.pair.site(a).isCancelled =
        this.pair.site(a).cluster.status?.transition?.kind === "Restore";
  }

  get #phase(): string {
    return JSON.stringify(
      [...this.pair.sites.values()].map(
        ({ cluster: { status = {} }, peers, sets, volumes, record }) => [
          [status.transition, status.handover, status.hibernation, status.demotion, record].map(
            (it) => it?.phase,
          ),
          [status.clusterID, status.removing, status.tlsPorts, volumes.size],
          [...sets.values()].map(({ digest }) => digest),
          peers.map(({ learner }) => learner),
        ],
      ),
    );
  }

  /** Runs until a member, a volume, a template or a phase in the status changes. False if nothing does. */
  async nextPhase(): Promise<boolean> {
    const before = this.#phase;
    for (let idle = 0, rounds = 0; idle < 4 && rounds < 100 && this.#phase === before; rounds++)
      idle = (await this.#round()) ? 0 : idle + 1;
    return this.#phase !== before;
  }

  async #round(): Promise<boolean> {
    const hadStep = await this.pair.round();
    const serving = [...this.pair.sites.values()].filter((site) => site.serves);
    assert.ok(serving.length < 2 || this.#user.hasOverruled, "both sides take writes");
    for (const { data } of serving) this.#writes.add(data.writes.slice(-9));
    return hadStep;
  }

  #noteArchive(): void {
    this.#archived = this.pair.bucket.restorable.at(-1)?.writes ?? "";
  }

  inject(fault: string, side: Side): void {
    if (!this.#hasFault && !this.#operation.losesWrites) this.#noteArchive();
    this.#hasFault = true;
    this.pair.log.push(`${side}: ${fault.toUpperCase()}`);
    faults[fault]?.(this.pair.site(side), this);
  }

  /** No problem may be left either. */
  get #isAsSpecified(): boolean {
    return [...this.pair.sites.values()].every((site) => {
      const { spec, status } = site.cluster;
      const follows = spec.pair !== undefined && !isPrimary(site.cluster);
      const role = spec.hibernation?.enabled ? "Hibernated" : follows ? "Standby" : "Serving";
      return site.says("Ready").startsWith(`True ${role}:`) && status?.problems === undefined;
    });
  }

  /** Nothing can bring back a cluster that has lost all volumes before its first backup. */
  get #isBeyondHelp(): boolean {
    const site = this.pair.site(a);
    const hasData = [...site.volumes.values()].some(({ data, detached }) => data && !detached);
    return (
      site.cluster.status?.incident !== undefined && !hasData && site.bucket.restorable.length === 0
    );
  }

  async #waitLong(): Promise<void> {
    for (const seconds of [0, 30, 330, 30]) {
      this.pair.pass(seconds);
      for (let idle = 0, rounds = 0; idle < 4; rounds++) {
        assert.ok(rounds < 400, "the steps do not end");
        idle = (await this.#round()) ? 0 : idle + 1;
      }
      if (this.#isAsSpecified) return;
    }
  }

  /** The user prefers what loses nothing, unless `choose` is given. */
  async followAdvice(
    choose = (all: readonly Offer[]) => all.find(({ remedy }) => !remedy.loses) ?? all[0],
  ): Promise<void> {
    for (let taken = 0, wasted = 0; ; taken++) {
      await this.#waitLong();
      // A refused image stops every change, and the status says so. Other remedies then have no effect.
      const { stopped = [], acting = [] } = Object.groupBy(this.pair.sites.values(), (site) =>
        site.says("Ready").startsWith("False ImageTooOld:") ? "stopped" : "acting",
      );
      if (stopped.length > 0) wasted = Math.min(wasted + 1, remediesMax);
      for (const site of acting)
        assert.ok(!site.hasOldKey, `a pod of ${site.side} keeps a revoked key`);
      if (this.#isBeyondHelp) return;
      if (this.#isAsSpecified) break;
      assert.ok(taken - wasted < remediesMax, "the advice does not end");
      const offers = this.#user.offers();
      assert.ok(offers.length > 0, "dead end");
      this.pair.site(a).isCancelled = false;
      await this.#user.take(choose(offers) as Offer);
    }
    const kept = this.pair.site((this.pair.site(a).cluster.spec.pair?.primary ?? a) as Side).data
      .writes;
    assert.ok(
      this.#user.hasOverruled || kept.startsWith(this.#archived),
      "archived writes are lost",
    );
    if (this.mayLoseWrites || this.#user.accepted.length > 0) return;
    assert.deepEqual(
      [...this.#writes].filter((write) => !kept.includes(write)),
      [],
      "writes are lost unannounced",
    );
  }
}

/** An error has the whole story. */
export async function play<T>(
  title: string,
  operation: string,
  story: (trial: Trial) => Promise<T>,
): Promise<T> {
  const trial = new Trial(operations[operation] ?? assert.fail(operation));
  try {
    await trial.begin();
    return await story(trial);
  } catch (cause) {
    const { report, log } = trial.pair;
    throw new Error([`${title}: ${(cause as Error).message}`, report, ...log].join("\n"), {
      cause,
    });
  }
}

/** One story for each fault in each phase of the operation, on each side. */
export function pairsOf(operation: string): Promise<(() => Promise<void>)[]> {
  const story = (phase: number, fault: string, side: Side) => (): Promise<void> =>
    play(`${operation}, phase ${phase}, ${side}: ${fault}`, operation, async (trial) => {
      for (let left = phase; left > 0; left--) await trial.nextPhase();
      trial.inject(fault, side);
      await trial.followAdvice();
    });
  return play(operation, operation, async (trial) => {
    const phases = [0];
    while (await trial.nextPhase()) phases.push(phases.length);
    return phases.flatMap((phase) =>
      Object.keys(faults).flatMap((fault) => trial.sides.map((side) => story(phase, fault, side))),
    );
  });
}

/** An operation, two faults, and a user who takes any of the offered remedies. */
export function playSeed(seed: number): Promise<void> {
  const random = seededRandom(seed);
  const pick: Pick = <T>(choices: readonly T[]) => choices[random.below(choices.length)] as T;
  const operation = pick([...Object.keys(operations), "switching over", "switching over"]);
  return play(`seed ${seed}, ${operation}`, operation, async (trial) => {
    if (seed % 10 === 7) trial.runOldImage();
    for (const phasesMax of [14, 5]) {
      for (let left = random.below(phasesMax); left > 0; left--)
        if (!(await trial.nextPhase())) trial.pair.pass(30);
      trial.inject(pick(Object.keys(faults)), pick(trial.sides));
    }
    if (random.below(4) === 0) await trial.promoteBeforeSync(random.below(8));
    if (seed % 10 === 2) trial.nameOldVersion(pick(trial.sides));
    if (seed % 4 === 0) for (const side of trial.sides) trial.setStepField(side);
    // Each side may take the pair back from the other, so a user who always does that never ends.
    let returnsLeft = 2;
    const isReturn = ({ remedy }: Offer): boolean => remedyText(remedy).includes("reopen-lost-");
    await trial.followAdvice((all) => {
      const others = all.filter((it) => !isReturn(it));
      const offer = pick(returnsLeft > 0 || others.length === 0 ? all : others);
      if (isReturn(offer)) returnsLeft--;
      return offer;
    });
  });
}
