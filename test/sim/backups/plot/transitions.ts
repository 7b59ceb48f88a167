// The transitions in a cluster's story: restores, recoveries, rollbacks, twins and promotions.

import type { SimRandom } from "../../random.ts";
import type { Attempt, Target } from "../checks/attempt.ts";
import { stateText } from "../checks/claims.ts";
import { refusesCopy } from "../checks/copies.ts";
import type { FaultKind } from "../swarm.ts";
import type { Seed } from "./site.ts";
import type { Stage } from "./stage.ts";

export function seedOf(attempt: Attempt | undefined): Seed | undefined {
  const restored = attempt?.restored;
  if (restored === undefined || attempt === undefined) return undefined;
  const isPromoted = attempt.program.command.args[0] === "standby";
  return { birth: "restore", restored, isOfArchive: "reached" in attempt.report, isPromoted };
}

export const otherName = (name: string): string =>
  name === "shop/orders" ? "dr/orders" : "shop/orders";

/** Only one transition happens at a time. Each resolves when the application has a site again. */
export class Transitions {
  readonly #stage: Stage;
  readonly #random: SimRandom;

  constructor(stage: Stage, random: SimRandom) {
    this.#stage = stage;
    this.#random = random;
  }

  get byFault(): Partial<Record<FaultKind, () => Promise<void>>> {
    return {
      "clean-stops": () => this.#hibernate(),
      restores: () => (this.#random.chance(50) ? this.restoreInPlace() : this.recreate()),
      recoveries: () => this.#goBack("recovery", this.#random.pick([0, 300, 5000])),
      rollbacks: () => this.#goBack("rollback", this.#random.pick([300, 8000, 8000, 20_000])),
      wipes: () => this.#wipe(),
      twins: () =>
        !this.#stage.scene.swarm.isArchived && this.#random.chance(30)
          ? this.#copyDisk()
          : this.#twin(),
      strangers: () => this.#startUnrelated(),
      promotions: () => this.#promote(),
    };
  }

  #sleep(...choices: number[]): Promise<void> {
    return this.#stage.scene.world.sleep(this.#random.pick(choices) + this.#random.below(1000));
  }

