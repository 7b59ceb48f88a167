// The commands that write to a storage. Each is checked against the story, and against the model if there is one.

import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { JobReport, Manifest } from "../../../src/backup/index.ts";
import { manifestKey } from "../../../src/backup/object-keys.ts";
import { type Flags, nameOf, type SaveFlags } from "./flags.ts";
import { isRefusedCopy, type Model } from "./model.ts";
import {
  type Backup,
  backupOf,
  follows,
  hasDataOf,
  mayDelete,
  seemsToReturn,
  withAllBefore,
} from "./story.ts";
import type { Machine, Storage, World } from "./world.ts";

/** What a command has told its user. */
export interface Told {
  /** A plain restore should give its data. */
  readonly newest: Backup;
  /** The warning, or the message of a failure. */
  readonly warning: string | undefined;
}

interface Labels {
  readonly schedule?: string | undefined;
  readonly lineage?: string | undefined;
}

/** Whether a plain restore takes the writer's newest state, at least once that is verified. */
const isSettled = ({ outlook }: JobReport): boolean =>
  outlook === "Newest" || outlook === "Unverified";

export class Jobs {
  /** Those of `copy` and `verify`. The admin takes them from the first nightly backup, and changes them only on advice. */
  labels: Labels | undefined;
  readonly #world: World;
  readonly #flags: Flags;
  readonly #model: Model | undefined;
  /** The last backup, if a plain restore has taken it and the admin has deleted nothing since. */
  #settled: Backup | undefined;
  /** The last copy has settled the second storage, and each backup since has followed the one before. */
  #mustCopyFollow = false;

  constructor(world: World, flags: Flags, model: Model | undefined) {
    this.#world = world;
    this.#flags = flags;
    this.#model = model;
  }

  /** The newest backup of the nightly job, or of a save by hand that has its labels and so its schedule. */
  get lastNightly(): Backup | undefined {
    const { nightly } = this.#flags;
    return this.#world
      .storedIn("backups", nameOf(nightly))
      .findLast(({ flags, manifest }) => flags.labels === nightly.labels && manifest.schedule);
  }

  async save(machine: Machine, flags: SaveFlags): Promise<Told> {
    const world = this.#world;
    const name = nameOf(flags);
    const before = world.storedIn("backups");
    const named = world.storedIn("backups", name);
    const cluster = flags.cluster === undefined ? "" : `--cluster=${flags.cluster}`;
    const line = `${cluster} ${flags.labels || this.#labelsOfSource(machine)} ${flags.rest}`;
    const boots = flags.rest.includes("--verify=Restore");
    const report = await world.succeed(
      `save backups --endpoints=${machine.member.endpoint} ${line}`,
      world.release?.command.slice(0, 2).join(" ") ?? (boots ? "quoin" : undefined),
    );
    // A long report leaves out a part of the manifest.
    const file = join(world.site.folder, "backups", manifestKey(report.manifest!.key));
    const manifest: Manifest = JSON.parse(readFileSync(file, "utf8"));
    const { key, revision, lineage, ancestors, origin } = manifest;
    const recorded = JSON.stringify({ revision, lineage, ancestors, line: origin?.line });
    world.diary.push(`  ${machine.name}: save ${line}: ${report.outlook} ${key} ${recorded}`);
    world.count(`save ${report.outlook ?? "by a release"}`);
    const taken = { key, day: world.day, machine: machine.name, flags, manifest };
    const backup = backupOf(machine.folder!, taken, named);
    machine.folder = { ...machine.folder!, lastBackup: backup };
    world.backups.push(backup);
    if (backup === this.lastNightly) this.labels ??= manifest;

    assert.equal(report.pruned?.problem, undefined);
    this.#checkRetention("backups", before, [backup]);
    const restore = await world.dryRun("backups", name);
    this.#model?.check(backup, world.storedIn("backups"), report, restore);
    if (world.release === undefined) {
      if (report.outlook === "Newest") this.#checkChoice(restore, backup);
      else assert.ok(report.warning && restore.manifest?.key !== key, report.message);
      this.#checkSuccession(backup, report);
      await this.#checkOtherNames(backup);
    }
    return { newest: backup, warning: report.warning };
  }

  /** An etcd that is restored at other addresses proves its parent only by these labels. The model relies on that. */
  #labelsOfSource({ folder, name }: Machine): string {
    const { birth, lastBackup } = folder!;
    if (!this.#model || !birth.isEtcd || lastBackup || !birth.source) return "";
    if (this.#model.lastOfLife(birth.source).machine === name) return "";
    const { lineage, schedule } = birth.source.manifest;
    return `--lineage=${lineage} --schedule=${schedule}`;
  }

  /** A restore or a move of the cluster that a plain restore took must not need the admin's help. */
  #checkSuccession(backup: Backup, report: JobReport): void {
    const earlier = this.#settled;
    const isNext =
      earlier?.flags === backup.flags &&
      follows(backup, earlier) &&
      !seemsToReturn(backup, earlier);
    // On another machine, it is a copy until its original has been silent for a week.
    const isFollowed =
      isSettled(report) || (isRefusedCopy(report) && backup.machine !== earlier?.machine);
    if (isNext) assert.ok(isFollowed, `the cluster was not followed: ${report.message}`);
    if (isNext && backup.past.length === 0) this.#world.count("restores that save follows");
    if (backup.isGuess && report.outlook === "Newest") {
      assert.match(report.message, /until you delete them/);
      this.#world.count("guessed parents");
    }
    this.#mustCopyFollow &&= isNext && backup.flags === this.#flags.nightly;
    this.#settled = isSettled(report) ? backup : undefined;
  }

