/** The Node implementations of src/ports. */

export { type Collect, collectInSteps, exposeCollector } from "../collector/index.ts";
export { createClock } from "./clock.ts";
export { createDisk } from "./disk.ts";
export { noFaults, openFaults, type SwitchableFaults } from "./faults.ts";
export { HeldFolders } from "./held-folders.ts";
export { localZone } from "./local-zone.ts";
export { openLogOutputs } from "./log-output.ts";
export { flushLogs, logInBackground, settleLogs } from "./log-queue.ts";
export { createLogger, type LoggerOptions, type ProgramLogger } from "./logger.ts";
export { createRandom } from "./random.ts";
export { TurnMeter } from "./turns.ts";
