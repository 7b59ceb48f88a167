// The thread in which seeds run. Its modules and clocks are replaced, so nothing else can run in it.

import { parentPort, workerData } from "node:worker_threads";
import type { BackupMutant } from "./mutants.ts";
import { swapModules } from "./outside/swaps.ts";
import { virtualizeGlobals } from "./world.ts";

swapModules(workerData as BackupMutant | undefined);
const { runBackups } = await import("./run.ts");
// Loading takes real time, so nothing may be loaded during a run.
await import("../../../src/backup/encryption/key-files.ts");
virtualizeGlobals();

parentPort?.on("message", ({ seed, without }: { seed: string; without: string[] }) => {
  void runBackups(seed, without).then((outcome) => parentPort?.postMessage(outcome));
});
