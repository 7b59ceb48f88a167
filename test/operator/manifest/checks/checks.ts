// The rules. They use the true story and the statuses that a user sees, and nothing else of the product.

import { conditionOf, restoreNamed } from "../../../../src/operator/types/index.ts";
import type { Life, State } from "../../../sim/backups/model/life.ts";
import type { Program } from "../../../sim/backups/program.ts";
import type { Scene } from "../../../sim/backups/scene.ts";
import type { Choice } from "../advice.ts";
import { isPinned, secretsIn } from "../files.ts";
import type { Data } from "../model/members.ts";
import { byAge, newestOf, Storages, type Stored } from "../model/storages.ts";
import type { Arrival, Loss, Owner } from "../owner.ts";
import { excusesOf } from "./excuses.ts";
import { obstaclesOf } from "./obstacles.ts";

/** What a cluster has begun with, compared with all that its owner has stored. */
export type Outcome = "Newest" | "Older" | "Empty" | "Foreign";

/** The true facts of a life that has served. */
interface Served {
  readonly owner: Owner;
  /** The uid of its EtcdCluster, which a restore in place keeps. */
  readonly uid: string | undefined;
  readonly outcome: Outcome;
  /** The EtcdRestore that has begun it. */
  readonly restore: string | undefined;
  /** The storages that had the time and the means to take a backup of it. */
  readonly owed: Set<string>;
  /** Whether an archiver ran for it when the operator was last at rest. */
  isArchived?: boolean;
  /** The status must show this once the operator is at rest. */
  mustShow?: RegExp;
  /** The newest state in the storage of a schedule that came after the start. */
  passedOver?: Stored;
}

const earlierData = /EarlierDataFound|SearchStuck/;

const stateText = (state: State | undefined): string =>
  state ? `revision ${state.revision} of ${state.life}` : "nothing";

export class Checks {
  readonly scene: Scene;
  readonly storages: Storages;
  readonly #served = new Map<Life, Served>();
  /** For each consent that a user has given, the newest state of that moment. */
  readonly #consents: { owner: Owner; kind: Choice["kind"]; state: State | undefined }[] = [];

  constructor(scene: Scene) {
    this.scene = scene;
    this.storages = new Storages(scene);
    this.storages.onDeletion = (backup, by) => this.#deleted(backup, by);
  }

  ownerOf(life: Life): Owner | undefined {
    return this.#served.get(life)?.owner;
  }

  /** What lies in the storages of the owner's schedules, and in a location that names no single state. */
  named(owner: Owner): Stored[] {
    const { schedules, cluster } = owner.files;
    const { source = {} } = cluster.bootstrap?.restore ?? {};
    const all = Object.values(schedules).map((it) => it.destination);
    if (source.location && !isPinned(source)) all.push(source.location);
    return this.storages.restorable(all.map((it) => owner.storageAt(it)));
  }

  /** The consents that the owner has given while the storages had the same newest state as now. */
  consentsFor(owner: Owner, stored = this.named(owner)): Choice["kind"][] {
    const { state } = newestOf(stored) ?? {};
    return this.#consents
      .filter((it) => it.owner === owner && it.state === state)
      .map((it) => it.kind);
  }

  advised(owner: Owner, { kind }: Choice): void {
    if (kind === "consent" || kind === "site")
      this.#consents.push({ owner, kind, state: newestOf(this.named(owner))?.state });
  }

  settled(owner: Owner): void {
    const life = owner.namespace.serving?.cluster.life;
    const served = life && this.#served.get(life);
    if (served === undefined) return;
    served.isArchived = owner.namespace.workloads.programs.some(
      (it) => it.command.args[0] === "archive",
    );
    if (owner.isHibernated) return;
    for (const spec of Object.values(owner.files.schedules)) {
      if (spec.suspend || secretsIn(spec).some((it) => !(it in owner.files.secrets))) continue;
      const storage = owner.storageAt(spec.destination);
      const last = this.storages.present.findLast(
        (it) => it.storage === storage && it.kind === "backup",
      );
      // A backup without keys is refused beside an encrypted one.
      if (spec.encryption || !last?.key.endsWith(".age")) served.owed.add(storage);
    }
  }

