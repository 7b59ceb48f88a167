/** Interfaces to the outside world. src/io and src/peer implement them, test/sim simulates them. */
export { awaitedLater } from "./awaited-later.ts";
export type { Cancel, Clock } from "./clock.ts";
export type { Disk, File, SpaceReserve } from "./disk.ts";
export type {
  Engine,
  EngineCopy,
  EngineScans,
  EngineSnapshot,
  LoadEngine,
  ReceiveEngine,
  Reclaim,
  Row,
  ScanRange,
  WriteOp,
} from "./engine.ts";
export type { FaultPoint, Faults, Hit } from "./faults.ts";
export type { Fields, Logger, LogLevel } from "./logger.ts";
export { pause } from "./pause.ts";
export type { PeerSight } from "./peer-sight.ts";
export type { Random } from "./random.ts";
export { BodyTooLarge, readAll } from "./read-all.ts";
export { StreamReader } from "./stream-reader.ts";
export { type Turns, type Work, workKinds } from "./turns.ts";
