// Runs one seed: a stretch of faults with restores among them, and then a calm ending.

import type { SimRandom } from "../random.ts";
import { checkLeaks } from "./checks/retention.ts";
import { checkEnding } from "./plot/ending.ts";
import { transientFaults } from "./plot/nemesis.ts";
import { Nights } from "./plot/nights.ts";
import { Pair } from "./plot/pair.ts";
import { Stage } from "./plot/stage.ts";
import { Switchovers } from "./plot/switchovers.ts";
import { Transitions } from "./plot/transitions.ts";
import { Scene } from "./scene.ts";
import type { BackupOutcome } from "./search.ts";

export async function runBackups(seed: string, without: readonly string[]): Promise<BackupOutcome> {
  const scene = new Scene(seed, without);
  const { world, swarm } = scene;
  await world.run(() => plot(scene));
  const { failure, events, elapsedMs, hash, counts, trace } = world;
  const settings = JSON.stringify({ ...swarm, faults: [...swarm.faults] });
  return { seed, failure, events, elapsedMs, hash, counts, settings, trace };
}

/** Enough for the week of a replaced line to end, although long nights have put that off. */
const calmDays = 11;

async function plot(scene: Scene): Promise<void> {
  const { world, swarm } = scene;
  const stage = new Stage(scene);
  const transitions = new Transitions(stage, world.random.fork("turns"));
  const upset = faultsOf(stage, transitions);
  if (swarm.faultDays > 0) {
    await passWeeks(stage, transitions, upset);
  } else {
    if (swarm.upgradeMs > 0 && swarm.upgradeMs < swarm.faultsMs)
      world.after(swarm.upgradeMs, undefined, () => stage.upgrade());
    await upset();
  }
  await checkEnding(stage);
}

/** After an upgrade's time, the members start with the new release on the next morning. */
async function passWeeks(stage: Stage, transitions: Transitions, upset: () => Promise<void>) {
  const { scene, restores } = stage;
  const { world, swarm } = scene;
  const nights = new Nights(stage, transitions, world.random.fork("nights"));
  let calmMs = 0;
  for (let day = 0; day < swarm.faultDays + calmDays; day++) {
    const isCalm = day >= swarm.faultDays;
    if (isCalm) calmMs ||= world.nowMs;
    else await upset();
    await nights.evening();
    if (isCalm) await restores.probe(stage.site.owner.name);
    await nights.night(isCalm);
    await nights.morning(day + 1 >= swarm.faultDays);
  }
  await nights.evening();
  checkLeaks(scene, stage.site.life, calmMs);
}

/** Returns a function that runs one stretch of faults, transitions and restores to random targets. */
function faultsOf(stage: Stage, { byFault }: Transitions): () => Promise<void> {
  const { scene } = stage;
  const { world, swarm } = scene;
  const randoms = new Map<string, SimRandom>();
  // A day is short, so its pauses are half as long.
  const spread = swarm.faultDays > 0 ? 1 : 2;
  let endMs = 0;
  /** Acts again and again, with pauses of about `pauseMs`, until the faults end. */
  const repeat = async (name: string, pauseMs: number, act: (random: SimRandom) => unknown) => {
    const random = randoms.get(name) ?? world.random.fork(`pauses/${name}`);
    randoms.set(name, random);
    for (;;) {
      await world.sleep(
        Math.min(random.between(1, spread * pauseMs), Math.max(0, endMs - world.nowMs)),
      );
      if (world.nowMs >= endMs) return;
      await act(random);
    }
  };
  const drawn = <T>(all: Record<string, T>): [string, T][] =>
    Object.entries(all).filter(([name]) => swarm.faults.has(name as never));
  const passing = drawn(transientFaults(stage, world.random.fork("nemesis")));
  const switchovers = new (swarm.isPair ? Pair : Switchovers)(
    stage,
    world.random.fork("switchovers"),
  );
  const transitions: [string, () => unknown][] = swarm.hasSwitchovers
    ? [["switchovers", () => switchovers.next()]]
    : drawn(byFault);
  const happen = ([name, act]: [string, () => unknown]): unknown => {
    world.count(`fault: ${name}`);
    return act();
  };
  return async () => {
    endMs = world.nowMs + swarm.faultsMs;
    await Promise.all([
      ...passing.map((it) => repeat(it[0], 15_000 + 8000 * passing.length, () => happen(it))),
      repeat(
        "turns",
        30_000,
        (random) => transitions.length > 0 && happen(random.pick(transitions)),
      ),
      repeat("probes", 6000, (random) => stage.restores.probe(random.pick(scene.lives).owner.name)),
      repeat("sites", 200_000, () => swarm.hasSites && stage.site.changeSite()),
      repeat("idling", 150_000, (random) => {
        stage.site.cluster.idleUntilMs = Math.min(endMs, world.nowMs + random.below(60_000));
      }),
    ]);
  };
}
