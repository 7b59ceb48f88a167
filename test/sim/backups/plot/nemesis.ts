// The transient faults: of processes, members, keys, the storage and the clocks.

import type { SimRandom } from "../../random.ts";
import { calmStorage, type StorageFaults } from "../model/storage.ts";
import type { FaultKind } from "../swarm.ts";
import type { Stage } from "./stage.ts";

const dayMs = 86_400_000;

/** Each starts its fault, and resolves when that is over. */
export function transientFaults(
  stage: Stage,
  random: SimRandom,
): Partial<Record<FaultKind, () => Promise<void> | void>> {
  const { scene, keys } = stage;
  const { world, storage } = scene;
  const say = (what: string): void => world.note("nemesis", what);
  const aWhile = (): number => random.pick([1000, 5000, 15_000, 45_000]) + random.below(2000);
  const upsetStorage = async (fault: Partial<StorageFaults>): Promise<void> => {
    const ms = aWhile();
    say(`the storage has ${JSON.stringify(fault)} for ${ms} ms`);
    Object.assign(storage.faults, fault);
    await world.sleep(ms);
    for (const name of Object.keys(fault) as (keyof StorageFaults)[])
      Object.assign(storage.faults, { [name]: calmStorage[name] });
  };
  const changeKeys = async (): Promise<void> => {
    keys.change();
    say(`changes to the key ${keys.current}`);
    for (const site of stage.sites) site.archivers[0]?.terminate();
    await world.sleep(aWhile());
    stage.standby?.giveKeys();
  };
  return {
    async kills() {
      const { site } = stage;
      const victim = random.pick([...stage.programs, ...site.archivers]);
      const isSignal = random.chance(50);
      say(`${isSignal ? "SIGTERM" : "SIGKILL"} to ${victim?.name}`);
      if (isSignal) victim?.terminate();
      else victim?.kill();
      if (random.chance(40)) site.pausedUntilMs = world.nowMs + aWhile();
    },
    async restarts() {
      const { cluster } = stage.site;
      const some = cluster.members.filter((it) => it === cluster.leader || random.chance(30));
      say(`kills the members ${some.map(({ endpoint }) => endpoint)}`);
      for (const member of some) cluster.kill(member);
      await world.sleep(aWhile());
      for (const member of some) cluster.start(member);
    },
    async "cut-off"() {
      const ms = aWhile();
      const some = stage.site.cluster.runs.filter(() => random.chance(70));
      say(`clients cannot reach ${some.map(({ name }) => name)} for ${ms} ms`);
      for (const run of some) run.cutOff(ms);
      await world.sleep(ms);
    },
    "lost-holds"() {
      const isAll = random.chance(70);
      for (const run of stage.site.cluster.runs) if (isAll || random.chance(50)) run.loseHolds();
    },
    async "two-archivers"() {
      const { site } = stage;
      const otherKey =
        keys.current === undefined && !stage.scene.swarm.hasSwitchovers ? 1 : undefined;
      const key = random.chance(75) ? keys.current : otherKey;
      const second = site.startArchiver(1, key);
      say(`starts ${second.name} beside the first, with the key ${key}`);
      await world.sleep(2 * aWhile());
      second.terminate();
      await second.ended;
      // No plain text is stored after that archiver's base, so the administrator encrypts everything.
      if (keys.current === undefined && key !== undefined) await changeKeys();
    },
    keys: changeKeys,
    outages: () => upsetStorage({ failPercent: random.pick([20, 100]) }),
    slow: () => upsetStorage({ delayMs: random.pick([1500, 6000]) }),
    "lost-answers": () => upsetStorage({ losePercent: random.pick([20, 60]) }),
    full: () => upsetStorage({ isFull: true }),
    damage: () => harm(stage, random, false),
    loss: () => harm(stage, random, true),
    clocks: () => upsetClock(stage, random, aWhile()),
  };
}

async function harm({ scene }: Stage, random: SimRandom, isLoss: boolean): Promise<void> {
  const { ledger, storage, world } = scene;
  const kind = random.pick([ledger.segments, ledger.segments, ledger.backups, ledger.records]);
  const some = kind.filter((it) => it.goneMs === undefined).slice(random.pick([-2, -20, 0]));
  const object = random.pick(some);
  if (object === undefined) return;
  const isManifest = "manifest" in object && random.chance(30);
  const key = isManifest ? `${object.key}.manifest.json` : object.key;
  world.note("nemesis", `${isLoss ? "removes" : "damages"} ${key}`);
  ledger.harmed(key, isLoss);
  if (isLoss) storage.lose(key);
  else storage.damage(key);
  // Too much harm would excuse every refusal.
  await world.sleep(90_000);
}

async function upsetClock({ scene }: Stage, random: SimRandom, ms: number): Promise<void> {
  const { clocks, world } = scene;
  const [clock, role] = random.pick([...clocks.all]);
  const isDrift = random.chance(20);
  const sizeMs = isDrift ? ms >> 2 : random.pick([8000, 90_000, 3_600_000, 8 * dayMs]);
  const errorMs = random.pick([-1, 1]) * sizeMs;
  const fromMs = world.nowMs;
  const toMs = world.nowMs + ms;
  clocks.faults.push({ clock, role, fromMs, toMs, errorMs, isDrift, isBlind: role === "machine" });
  const how = isDrift ? "drifts to" : "jumps by";
  world.note("nemesis", `the clock of ${clock.name} ${how} ${errorMs} ms, for ${ms} ms`);
  await world.sleep(ms + 15_000);
}