  served(owner: Owner, { from, cluster: { life } }: Data): void {
    const { world } = this.scene;
    const { cluster, members } = owner.namespace;
    const isInPlace = members.started.values().some((it) => it.cluster.life !== life);
    const { transition, clusterToken, restores } = cluster?.status ?? {};
    // The next restore may have begun in the same moment.
    const name =
      transition?.token === clusterToken ? restoreNamed(transition?.request) : restores?.[0]?.name;
    const restore = isInPlace ? name : undefined;
    const before = [...this.#served].findLast(([, it]) => it.owner === owner);
    const everywhere = this.storages.restorable(this.storages.present.map((it) => it.storage));
    const outcome = this.#outcomeOf(owner, from, everywhere);
    const served: Served = { owner, uid: cluster?.metadata.uid, outcome, restore, owed: new Set() };
    owner.note(`${life} serves, from ${stateText(from)}: ${restore ?? outcome}`);
    if (isInPlace) {
      const used = before?.[0].descent.find((it) => this.#served.get(it)?.restore === restore);
      if (used) world.fail("a used EtcdRestore never runs again", `${restore} has begun ${used}`);
      world.count("restore in place");
      // An EtcdRestore from the files runs by itself after an empty start, and may name an old state.
      const { passedOver } = before?.[1] ?? {};
      if (passedOver && this.#outcomeOf(owner, from, [passedOver]) !== "Newest")
        Object.assign(served, { passedOver, mustShow: earlierData });
    } else {
      const excuse = this.#excuse(owner, from, served);
      if (excuse === undefined) {
        const newest = stateText(newestOf(this.named(owner))?.state);
        world.fail(
          "only the newest data serves unasked",
          `${outcome}: ${stateText(from)}, beside ${newest}`,
        );
      }
      world.count(`start: ${outcome}, ${excuse}`);
    }
    const isOwed = this.named(owner).some((it) => before?.[1].owed.has(it.storage));
    const isChosen = !isInPlace && owner.start.taken.some((it) => it.kind === "consent");
    const last = before?.[0].last;
    if (
      from &&
      last &&
      isOwed &&
      !isChosen &&
      owner.start.hasSchedules &&
      before[0].isRelatedTo(life) &&
      life.last.revision <= last.revision
    )
      world.fail(
        "revisions do not repeat",
        `${life} begins at ${life.last.revision}, after ${stateText(last)}`,
      );
    this.#served.set(life, served);
  }

  /** The exceptions are reported. */
  started(owner: Owner): void {
    const { serving, cluster } = owner.namespace;
    const { mustShow } = (serving && this.#served.get(serving.cluster.life)) ?? {};
    const status = JSON.stringify(cluster?.status);
    if (mustShow && !mustShow.test(status))
      this.scene.world.fail("an exception is reported", `${mustShow} is not in ${status}`);
  }

  /** Returns the check to run when the files have been applied again. */
  beforeLoss(owner: Owner, loss: Loss): (arrival: Arrival) => void {
    const { world } = this.scene;
    const { cluster, schedules } = owner.namespace;
    const { afterLoss } = cluster?.status ?? {};
    const conditions = schedules.map((it) => conditionOf(it, "BackupReady"));
    const obstacles = obstaclesOf(this, owner, loss);
    const excuseFor = excusesOf(this, owner, obstacles);
    owner.note(
      `is told ${JSON.stringify(afterLoss)}, with the obstacles [${obstacles.map((it) => it.name)}]`,
    );
    return ({ laterWave }) => {
      const { waits } = owner.start;
      // An EtcdRestore that the data has not used may have replaced it since.
      const life = owner.namespace.members.started.values().next().value?.cluster.life;
      const outcome = waits.length > 0 ? "Waits" : life && this.#served.get(life)?.outcome;
      world.count(`loss of the ${loss.of}: told ${afterLoss?.outcome}, ${outcome}`);
      for (const { name } of obstacles) world.count(`obstacle: ${name}`);
      if (obstacles.every((it) => it.name === "kept disk") && waits.length > 0)
        world.fail("sound files need no person", `the cluster waits with ${waits}`);
      // No status knows how the files will arrive, or whether its Kubernetes will still be there.
      if (laterWave === "schedules" || obstacles.some((it) => it.kind === "unforeseen")) return;
      if (outcome !== afterLoss?.outcome) {
        const excuse = outcome && excuseFor(afterLoss, outcome);
        if (excuse) world.count(`excuse: ${excuse}`);
        else
          world.fail(
            "the prediction comes true",
            `${outcome} [${waits}], after ${JSON.stringify(afterLoss)}`,
          );
        // A status that has seen no obstacle has had nothing to warn of.
        if (afterLoss?.outcome === "Newest") return;
      }
      const mendable = obstacles.find((it) => it.kind === "mendable");
      const isOnlyMendable = obstacles.every((it) => it.kind === "mendable");
      if (
        outcome !== "Newest" &&
        mendable &&
        isOnlyMendable &&
        conditions.some((it) => it?.status !== "False")
      )
        world.fail("BackupReady warns", `${mendable.name}, with ${JSON.stringify(conditions)}`);
    };
  }

  #outcomeOf(owner: Owner, from: State | undefined, among: readonly Stored[]): Outcome {
    if (from === undefined) return "Empty";
    if (this.ownerOf(from.life) !== owner) return "Foreign";
    const newest = newestOf(among.filter((it) => this.ownerOf(it.state.life) === owner))?.state;
    if (newest === undefined || newest.hash === from.hash) return "Newest";
    // A source may name a later state: a safety backup, or one outside these storages.
    return from.life.isRelatedTo(newest.life) && byAge(from, newest) > 0 ? "Newest" : "Older";
  }

  /** Why the cluster may begin with this state. */
  #excuse(owner: Owner, from: State | undefined, served: Served): string | undefined {
    const named = this.named(owner);
    const newest = newestOf(named);
    const outcome = this.#outcomeOf(owner, from, named);
    if (owner.start.taken.some((it) => it.kind === "consent")) return "by consent";
    const given = this.consentsFor(owner);
    if (given.includes("consent")) return "by an earlier consent for this state";
    const source = this.storages.present.findLast((it) => it.state.life === from?.life);
    const isElsewhere = source !== undefined && source.site !== owner.site;
    if (isElsewhere && source.site === undefined && outcome !== "Older") {
      served.mustShow = /"site":"Unknown"/;
      return "data without a site";
    }
    if (!owner.start.hasSchedules && outcome !== "Newest" && newest !== undefined) {
      Object.assign(served, { passedOver: newest, mustShow: earlierData });
      return "a schedule after the start";
    }
    if (isElsewhere && (outcome === "Newest" || outcome === "Foreign")) {
      const isNamed = this.#consents.some(
        (it) => it.owner === owner && it.state?.hash === from?.hash,
      );
      if (isNamed || given.length > 0 || owner.start.taken.some((it) => it.kind === "site"))
        return "another site's, by consent";
      const { life } = source.state;
      const hasEnded = life.endMs <= this.scene.world.nowMs;
      // This site has taken that line over, and its user was asked or warned then. The line's earlier
      // states are now its own past, as after a rotated CA.
      const isContinued = this.storages.present.some(
        (it) =>
          it.storage === source.storage &&
          it.site === owner.site &&
          it.state.life.descent.includes(life),
      );
      if (hasEnded && isContinued) return "another site's, which this site has continued";
      const isSilent = hasEnded && this.#served.get(life)?.isArchived;
      served.mustShow = /"site":"Silent"/;
      return isSilent ? "another site's silent log" : undefined;
    }
    if (outcome !== "Newest" && newest !== undefined) return undefined;
    if (served.outcome === outcome && outcome === "Newest") return "as it should";
    const hasStored = this.storages.present.some((it) => this.ownerOf(it.state.life) === owner);
    return hasStored ? "newer data is in no schedule's storage" : "the first day";
  }

  #deleted(backup: Stored, by: Program): void {
    const { world } = this.scene;
    const { life, revision } = backup.state;
    const deleter = this.storages.lifeOf(by);
    const fail = (why: string): void =>
      world.fail(
        "no needed backup is deleted",
        `${deleter} deletes ${backup.key} of ${life}, ${why}`,
      );
    const left = this.storages.present.filter(
      (it) => it.storage === backup.storage && it.kind === "backup",
    );
    const own = left.filter((it) => it.state.life === deleter);
    const isOthers = this.ownerOf(life) !== this.ownerOf(deleter);
    world.count(
      `deletion: ${life === deleter ? "own" : isOthers ? "another owner's" : "an earlier life's"}`,
    );
    const lastMs = Math.max(
      backup.storedMs,
      ...left.filter((it) => it.state.life === life).map((it) => it.storedMs),
    );
    if (life === deleter && !own.some((it) => it.state.revision >= revision))
      fail("which is its newest");
    // A cluster that was restored in place from unrelated data still owns its earlier backups.
    const { uid } = this.#served.get(deleter) ?? {};
    if (!this.#served.entries().some(([it, served]) => served.uid === uid && it.isRelatedTo(life)))
      fail("which is unrelated");
    if (life.id > deleter.id) fail("which began later");
    if (isOthers && world.nowMs - lastMs < 7 * 86_400_000) fail("which has stored this week");
    // The archive's window of a week goes on moving.
    const hasExpired = !backup.isReported && world.nowMs - backup.storedMs > 7 * 86_400_000;
    if (
      life !== deleter &&
      !hasExpired &&
      own.length <= 1 &&
      world.nowMs - deleter.startMs < 3_600_000 &&
      /--backup=(?!.*-\d{8}\b)/.test(`${by.command.args}`)
    )
      fail("although the user may repeat the restore");
  }
}
