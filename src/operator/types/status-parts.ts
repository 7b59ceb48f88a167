/**
 * The parts of a status that are not generated. They are copies of a spec's fields, which the CRDs
 * store without a schema, and reports of the backup programs.
 */
import type {
  ArchiverStatus,
  ArchiveTarget,
  BackupDestination,
  StandbyStatus,
} from "../../backup/index.ts";
import type { BootstrapRestore, ClientTls, SourceLocation, TlsMode } from "./generated/spec.ts";

/** A stored Quoin backup with its manifest next to it, or an etcd snapshot file. */
export interface RestoreLocation extends BackupDestination {
  /** Key below the prefix, or path below the subPath. */
  readonly key: string;
  /** sha256:<hex> of the stored bytes; default: what the manifest says. */
  readonly checksum?: string;
}

/**
 * The operator's copy of the restore's settings in status.transition, from which it builds the seed
 * Job.
 *
 * The location has a `key`, except for a standby, which follows a whole archive and not one file.
 * For a standby, the field `standby` is only a marker and is always `{}`. The operator reads
 * `promote` and `takeOver` from the spec, so that setting them changes no digest of this copy, and
 * the running Job is not replaced.
 */
export interface LatchedRestore extends Omit<BootstrapRestore, "ifNoBackup"> {
  readonly source: ArchiveTarget & { readonly location: SourceLocation };
}

/**
 * The part of spec.tls.client or spec.tls.peer that says where certificates come from: the operator's
 * CA, a cert-manager issuer, or the user's Secrets.
 */
export type TlsSource = { readonly mode: TlsMode } & Pick<
  ClientTls,
  "issuerRef" | "secretRef" | "clientSecretRef" | "applicationSecretRef"
>;

/**
 * What a port accepts. The stages `Both...` accept plain text and TLS, and end with the scheme of
 * the members' own URLs.
 */
export type TlsStage = "Plain" | "BothPreferPlain" | "BothPreferTLS" | "TLS";

/** How the members serve one port. */
export interface TlsSetting {
  readonly stage: TlsStage;
  /** The source of the certificates that members and the operator present. */
  readonly source: TlsSource;
  /** A source that is trusted already, and signs next. */
  readonly next?: TlsSource | undefined;
  /** A source that signed before, and is still trusted. */
  readonly former?: TlsSource | undefined;
}

/**
 * status.standby, which the operator reads from the log of the standby's pod. In state Starting no
 * pod reports, and the other fields keep the last reported values.
 */
export interface ClusterStandby extends Omit<StandbyStatus, "state"> {
  readonly state: StandbyStatus["state"] | "Starting";
}

/**
 * The last report of the archiver, which is the pod of spec.continuous. It stays when that pod or
 * the cluster is gone.
 */
export interface ArchiveStatus extends Omit<ArchiverStatus, "state" | "problem" | "upkeepFacts"> {
  /** The age of `completeTime`. It is absent while the cluster is hibernated. */
  readonly lagSeconds?: number;
}

/** A search for earlier data, as an operator before 0.17 has stored it in status.emptyStart. */
export interface EarlierSearch {
  readonly uri: string;
  readonly result: string;
}
