/** The stored log archive (src/backup/archive/DESIGN.md). It loads neither the server nor RocksDB. */

export { checkBase, lastSureIndex } from "./base-check.ts";
export * from "./claims.ts";
export * from "./cold.ts";
export {
  type ArchiveBase,
  type ArchiveContents,
  type ArchivedHistory,
  type ArchiveStretch,
  dueMsOf,
  hasRestorableTime,
  manifestsOf,
  noContents,
  readArchive,
  stretchesOf,
  withStretches,
} from "./contents.ts";
export { SegmentDeadlines } from "./deadlines.ts";
export { type FrameHeader, formatMax, type HistoryEnd, SegmentDamage } from "./frames.ts";
export * from "./handovers.ts";
export {
  beginHistory,
  type HistoryOwner,
  type HistoryRecord,
  historyIds,
  listHistories,
  readHistoryRecord,
} from "./history-record.ts";
export { KnownArchive } from "./known.ts";
export { cutAtTime, type TimeCut, timeOfMark } from "./marks.ts";
export { type MergeReport, mergeSegments } from "./merge.ts";
export {
  type ArchivePlace,
  type ArchiveStore,
  deadlineMarginMs,
  idlePauseMsMax,
  newHistoryId,
  type Segment,
} from "./names.ts";
export * from "./origin.ts";
export { type NewProof, writeProof } from "./proofs.ts";
export {
  DamagedSegment,
  type EntryName,
  endOfHistory,
  framesOf,
  type HistoryLog,
  pollSegments,
  readBatches,
  startOfHistory,
} from "./read.ts";
export { writeRejection } from "./rejections.ts";
export { byEnd } from "./runs.ts";
export { readSealed, type SealedLog, writeSealed } from "./sealed.ts";
export { wasStopped, writeStop } from "./stops.ts";
export { canContinue, type NewSegment, writeSegment } from "./write.ts";
