/** Whose backup is whose (DESIGN.md). Nothing here does I/O. */

export * from "./default-schedule.ts";
export * from "./graph.ts";
export * from "./heads.ts";
export { lineOfLineage } from "./inferred/lines.ts";
export * from "./invariants.ts";
export * from "./kinship.ts";
export { areOneFamily, hasGoneOn, lastMsOf } from "./lines.ts";
export * from "./logs.ts";
export * from "./parents.ts";
export * from "./selection.ts";
export * from "./states.ts";
export * from "./successors.ts";
export * from "./turn-order.ts";
export * from "./turns.ts";
export type * from "./types.ts";
