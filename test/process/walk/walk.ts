// A seeded walk through what happens to a cluster with nightly backups (docs/testing.md#the-backup-walk).

import assert from "node:assert/strict";
import { etcd, quoin, released } from "../../../rigs/members/member.ts";
import { seededRandom } from "../../../rigs/random.ts";
import { releaseBeforeIds } from "../../../rigs/releases.ts";
import { isEtcdError } from "../../../src/client/index.ts";
import { messageOf } from "../../../src/lib/caught.ts";
import { type Machine, World } from "./world.ts";

/** What a step may use. */
interface Scene {
  readonly world: World;
  /** The machine that the clients use. Its member runs between steps. */
  home: Machine;
  /** One of the other machines. */
  readonly spare: Machine;
  readonly pick: <T>(all: readonly T[]) => T;
}

interface Step {
  readonly weight: number;
  readonly isPossible?: (scene: Scene) => boolean;
  /** Resolves to the machine that saves now. */
  readonly run: (scene: Scene) => Promise<Machine>;
}

const tools = ["quoin", "etcdutl"] as const;

async function written({ world, pick }: Scene, machine: Machine): Promise<Machine> {
  if (!machine.member.running) await world.start(machine);
  await world.write(machine, pick(["k1", "k2", "k3"]));
  return machine;
}

/** Restores any stored backup, and half of the time the last one of the clients' cluster. */
async function restored(scene: Scene, to: Machine): Promise<Machine> {
  const { world, home, pick } = scene;
  const { stored } = world.model;
  const last = stored.find((it) => it === home.folder?.lastBackup);
  await world.restore(to, pick(tools), pick([last, undefined]) ?? pick(stored));
  return await written(scene, to);
}

/** The manual does not promise to tell copies of etcd's folder apart. */
const hasIds = ({ world }: Scene): boolean => !world.isEtcd;

/** Only its stored backups identify an etcd. */
const mayReturn = ({ world }: Scene, folder: Machine["folder"]): boolean =>
  folder !== undefined &&
  (!world.isEtcd || world.model.stored.some((it) => it === folder.lastBackup));

const steps = {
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
  drill: {
    weight: 1,
    run: async ({ world, home, spare, pick }) => {
      const { possible } = world.model.choices;
      await world.restore(spare, "quoin", possible.length > 1 ? pick(possible) : undefined);
      await world.erase(spare);
      return home;
    },
  },
  clone: { weight: 1, run: (scene) => restored(scene, scene.spare) },
  wipe: {
    weight: 1,
    run: async (scene) => {
      const { world, home } = scene;
      await world.erase(home);
      home.folder = { birth: {}, values: {} };
      return await written(scene, home);
    },
  },
  move: {
    weight: 1,
    run: async (scene) => {
      const { world, home, spare } = scene;
      await world.copy(home, "folder", spare, "folder");
      if (world.isEtcd) await world.erase(home);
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
    run: async ({ world, home }) => {
      for (const it of world.machines) {
        it.aside = undefined;
        if (it !== home) await world.erase(it);
      }
      const own = home.folder?.lastBackup?.life;
      for (const it of world.model.stored.filter(({ life }) => life !== own))
        await world.delete(it);
      return home;
    },
  },
  upgrade: {
    weight: 0,
    run: async (scene) => {
      await scene.home.member.stop();
      scene.world.program = quoin;
      return await written(scene, scene.home);
    },
  },
} satisfies Record<string, Step>;

type StepName = keyof typeof steps;

export interface WalkOptions {
  readonly seed: number;
  readonly source: "quoin" | "upgraded" | "etcd";
  readonly hasFixedLabels: boolean;
  /** The steps after the first save, and after the upgrade. */
  readonly steps: readonly (StepName | "any")[];
}

const sources = ["quoin", "upgraded", "etcd", "quoin", "upgraded"] as const;

/** Ten seeds in a row have every source with both kinds of labels. */
export const walkOf = (seed: number, length = 25): WalkOptions => ({
  seed,
  source: sources[seed % sources.length]!,
  hasFixedLabels: seed % 2 === 1,
  steps: Array(length).fill("any"),
});

function drawStep(scene: Scene): StepName {
  const all = Object.entries(steps) as [StepName, Step][];
  const possible = all.filter(([, { isPossible }]) => isPossible?.(scene) ?? true);
  return scene.pick(possible.flatMap(([name, { weight }]) => Array<StepName>(weight).fill(name)));
}

/** Resolves to how the restores have answered. A rejection tells the steps so far. */
export async function walk(options: WalkOptions): Promise<World["counts"]> {
  const { seed, source, hasFixedLabels } = options;
  const random = seededRandom(seed);
  const pick = <T>(all: readonly T[]): T => all[random.below(all.length)] as T;
  const program = source === "etcd" ? (etcd() ?? assert.fail("etcd is not built")) : quoin;
  await using world = new World(program, hasFixedLabels);
  if (source === "upgraded") world.program = released(world.site.folder, releaseBeforeIds);
  for (const name of "ABC") await world.addMachine(name);
  let home = world.machines[0]!;
  const opening: StepName[] = source === "upgraded" ? ["wipe", "write", "upgrade"] : ["wipe"];
  let story = `seed ${seed}, ${source}, ${hasFixedLabels ? "fixed" : "default"} labels`;
  try {
    for (const planned of [...opening, ...options.steps]) {
      const spares = world.machines.filter((it) => it !== home);
      const scene = { world, home, pick, spare: planned === "any" ? pick(spares) : spares[0]! };
      const name = planned === "any" ? drawStep(scene) : planned;
      world.day += pick([0, 1, 1]);
      story += `\n${name}`;
      const machine = await steps[name].run(scene);
      ({ home } = scene);
      const { birth, lastBackup } = machine.folder!;
      if (birth.source && !lastBackup) story += ` from ${birth.source.key}`;
      await world.save(machine, ({ key, lineage, origin }) => {
        story += `: ${machine.name} saves ${key} as ${lineage} ${JSON.stringify(origin?.line)}`;
      });
    }
  } catch (cause) {
    throw new Error(`${story}\n${messageOf(cause)}`, { cause });
  }
  return world.counts;
}
