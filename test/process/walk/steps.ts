// What may happen to a cluster between two saves.

import { isEtcdError } from "../../../src/client/index.ts";
import { memberOf } from "../command-line/rig.ts";
import { asInTheManual, type Draw, drawRestoreFlags, nameOf, type RestoreFlags } from "./flags.ts";
import type { Jobs } from "./jobs.ts";
import type { Backup } from "./story.ts";
import { type Machine, storages, type World } from "./world.ts";

/** What a fixed story has chosen. The rest is drawn. */
export interface Given {
  readonly restoreFlags?: RestoreFlags;
  /** The position among the stored backups of the one to restore. */
  readonly sourceAt?: number;
}

/** What a step may use. */
export interface Scene {
  readonly world: World;
  readonly jobs: Jobs;
  /** Set if the exact model checks the walk, which rules out some steps. */
  readonly isExact: boolean;
  /** Whether the clients use etcd. */
  readonly isEtcd: boolean;
  readonly given: Given;
  /** The machine that the clients use. Its member runs between steps. */
  home: Machine;
  /** One of the other machines. */
  readonly spare: Machine;
  readonly pick: Draw;
}

interface Step {
  readonly weight: number;
  readonly isPossible?: (scene: Scene) => boolean;
  /** Resolves to the machine that saves now. */
  readonly run: (scene: Scene) => Promise<Machine>;
}

async function written({ world, pick }: Scene, machine: Machine): Promise<Machine> {
  if (!machine.member.running) await world.start(machine);
  await world.write(machine, pick(["k1", "k2", "k3"]));
  return machine;
}

/** The exact model needs the bump and the new token that tell a restored etcd from its parent. */
const flagsOf = ({ given, isExact, isEtcd, pick }: Scene): RestoreFlags =>
  given.restoreFlags ?? (isExact && isEtcd ? asInTheManual : drawRestoreFlags(pick));

/** Restores any stored backup, and half of the time the last one of the clients' cluster. */
async function restored(scene: Scene, to: Machine): Promise<Machine> {
  const { world, home, pick } = scene;
  const copies = scene.isExact ? [] : world.storedIn("copies");
  const stored = [...world.storedIn("backups"), ...copies];
  const last = stored.find((it) => it === home.folder?.lastBackup);
  const { sourceAt } = scene.given;
  const source =
    sourceAt === undefined ? (pick([last, undefined]) ?? pick(stored)) : stored.at(sourceAt)!;
  world.diary.push(`  from ${source.key}`);
  await world.restore(to, source, scene.isEtcd, flagsOf(scene));
  return await written(scene, to);
}

/** Half of the time, the snapshot has a write that no backup has. */
async function migrated(scene: Scene, to: Machine): Promise<Machine> {
  if (scene.pick([true, false])) await written(scene, scene.home);
  await scene.world.migrate(scene.home, to, flagsOf(scene));
  scene.home = to;
  return scene.pick([true, false]) ? await written(scene, to) : to;
}

/** A plain restore from either storage, whose member must have the values of the backup that it names. */
async function drill({ world, home, spare, pick }: Scene): Promise<Machine> {
  const storage = world.namesIn("copies").length > 0 ? pick(storages) : "backups";
  const name = nameOf(pick(world.storedIn(storage)).flags);
  await world.erase(spare);
  const { manifest } = await world.run(`${world.plainRestore(storage, name)} ${memberOf(spare)}`);
  // The last writer's check has covered a refusal.
  if (manifest === undefined) return home;
  const birth = { isEtcd: false, machine: spare.name, token: "etcd-cluster" };
  spare.folder = { birth, values: world.backupWith(manifest.key).values };
  await world.start(spare);
  await world.erase(spare);
  world.count(`booted restores of ${storage}`);
  return home;
}

/** The manual does not promise to tell copies of etcd's folder apart. */
const hasIds = ({ isEtcd }: Scene): boolean => !isEtcd;

const mayMigrate = ({ isExact }: Scene): boolean => !isExact;

/** Only its stored backups identify an etcd. */
const mayReturn = ({ world }: Scene, folder: Machine["folder"]): boolean =>
  folder !== undefined &&
  (!folder.birth.isEtcd || world.storedIn("backups").some((it) => it === folder.lastBackup));

