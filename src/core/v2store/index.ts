/** The v2 tree as rows of the v3 store: its layout, and what writes do to it. See src/server/v2/DESIGN.md. */
export { Batch, batchBytesMax, batchEventsMax, type Changes } from "./batch.ts";
export { type V2Error, v2Error, v2Errors } from "./errors.ts";
export { ForeignRowError } from "./fields.ts";
export {
  allExpiries,
  childrenOf,
  decodeEvents,
  decodeHead,
  decodeNode,
  descendantsOf,
  expiriesUntil,
  findEventKey,
  type Head,
  headKey,
  isEventKey,
  isTimeMs,
  membersKey,
  nodeKey,
  oldestIndex,
  pathOfNodeKey,
  raiseV2Index,
  reservedKeys,
  unusedRanges,
  v2IndexKey,
} from "./layout.ts";
export { explainAbsence, isDirectory, readNode } from "./lookup.ts";
export {
  authRoot,
  isBelow,
  isHiddenFrom,
  isTooLong,
  keysRoot,
  keyTooLong,
  parentOf,
  withoutRoot,
} from "./path.ts";
export type * from "./types.ts";
export { writeActions } from "./types.ts";
export { addExpiry, addWrite, maybeDropOrphan } from "./write.ts";