  /** The last write comes just before the stop, and a healthy archiver must store it. */
  async #hibernate(): Promise<void> {
    const { site, scene } = this.#stage;
    const { cluster } = site;
    const { world } = scene;
    const [archiver] = site.archivers;
    // An archiver that changes to another member has no stream for a moment.
    // The members then keep the last write, and the archiver stores it after their next start.
    const hasStream = archiver && cluster.streams.get(archiver)?.aborted === false;
    const stopMs = world.nowMs;
    const wasFollowed = hasStream && cluster.isFollowed(archiver);
    world.note("plot", "stops the members cleanly");
    cluster.write();
    const { last } = site.life;
    const isWhole = cluster.leader !== undefined && cluster.runs.every((it) => it.isReachable);
    const stopping = cluster.stopAll();
    const isArchiverStopped = this.#random.chance(30) && archiver?.isStopping === false;
    await stopping;
    if (isArchiverStopped) archiver.terminate();
    await this.#sleep(12_000, 40_000);
    const isWell =
      archiver !== undefined &&
      archiver.storageFaultMs < stopMs - 15_000 &&
      (isArchiverStopped ? (await archiver.ended) !== undefined : !archiver.isDead);
    if (wasFollowed && isWhole && isWell && !last.isStored)
      world.fail("a clean stop loses nothing", `nothing stored has ${stateText(last)}`);
    cluster.startAll();
  }

  /** A Job may list the storage while the old cluster archives, and then reach the new one before an archiver does. */
  async #beforeReplacing(): Promise<void> {
    const { site, scene } = this.#stage;
    const { world, swarm } = scene;
    if (!swarm.faults.has("cut-off") || !this.#random.chance(50)) return;
    site.save().cutOffUntilMs = world.nowMs + 10_000;
    await world.sleep(10_000);
    site.archivers[0]?.kill();
    site.pausedUntilMs = world.nowMs + 40_000;
  }

  async #wipe(): Promise<void> {
    await this.#beforeReplacing();
    this.#stage.site.replace({ birth: "empty" });
  }

  /** Sometimes a user restores a downloaded backup with etcd's tool. That keeps the ID's row, and names no histories. */
  #byEtcdutl(name: string): Seed | undefined {
    const { ledger, world } = this.#stage.scene;
    const random = this.#random;
    const backups = ledger.intactBackups(name, world.nowMs);
    if (backups.length === 0 || !random.chance(30)) return undefined;
    const { key, image } = random.pick(backups);
    world.note("plot", `etcdutl restores ${key}`);
    world.count("restore by etcdutl");
    const restored = { ...image, bump: random.pick([0, 1_000_000_000]), past: [] };
    return { birth: "restore", restored, isOfArchive: false };
  }

  async restoreInPlace(): Promise<void> {
    const { site, restores } = this.#stage;
    const { name } = site.owner;
    const seed =
      this.#byEtcdutl(name) ??
      seedOf(await restores.run({ name, target: restores.drawTarget(name) }));
    if (seed === undefined) return;
    await this.#beforeReplacing();
    site.replace(seed, site.cluster.id + BigInt(this.#random.below(2)));
  }

  /** The site is lost, and its manifests are applied again: under its name, or under the one before. */
  async recreate(): Promise<void> {
    const stage = this.#stage;
    const random = this.#random;
    const { owner } = stage.site;
    stage.site.close(random.chance(50));
    await this.#sleep(0, 10_000);
    const { name } = owner;
    const byHand = this.#byEtcdutl(name);
    const isMoved = stage.scene.swarm.hasSites && random.chance(50);
    const site = isMoved ? `kubernetes-${stage.scene.unique()}` : stage.site.kubernetes;
    const attempt = byHand ? undefined : await this.#restoreNewest(name, site);
    const seed = byHand ?? seedOf(attempt);
    const newName = name === "dr/orders" && random.chance(60) ? "shop/orders" : name;
    const isByHand = newName === name && random.chance(30);
    const next = isByHand ? owner : stage.newOwner(newName, attempt);
    stage.site = stage.open(next, seed ?? { birth: "empty" }, site);
    if (newName !== name && stage.standby) stage.renewStandby();
  }

  /** If the restore refuses a copy, the user chooses that by the flag which the message offers last. */
  async #restoreNewest(name: string, site: string | undefined): Promise<Attempt | undefined> {
    const { restores, scene } = this.#stage;
    const attempt = await restores.run({ name, target: { kind: "newest" }, site });
    if (attempt === undefined || !refusesCopy(attempt)) return attempt;
    const [, flag, value = ""] = /.*--(key|history)=(\S+)/s.exec(attempt.report.message) ?? [];
    const backup = scene.ledger.backups.find(({ key }) => key === value);
    const target: Target | undefined =
      flag === "history" ? { kind: "newest", history: value } : backup && { kind: "key", backup };
    if (target === undefined) scene.world.fail("a refusal offers a choice", attempt.report.message);
    return target && (await restores.run({ name, target, site }));
  }

  async #goBack(birth: "recovery" | "rollback", ms: number): Promise<void> {
    const { site, scene } = this.#stage;
    const copy = site.copy();
    // A copy is made of a stopped member. Both logs then continue with the same indexes and terms.
    if (birth === "rollback" && this.#random.chance(70)) {
      for (const member of site.cluster.members) site.cluster.kill(member);
      site.cluster.startAll();
    }
    await scene.world.sleep(ms);
    if (copy === undefined) return;
    // While the archiver is down, the new log grows over the entries of the old one.
    if (this.#random.chance(70)) {
      site.archivers[0]?.kill();
      site.pausedUntilMs = scene.world.nowMs + 2 * ms;
      scene.world.after(this.#random.between(2000, 2000 + 2 * ms), undefined, () => site.save());
    }
    site.replace({ birth, copy });
  }

  /** A restored copy runs beside the cluster: a drill under its own name, or one that was not renamed. */
  async #twin(): Promise<void> {
    const stage = this.#stage;
    const random = this.#random;
    const { owner } = stage.site;
    const { name } = owner;
    const attempt = await stage.restores.run({ name, target: stage.restores.drawTarget(name) });
    const seed = seedOf(attempt);
    if (seed === undefined) return;
    const owners = [owner, stage.newOwner(name, attempt), stage.newOwner("test/orders", attempt)];
    const twin = stage.open(random.pick(owners), seed);
    await this.#sleep(20_000, 60_000);
    twin.close(random.chance(50));
  }

  /** A copy of the machines runs at other addresses, with the same flags. */
  async #copyDisk(): Promise<void> {
    const { site } = this.#stage;
    const copy = site.copy();
    if (copy === undefined) return;
    const twin = this.#stage.open(site.owner, { birth: "rollback", copy });
    await this.#sleep(20_000, 60_000);
    twin.close(this.#random.chance(50));
  }

  async #startUnrelated(): Promise<void> {
    const stage = this.#stage;
    const unrelated = stage.open(stage.newOwner(stage.site.owner.name), { birth: "empty" });
    await this.#sleep(20_000, 60_000);
    unrelated.close(this.#random.chance(50));
  }

  async #promote(): Promise<void> {
    const stage = this.#stage;
    const random = this.#random;
    const { standby, site } = stage;
    if (standby?.life === undefined) return;
    const isLost = random.chance(70);
    if (isLost) site.close(random.chance(50));
    const how = random.pick(["IfSourceStopped", "Force"] as const);
    let attempt = await standby.promote(how, isLost ? 120_000 : 20_000);
    if (isLost) attempt ??= await standby.promote("Force", 120_000);
    const seed = seedOf(attempt);
    if (seed === undefined && !isLost) return;
    const name = random.chance(70) ? otherName(standby.name) : standby.name;
    const owner = stage.newOwner(name, random.chance(70) ? attempt : undefined);
    const promoted = stage.open(owner, seed ?? { birth: "empty" });
    if (isLost) stage.site = promoted;
    else await this.#sleep(30_000).then(() => promoted.close(true));
    stage.renewStandby();
  }
}
