/**
 * Counted work, by which clients take turns (DESIGN.md#counted-work). Its unit is about a millisecond
 * of a fast core. No clock measures it, so a pause of the process is nobody's debt.
 */
export const workMs = {
  request: 0.01,
  byte: 2e-6,
  key: 0.001,
  event: 0.0002,
  /** A slice of long work, which is bounded in keys and bytes. */
  slice: 1,
} as const;
