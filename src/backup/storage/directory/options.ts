/** The settings of a storage in a directory. */

/** In a resource. */
export interface VolumeFields {
  readonly claimName: string;
  /** Folder in the volume, without a leading slash. */
  readonly subPath?: string;
}

/** In the Job. */
export interface DirectoryOptions {
  readonly kind: "directory";
  /** Absolute path, in a mounted volume. It is made when something is written. */
  readonly directory: string;
  /** The name in reports, such as pvc://claim/subPath. Default: file://<directory>. */
  readonly uri?: string;
}
