/** The storage interface, the manifest and the report that a Job gives the operator. */

import type { BackupErrorCode } from "./errors.ts";

/** A storage of artefacts: a folder of a volume, or a bucket with a prefix. Keys have `/` between their parts. */
export interface Destination {
  /** s3://bucket/prefix or pvc://claim/subPath, for messages and reports. */
  readonly uri: string;
  /**
   * Begins an object of about `sizeBytes`, which is invisible until commit(). Rejects with code
   * AlreadyExists if the key exists.
   */
  create(key: string, options: { readonly sizeBytes: number }): Promise<ObjectWriter>;
  /** The object in pieces. Rejects with code ArtifactMissing. */
  read(key: string): AsyncIterable<Uint8Array>;
  /** Reads an object of at most `maxBytes` into memory. Undefined if it does not exist. */
  readSmall(key: string, maxBytes: number): Promise<Uint8Array | undefined>;
  /** Writes a small object at once, replacing what this program wrote there. */
  writeSmall(key: string, bytes: Uint8Array): Promise<void>;
  /** Objects below `prefix`, in order of their keys, page by page. */
  list(prefix: string): AsyncIterable<StoredObject>;
  delete(key: string): Promise<void>;
  /**
   * Removes multipart uploads begun, or unfinished files last written, more than `olderThanMs` ago
   * below `prefix`. Returns their number. Choose an age that no running Job can reach.
   */
  sweep(prefix: string, olderThanMs: number): Promise<number>;
  close(): void;
}

export interface StoredObject {
  readonly key: string;
  readonly sizeBytes: number;
  readonly modifiedMs: number;
}

export interface ObjectWriter {
  /** Resolves when more may be written (bounded memory). */
  write(chunk: Uint8Array): Promise<void>;
  /** Makes the object visible and durable. */
  commit(): Promise<void>;
  /** Discards everything written. Never rejects. */
  abort(): Promise<void>;
}

/**
 * The authoritative record of an artefact, written after it as `<key>.manifest.json`. An artefact
 * without a readable manifest or claim has no known owner and is never deleted.
 */
export interface Manifest {
  readonly format: "quoin-backup/v1";
  readonly key: string;
  readonly cluster: {
    readonly namespace: string;
    readonly name: string;
    readonly clusterID: string;
  };
  /** EtcdCluster.status.lineage. Retention deletes only backups of its own lineage. */
  readonly lineage: string;
  /** `<namespace>/<name>` of EtcdBackup and, if any, EtcdBackupSchedule. */
  readonly backup: string;
  readonly schedule?: string;
  readonly compression: "none" | "gzip" | "zstd";
  /** Stored bytes and their sha256 in hexadecimal. */
  readonly sizeBytes: number;
  readonly sha256: string;
  /** The snapshot's size before compression, including its trailing sha256. */
  readonly snapshotBytes: number;
  /** From the view that wrote the snapshot. */
  readonly revision: number;
  readonly compactRevision: number;
  readonly hashKV: number;
  readonly quoinVersion: string;
  /** No quorum: acknowledged writes may be missing. */
  readonly possiblyStale: boolean;
  /** RFC 3339. */
  readonly startTime: string;
  readonly completionTime: string;
  /** Set only if the object still existed when this was written. */
  readonly verified?: { readonly kind: "Checksum" | "Restore"; readonly time: string };
  /** Set while a run verifies the object, so that retention skips it. */
  readonly verifying?: { readonly since: string };
}

/** A Job's result, written as JSON to /dev/termination-log. At most 4096 bytes. */
export interface JobReport {
  readonly outcome: "Succeeded" | "Failed";
  /** Set if the Job failed. A newer image may give a code that this release does not know. */
  readonly reason?: BackupErrorCode | "Unexpected";
  readonly message: string;
  /** The manifest of the backup that was stored or restored. */
  readonly manifest?: Manifest;
  readonly uri?: string;
  /** The member that a restore created. */
  readonly restored?: {
    /** Newest revision, the bump included. */
    readonly revision: number;
    /** Hexadecimal. */
    readonly clusterID: string;
    readonly memberID: string;
    /** True if an earlier run had already restored it. */
    readonly found: boolean;
  };
  /** The result of retention. Its problems never fail the Job. */
  readonly pruned?: { readonly deleted: number; readonly kept: number; readonly problem?: string };
  /** Seconds by step. */
  readonly seconds: { readonly [step: string]: number };
}

/** What a restore does about authentication. Its Job gets this as JSON in $BACKUP_ACCESS. */
export interface WantedAccess {
  /** If authentication is on, these users get the role root. So does the user with the password. */
  readonly rootUsers: readonly string[];
  /** Turns authentication on. False leaves it as the backup has it. */
  readonly enable: boolean;
}