  /** A restore of another name that gives an older state of this cluster must point to this name. */
  async #checkOtherNames(backup: Backup): Promise<void> {
    const world = this.#world;
    const own = nameOf(backup.flags);
    // Without an ID, only the addresses show that two names have the same cluster.
    const isOlder = (it: Backup): boolean =>
      backup.past.includes(it) &&
      it.manifest.revision < backup.manifest.revision &&
      (it.machine === backup.machine || it.manifest.origin?.identity !== undefined);
    for (const name of world.namesIn("backups").filter((it) => it !== own)) {
      if (!world.storedIn("backups", name).some(isOlder)) continue;
      const { manifest, warning, message } = await world.dryRun("backups", name);
      if (manifest === undefined || !isOlder(world.backupWith(manifest.key))) continue;
      assert.ok(warning?.includes(`--cluster=${own}`), `${name} hides newer data: ${message}`);
      world.count("restores that name another --cluster");
    }
  }

  /** The nightly job must have a backup. */
  async copy(): Promise<Told> {
    const world = this.#world;
    const newest = this.lastNightly!;
    const name = nameOf(newest.flags);
    const sources = world.storedIn("backups");
    const before = world.storedIn("copies");
    const { schedule, lineage } = this.labels!;
    const line = `--cluster=${name} --schedule=${schedule} --lineage=${lineage} ${this.#flags.copyRules}`;
    const report = await world.run(`copy backups copies ${line}`);
    const { outcome, outlook, reason, message } = report;
    const after = world.storedIn("copies");
    const keys = after.map(({ key }) => key.slice(-15, -7));
    world.diary.push(`  copy ${line}: ${outlook ?? reason}, leaves ${keys.join(" ")}`);
    world.count(`copy ${outlook ?? reason}`);

    assert.deepEqual(world.storedIn("backups"), sources);
    assert.equal(report.pruned?.problem, undefined);
    this.#checkRetention("copies", before, after);
    // A default lineage comes from the token and the addresses. Only the first storage is asked whether it is taken.
    const isOfForgottenNamesake = (it: Backup): boolean =>
      it.manifest.lineage === newest.manifest.lineage &&
      it.manifest.cluster.clusterID === newest.manifest.cluster.clusterID &&
      !sources.some(({ birth }) => birth === it.birth) &&
      !withAllBefore(newest).includes(it);
    if (this.#mustCopyFollow && !before.some(isOfForgottenNamesake)) {
      // While the first storage refuses between a copy and its original, the second does so too.
      const isFollowed =
        isSettled(report) || (this.#settled === undefined && isRefusedCopy(report));
      assert.ok(isFollowed, `the cluster was not followed: ${message}`);
      if (!before.some(({ birth }) => birth === newest.birth))
        world.count("restores that copy follows");
    }
    this.#mustCopyFollow = isSettled(report) && this.#settled === newest;
    if (outcome !== "Succeeded") return { newest, warning: message };
    assert.ok(outlook === "Newest" || report.warning, message);
    if (outlook === "Newest") await this.checkRestore("copies", newest);
    return { newest, warning: report.warning };
  }

  /** Runs after a copy without a warning, because `verify` must follow the cluster as `copy` does. */
  async verify(): Promise<void> {
    const world = this.#world;
    const { key, flags } = this.lastNightly!;
    const records = (): string[] =>
      globSync(`${key}*`, { cwd: join(world.site.folder, "backups") });
    const before = records();
    await world.succeed(
      `verify backups --cluster=${nameOf(flags)} --schedule=${this.labels?.schedule}`,
    );
    world.diary.push("  verify");
    world.count("verify");
    assert.notDeepEqual(records(), before, `${key} was not verified`);
  }

  async checkRestore(storage: Storage, newest: Backup): Promise<void> {
    this.#checkChoice(await this.#world.dryRun(storage, nameOf(newest.flags)), newest);
  }

  /** A plain restore must give the data of `newest`, or that of a backup that was taken by hand since. */
  #checkChoice({ manifest, message }: JobReport, newest: Backup): void {
    const world = this.#world;
    assert.ok(manifest, `no warning is left, but a restore says: ${message}`);
    const taken = world.backupWith(manifest.key);
    const isLater = world.backups.indexOf(taken) > world.backups.indexOf(newest);
    assert.ok(isLater || hasDataOf(taken, newest), `${newest.key} is left out: ${message}`);
  }

  /** `line` is the command, if a warning has given it. */
  async delete(storage: Storage, backup: Backup): Promise<void> {
    const { key, lineage } = backup.manifest;
    await this.#world.succeed(`delete ${storage} --key=${key} --lineage=${lineage}`);
    this.#world.diary.push(`  delete ${storage} ${key}`);
    assert.ok(!this.#world.storedIn(storage).includes(backup));
    if (storage === "backups") this.#model?.forget(backup);
    this.#settled = undefined;
    this.#mustCopyFollow = false;
  }

  /** Only the clusters of `newer` have run their retention. */
  #checkRetention(storage: Storage, before: readonly Backup[], newer: readonly Backup[]): void {
    const world = this.#world;
    const left = world.storedIn(storage);
    for (const backup of before.filter((it) => !left.includes(it))) {
      const isAllowed = newer
        .filter(({ flags }) => nameOf(flags) === nameOf(backup.flags))
        .some((it) => mayDelete(it, backup, world.day, left));
      assert.ok(isAllowed, `retention has deleted ${storage}/${backup.key}`);
      world.count(`expired ${storage}`);
    }
  }
}
