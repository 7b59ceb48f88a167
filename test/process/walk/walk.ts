// A seeded walk through what happens to a cluster with nightly backups (docs/testing.md#the-backup-walk).

import { released } from "../../../rigs/members/member.ts";
import { seededRandom } from "../../../rigs/random.ts";
import { commitOf } from "../../../rigs/releases.ts";
import { messageOf } from "../../../src/lib/caught.ts";
import { followAdvice } from "./advice.ts";
import { type Draw, drawFlags, type Flags, type SaveFlags, type Setting } from "./flags.ts";
import { Jobs } from "./jobs.ts";
import { Model } from "./model.ts";
import { drawStep, type Given, type Scene, type StepName, steps } from "./steps.ts";
import { type Machine, World } from "./world.ts";

/** The jobs that run after a step, and whose advice the admin follows. */
interface Night {
  /** In place of the nightly save. */
  readonly byHand?: SaveFlags | undefined;
  readonly copies?: boolean;
  readonly verifies?: boolean;
  readonly heedsSave?: boolean;
  readonly heedsCopy?: boolean;
}

/** A step of a fixed story. Without more than its name, only the nightly save follows. */
type PlannedStep = Night & Given & { readonly name: StepName };

export interface WalkOptions {
  readonly seed: number;
  /** What runs at first. With the setting `drawn`, the cluster moves between etcd and Quoin. */
  readonly source: "quoin" | "upgraded" | "etcd";
  readonly setting: Setting;
  /** In place of the drawn ones. */
  readonly flags?: Partial<Flags>;
  /** The steps after the first save, and after the upgrade. */
  readonly steps: readonly (PlannedStep | StepName | "any")[];
}

const sources = ["quoin", "upgraded", "etcd"] as const;
const settings = ["drawn", "fixed", "drawn", "default"] as const;

/** Twelve seeds in a row have every source with every setting. */
export const walkOf = (seed: number, length = 25): WalkOptions => ({
  seed,
  source: sources[seed % sources.length]!,
  setting: settings[seed % settings.length]!,
  steps: Array(length).fill("any"),
});

/** The admin often ignores a warning, so that the walk also goes on from states that are ambiguous. */
const drawNight = ({ byHand }: Flags, pick: Draw): Night => ({
  byHand: byHand.length > 0 && pick([true, false, false, false]) ? pick(byHand) : undefined,
  copies: pick([true, true, false]),
  verifies: pick([true, false, false, false]),
  heedsSave: pick([true, false, false]),
  heedsCopy: pick([true, false]),
});

async function runNight(scene: Scene, machine: Machine, flags: Flags, night: Night): Promise<void> {
  const { world, jobs, home } = scene;
  const save = () => jobs.save(machine, night.byHand ?? flags.nightly);
  const saved = await save();
  // Another cluster's advice would be to delete the backups of the one that the clients use.
  if (night.heedsSave && machine === home) await followAdvice(world, jobs, saved, save);
  if (!night.copies || jobs.lastNightly === undefined) return;
  let copied = await jobs.copy();
  if (night.verifies && copied.warning === undefined) await jobs.verify();
  if (!night.heedsCopy || machine !== home || copied.warning === undefined) return;
  // If the cluster was last saved by hand, the advice is to run its nightly job.
  if (copied.newest !== home.folder?.lastBackup) {
    await jobs.save(home, flags.nightly);
    copied = await jobs.copy();
  }
  await followAdvice(world, jobs, copied, () => jobs.copy());
}

/** Resolves to counts of what happened. A rejection tells the steps so far. */
export async function walk(options: WalkOptions): Promise<World["counts"]> {
  const { seed, source, setting } = options;
  const random = seededRandom(seed);
  const pick: Draw = (all) => all[random.below(all.length)]!;
  const flags = { ...drawFlags(setting, pick), ...options.flags };
  const isExact = setting !== "drawn";
  const model = new Model({ hasFixedLabels: setting === "fixed", hasIds: source !== "etcd" });
  await using world = new World();
  const jobs = new Jobs(world, flags, isExact ? model : undefined);
  // The last release whose data has no ID, and whose backups record no line.
  if (source === "upgraded") world.release = released(world.site.folder, commitOf["0.9"]);
  for (const name of "ABC") await world.addMachine(name);
  let home = world.machines[0]!;
  const opening: StepName[] = source === "upgraded" ? ["wipe", "write", "upgrade"] : ["wipe"];
  try {
    for (const planned of [...opening, ...options.steps]) {
      const spares = world.machines.filter((it) => it !== home);
      const scene = {
        world,
        jobs,
        isExact,
        isEtcd: home.folder?.birth.isEtcd ?? source === "etcd",
        given: typeof planned === "string" ? {} : planned,
        home,
        spare: planned === "any" ? pick(spares) : spares[0]!,
        pick,
      };
      const named =
        planned === "any" ? { name: drawStep(scene), ...drawNight(flags, pick) } : planned;
      const step = typeof named === "string" ? { name: named } : named;
      world.day += pick([0, 1, 1]);
      world.diary.push(step.name);
      const machine = await steps[step.name].run(scene);
      ({ home } = scene);
      await runNight(scene, machine, flags, step);
      if (planned === "any") world.count("steps");
      world.count(`step ${step.name}`);
    }
  } catch (cause) {
    const lines = [`seed ${seed}, ${source}, ${setting} flags`, ...world.diary, messageOf(cause)];
    throw new Error(lines.join("\n"), { cause });
  }
  return world.counts;
}
