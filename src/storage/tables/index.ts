/** Writes and reads RocksDB's table files without the binding. See src/storage/tables/DESIGN.md. */

export { receiveFolder } from "./copy.ts";
export { tableName } from "./format.ts";
export { readRecords } from "./log-file.ts";
export { type ManifestState, readManifest } from "./manifest.ts";
export { runsOf, TableSet } from "./table-set.ts";
export { bottomLevel, defaultTableBytes, writeFolder } from "./write-folder.ts";
