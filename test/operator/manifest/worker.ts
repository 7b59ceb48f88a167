// The thread in which stories run. It has the modules and the clocks of the backup simulator.

import { parentPort, workerData } from "node:worker_threads";
import { swapModules } from "../../sim/backups/outside/swaps.ts";
import { virtualizeGlobals } from "../../sim/backups/world.ts";
import type { Outcome } from "./search.ts";

swapModules(workerData);
const { Stage } = await import("./stage.ts");
const { playSeed } = await import("./plot.ts");
const { stories } = await import("./stories.ts");
// Loading takes real time, so nothing may be loaded during a run.
await import("../../../src/backup/encryption/key-files.ts");
virtualizeGlobals();

async function run(seed: string): Promise<Outcome> {
  const stage = new Stage(seed);
  const { world } = stage.scene;
  await world.run(() => (stories[seed] ?? playSeed)(stage));
  const { failure, hash, counts, trace } = world;
  return { seed, failure, hash, counts, trace };
}

parentPort?.on("message", (seed: string) => {
  void run(seed).then((outcome) => parentPort?.postMessage(outcome));
});
