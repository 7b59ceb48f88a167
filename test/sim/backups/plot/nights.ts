// What makes a story last weeks: nights in which nothing runs, and what a user does each day.

import type { SimRandom } from "../../random.ts";
import { dayMs } from "../swarm.ts";
import type { Stage } from "./stage.ts";
import type { Transitions } from "./transitions.ts";

/** A slow storage may carry out a killed program's request this much later. */
const lateRequestMs = 6100;

export class Nights {
  readonly #stage: Stage;
  readonly #transitions: Transitions;
  readonly #random: SimRandom;

  constructor(stage: Stage, transitions: Transitions, random: SimRandom) {
    this.#stage = stage;
    this.#transitions = transitions;
    this.#random = random;
  }

  /** Starts the machines, and may restore the cluster. On a calm day, it stays on its machines. */
  async morning(isCalm: boolean): Promise<void> {
    const stage = this.#stage;
    const { swarm } = stage.scene;
    stage.site.cluster.startAll();
    if (this.#random.chance(swarm.refreshPercent)) await this.#transitions.restoreInPlace();
    else if (!isCalm && this.#random.chance(10)) await this.#transitions.recreate();
    stage.site.pausedUntilMs = 0;
    stage.standby?.giveKeys();
  }

  /** Lets the day's last backup and base finish. */
  async evening(): Promise<void> {
    const { site, scene } = this.#stage;
    const { world, swarm } = scene;
    site.cluster.startAll();
    await world.until(() => site.cluster.leader !== undefined, 5000);
    if (swarm.saveEveryMs > 0) await site.save().ended;
    const isArchiving = (): boolean =>
      site.status?.state === "Archiving" && site.programs.length === 1;
    if (swarm.isArchived) await world.until(isArchiving, 10_000);
  }

  /** Stops every program and member, as on machines that are switched off, and lets the time pass at once. */
  async night(isCalm: boolean): Promise<void> {
    const stage = this.#stage;
    const { site, scene } = stage;
    const { world, swarm } = scene;
    const random = this.#random;
    site.pausedUntilMs = Number.POSITIVE_INFINITY;
    await site.cluster.stopAll();
    for (const program of site.programs) program.terminate();
    await world.until(() => site.programs.length === 0, 30_000, 200);
    await world.sleep(swarm.faults.has("slow") ? lateRequestMs : 100);
    for (const program of stage.programs) program.kill();
    site.status = undefined;
    if (!isCalm && random.chance(20)) this.#deleteEarlierCluster();
    const nightMs = isCalm ? dayMs : random.pick([dayMs / 4, dayMs, dayMs, dayMs, 3 * dayMs]);
    world.skip(nightMs + random.below(600_000));
    world.note("plot", "a night has passed");
  }

  /** As the manual's loop does, for the ID of one cluster that has ended. */
  #deleteEarlierCluster(): void {
    const { scene, site } = this.#stage;
    const { world, ledger, storage, claims } = scene;
    const earlier = ledger.backups.filter(
      ({ life, goneMs }) => goneMs === undefined && life.firstOfId !== site.life.firstOfId,
    );
    // Users seldom delete what the cluster has replaced, because retention takes care of that.
    const elsewhere = earlier.filter(({ life }) => life.endpoints !== site.life.endpoints);
    const chosen = this.#random.pick(this.#random.chance(20) ? earlier : elsewhere);
    if (chosen === undefined || ledger.goodBackups(site.life, world.nowMs).length === 0) return;
    const lives = scene.lives.filter((it) => it.firstOfId === chosen.life.firstOfId);
    world.note("plot", `the user deletes the backups of ${lives}`);
    world.count("the user deletes a cluster's backups");
    for (const backup of earlier.filter(({ life }) => lives.includes(life))) {
      storage.loseAll(backup.key);
      backup.goneMs = world.nowMs;
    }
    // The user has given up these times, whatever a status has said about them.
    const { toleranceMs } = scene.clocks;
    const gaps = lives.map(({ startMs }): [number, number] => [startMs - toleranceMs, world.nowMs]);
    for (const [at, claim] of claims.all.entries()) {
      if (claim.life.owner.name === chosen.name)
        claims.all[at] = { ...claim, gaps: [...claim.gaps, ...gaps] };
    }
  }
}
