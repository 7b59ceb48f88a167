/**
 * Snapshots in etcd's formats: the bbolt file of `snapshot save` (export, import, status,
 * restore), raft's `.snap` files, and the choice of the engine folder below `member/snap`.
 */

export { withAccess } from "./access.ts";
export { Arrival } from "./arrival.ts";
export { decodeMetaPage } from "./bolt/format.ts";
export {
  chooseEngineDir,
  dropEngineDir,
  findEngineDir,
  isEngine,
  isEtcdSnapDir,
  prepareEngineDir,
  settleEngineDir,
  swapEngineDir,
} from "./engine-dir.ts";
export { type ExcerptSource, excerptOf } from "./excerpt.ts";
export { bucketsOf, exportSnapshot } from "./export.ts";
export { snapshotFacts, snapshotHash } from "./facts.ts";
export { hashDatabase } from "./hash.ts";
export { appliedIndexOf, type ImportChanges, importArrival, importSnapshot } from "./import.ts";
export { indexPathOf, readIndex, unfinishedPathOf, writeIndex } from "./index-file.ts";
export { buildMember, type MadeEngine, type NewEngine, planCluster } from "./new-member.ts";
export { packingOf, unpacked, withUnpacked } from "./packed.ts";
export { isHistoryId, nearestPast, readPast, writePast } from "./past.ts";
export { restoreSnapshot } from "./restore.ts";
export { RestoredIndex, saveHistory } from "./restored-index.ts";
export { readRestoredLogDir, restoredPath, writeRestoredNote } from "./restored-note.ts";
export { SnapshotRevisions } from "./revisions.ts";
export { checkSeal, seal } from "./seal.ts";
export { isLoadedDatabase, Snapshotter } from "./snap-files.ts";
export { importChecked } from "./source.ts";
export { isOutOfSpace } from "./space.ts";
export {
  alarmOfRow,
  authSettingOfRow,
  checkQuotas,
  checkRows,
  leaseOfRow,
  roleOfRow,
  stateBuckets,
  userOfRow,
} from "./state-rows.ts";
export { snapshotStatus } from "./status.ts";
export { replayingName, unfinishedRestore } from "./target.ts";
export {
  type NewMemberOptions,
  type RestoredAccess,
  type RestoreResult,
  SnapshotError,
  type SnapshotErrorCode,
  type SnapshotProgress,
  type SnapshotRestoreOptions,
} from "./types.ts";
export { V2IndexFinder } from "./v2-index.ts";
