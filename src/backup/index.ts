/** Backup and restore Jobs: storages, manifests, what a Job does and what it reports. */

export { BackupError, type BackupErrorCode } from "./errors.ts";
export {
  type ArtifactName,
  artifactKey,
  artifactOfManifest,
  clusterPrefix,
  manifestKey,
  parseArtifactKey,
} from "./keys.ts";
export { type LoggedProgress, loggedProgress } from "./progress.ts";
export { encodeReport, isBackupErrorCode, parseJobReport, reportBytesMax } from "./report.ts";
export {
  type DestinationOptions,
  destinationFlags,
  destinationFrom,
  type FlagValues,
  openDestination,
} from "./storage/destination.ts";
export type {
  Destination,
  JobReport,
  Manifest,
  ObjectWriter,
  StoredObject,
  WantedAccess,
} from "./types.ts";