export const steps = {
  write: { weight: 3, run: (scene) => written(scene, scene.home) },
  idle: {
    weight: 4,
    run: async ({ world, home }) => {
      world.day += 4;
      return home;
    },
  },
  compact: {
    weight: 3,
    run: async (scene) => {
      if (scene.pick([true, false])) await written(scene, scene.home);
      using client = scene.home.member.client();
      const { header } = await client.kv.get("any");
      await client.kv.compact(header!.revision, { physical: true }).catch((error: unknown) => {
        if (!isEtcdError(error, "Compacted")) throw error;
      });
      return scene.home;
    },
  },
  drill: { weight: 2, run: drill },
  clone: { weight: 1, run: (scene) => restored(scene, scene.spare) },
  wipe: {
    weight: 1,
    run: async (scene) => {
      await scene.world.empty(scene.home, scene.isEtcd);
      return await written(scene, scene.home);
    },
  },
  move: {
    weight: 1,
    run: async (scene) => {
      const { world, home, spare } = scene;
      await world.copy(home, "folder", spare, "folder");
      if (scene.isEtcd) await world.erase(home);
      await world.start(spare);
      scene.home = spare;
      return spare;
    },
  },
  copyDisk: {
    weight: 1,
    isPossible: hasIds,
    run: async (scene) => {
      await scene.world.copy(scene.home, "folder", scene.spare, "folder");
      await written(scene, scene.home);
      return await written(scene, scene.spare);
    },
  },
  restore: {
    weight: 3,
    run: async (scene) => {
      await scene.world.copy(scene.home, "folder", scene.home, "aside");
      return await restored(scene, scene.home);
    },
  },
  replaceMachine: {
    weight: 1,
    run: async (scene) => {
      await scene.home.member.stop();
      scene.home = await restored(scene, scene.spare);
      return scene.home;
    },
  },
  migrateInPlace: {
    weight: 2,
    isPossible: mayMigrate,
    run: (scene) => migrated(scene, scene.home),
  },
  migrateAway: { weight: 2, isPossible: mayMigrate, run: (scene) => migrated(scene, scene.spare) },
  /** A clone saves again, or a machine returns. */
  other: {
    weight: 3,
    isPossible: (scene) => mayReturn(scene, scene.spare.folder),
    run: (scene) => written(scene, scene.spare),
  },
  keepAside: {
    weight: 1,
    isPossible: hasIds,
    run: async (scene) => {
      await scene.world.copy(scene.home, "folder", scene.home, "aside");
      return await written(scene, scene.home);
    },
  },
  putBack: {
    weight: 2,
    isPossible: (scene) => mayReturn(scene, scene.home.aside),
    run: async (scene) => {
      await scene.world.copy(scene.home, "aside", scene.home, "folder");
      scene.home.aside = undefined;
      return await written(scene, scene.home);
    },
  },
  /** The admin ends all other clusters, and deletes their backups. */
  tidy: {
    weight: 1,
    run: async ({ world, jobs, home }) => {
      for (const it of world.machines) {
        it.aside = undefined;
        if (it !== home) await world.erase(it);
      }
      const last = home.folder!.lastBackup!;
      const idOf = ({ manifest }: Backup): unknown => manifest.origin?.line?.id;
      const isOwn = (it: Backup): boolean => it.birth === last.birth && idOf(it) === idOf(last);
      for (const it of world.storedIn("backups")) if (!isOwn(it)) await jobs.delete("backups", it);
      return home;
    },
  },
  upgrade: {
    weight: 0,
    run: async (scene) => {
      await scene.home.member.stop();
      scene.world.release = undefined;
      return await written(scene, scene.home);
    },
  },
} satisfies Record<string, Step>;

export type StepName = keyof typeof steps;

export function drawStep(scene: Scene): StepName {
  const all = Object.entries(steps) as [StepName, Step][];
  const possible = all.filter(([, { isPossible }]) => isPossible?.(scene) ?? true);
  return scene.pick(possible.flatMap(([name, { weight }]) => Array<StepName>(weight).fill(name)));
}
