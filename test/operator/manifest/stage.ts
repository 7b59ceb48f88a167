// The owners of one story, and the time that passes for them all.

import { conditionOf, type EtcdBackupSchedule } from "../../../src/operator/types/index.ts";
import { Scene } from "../../sim/backups/scene.ts";
import { dayMs, faultKinds } from "../../sim/backups/swarm.ts";
import { Checks } from "./checks/checks.ts";
import { type Files, nightly } from "./files.ts";
import { Owner } from "./owner.ts";

const cronMs = 3 * 3_600_000;
/** Longer than the pause between two reconciles of a schedule. */
const reportMsMax = 30_000;

const isLagging = (schedule: EtcdBackupSchedule): boolean =>
  conditionOf(schedule, "Archiving")?.reason === "Lagging";

export class Stage {
  readonly scene: Scene;
  readonly checks: Checks;
  /** Clients write every few seconds, and not only once a day. */
  isBusy = false;
  readonly #owners: Owner[] = [];

  constructor(seed: string) {
    this.scene = new Scene(`manifests/${seed}`, faultKinds);
    Object.assign(this.scene.swarm, { writeEveryMs: dayMs, pageKeys: 1000 });
    this.checks = new Checks(this.scene);
    void this.#serveClients();
  }

  get owners(): Owner[] {
    return this.#owners.filter((it) => !it.isGone);
  }

  newOwner(name: string, files: Files): Owner {
    const owner = new Owner(this.checks, name, files);
    this.#owners.push(owner);
    return owner;
  }

  /** Jumps to the hour of the schedules, this many days later. They run once, and then clients write. */
  async pass(days: number): Promise<void> {
    const { world } = this.scene;
    const today = Math.floor((world.nowMs - cronMs) / dayMs);
    const isWeekOver = Math.floor((today + days) / 7) > Math.floor(today / 7);
    world.skip((today + days) * dayMs + cronMs - world.nowMs);
    world.note("plot", `${days} days have passed`);
    await Promise.all(
      this.owners.map(async (owner) => {
        owner.write();
        owner.namespace.workloads.runCronJobs((it) => it === nightly || isWeekOver);
        await world.sleep(4000);
        owner.write();
        await owner.settle();
        // The jump has aged an archiver's last report, until its schedule reads the next one.
        await world.until(() => !owner.namespace.schedules.some(isLagging), reportMsMax);
      }),
    );
  }

  async #serveClients(): Promise<void> {
    for (;;) {
      await this.scene.world.sleep(7000);
      if (this.isBusy) for (const owner of this.owners) owner.write();
    }
  }
}
