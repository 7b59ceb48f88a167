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
export { encodeReport, parseJobReport, reportBytesMax } from "./report.ts";
export {
  type BackupDestination,
  type DestinationOptions,
  destinationFlags,
  destinationFrom,
  openDestination,
  parseStorageUri,
  storageOf,
  uriForms,
} from "./storage/destination.ts";
export { below, caMount, claimMount } from "./storage/kind.ts";
export type {
  Destination,
  JobReport,
  Manifest,
  ObjectWriter,
  StoredObject,
  WantedAccess,
} from "./types.ts";
