/** The stored log archive (src/backup/archive/DESIGN.md). It loads neither the server nor RocksDB. */

export {
  type ArchiveBase,
  type ArchiveContents,
  type ArchivedHistory,
  type ArchiveWindow,
  ofFamily,
  readArchive,
  windowsOf,
} from "./contents.ts";
export type { HistoryEnd } from "./frames.ts";
export { beginHistory, type HistoryOwner, type HistoryRecord, historyIds } from "./histories.ts";
export { cutAtTime, type TimeCut } from "./marks.ts";
export { type MergeReport, mergeSegments } from "./merge.ts";
export { type ArchivePlace, type ArchiveStore, newHistoryId, type Segment } from "./names.ts";
export { type NewProof, writeProof } from "./proofs.ts";
export {
  type EntryName,
  endOfHistory,
  type HistoryLog,
  pollSegments,
  readBatches,
  startOfHistory,
} from "./read.ts";
export { type HistoryChoice, type ResolvedTarget, resolveTarget } from "./targets.ts";
export { type TimeLine, timeLineOf } from "./time-line.ts";
export { canContinue, type NewSegment, writeSegment } from "./write.ts";
