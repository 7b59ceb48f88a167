/** Stores the state machine's rows in memory and RocksDB. See src/storage/backend/DESIGN.md. */

export { Backend } from "./backend.ts";
export { isEngineDamage } from "./damage.ts";
export { childOf } from "./identity.ts";
export { RowImporter } from "./import.ts";
export { encodeRevisionKey, parseRevisionKey, revKindByte } from "./keys.ts";
export {
  counterTooLarge,
  exportedOwnRows,
  identityInBucket,
  metaOfBucket,
  ownMetaPrefix,
  quotasInBucket,
  stampedRows,
} from "./meta.ts";
export { loadRocksEngine, mergeRocksEngine, openRocksEngine, receiveRocksEngine } from "./rocks.ts";
export { cloneRocksEngine } from "./rocks-clone.ts";
export { memtableBytesFor, spareMemtables } from "./rocks-space.ts";
export { isScanCheaper, RowSizes } from "./row-sizes.ts";
export {
  BackendError,
  type BackendMeta,
  type BackendOptions,
  NoRoomError,
  type RevRow,
  type RowId,
  type RowKind,
} from "./types.ts";
export type { BackendView } from "./view.ts";
