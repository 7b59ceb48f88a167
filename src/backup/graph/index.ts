/** Whose backup is whose (DESIGN.md). Nothing here does I/O. */

export * from "./default-schedule.ts";
export * from "./epoch-order.ts";
export * from "./graph.ts";
export * from "./heads.ts";
export { onlyLookAlike } from "./inferred/edges.ts";
export { lineOfLineage } from "./inferred/lines.ts";
export * from "./invariants.ts";
export * from "./kinship.ts";
export {
  areContinuous,
  areOneFamily,
  hasSavedSince,
  hasStoredSince,
  isElsewhere,
  lastMsOf,
  nextPauses,
  silenceMsOf,
  storedUntilMs,
  weekMs,
} from "./lines.ts";
export * from "./logs.ts";
export * from "./marks.ts";
export * from "./pair-sides.ts";
export * from "./parents.ts";
export * from "./rivals.ts";
export * from "./selection.ts";
export * from "./states.ts";
export * from "./successors.ts";
export type * from "./types.ts";
