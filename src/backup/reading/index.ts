/** What a program needs that reads backups and the archive without restoring them. */

export { type ArchiveStore, readBatches } from "../archive/index.ts";
export type { ArchiveTarget } from "../archive-types.ts";
export { Keyring } from "../encryption/keyring.ts";
export { BackupError } from "../errors.ts";
export { named } from "../flags/recurring.ts";
export { checkEmpty } from "../flags/typed.ts";
export { FlagValues } from "../flags/values.ts";
export { type Job, Steps, uriOf } from "../job.ts";
export { soleCluster } from "../look-up/names.ts";
export { readGraph } from "../look-up/target.ts";
export { assertKey, clusterPrefix } from "../object-keys.ts";
export type { BackupChoice } from "../options.ts";
export { assertMatches, assertSpace, fetchSnapshot } from "../restore/fetch.ts";
export { findSource } from "../restore/source.ts";
export { destinationFrom, openDestination } from "../storage/destination.ts";
export { decompressed } from "../stream.ts";
export { ArchiveClock } from "./clock.ts";
export {
  type ClusterIds,
  idsOf,
  type OwnHistories,
  type OwnSearch,
  ownHistories,
} from "./own-histories.ts";
export { type LoggedSpan, loggedSpans } from "./spans.ts";
