/**
 * The calls that the operator makes to members. Each call names the endpoint to use.
 * Terms: src/operator/DESIGN.md#terms
 */
import type { WantedAccess } from "../../backup/index.ts";

interface EtcdMember {
  /** Hexadecimal. */
  readonly id: string;
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly learner: boolean;
}

export interface EtcdMemberList {
  /** Hexadecimal. */
  readonly clusterId: string;
  readonly members: readonly EtcdMember[];
}

/** The end of a member's durable log. Quoin reports it, etcd does not. */
export interface MemberLogPosition {
  readonly lastLogTerm: number;
  readonly lastLogIndex: number;
  readonly revision: number;
}

/** Space on the file system that holds a member's data. Older members do not report it. */
export interface MemberDiskSpace {
  readonly diskFreeBytes: number;
  readonly diskSizeBytes: number;
}

/** Only releases that can serve plain text and TLS on one port report this. */
interface MemberClientPort {
  /** The addresses of recent clients without TLS, if the port serves both. */
  readonly plainClients: readonly string[];
  readonly authEnabled: boolean;
}

export interface EtcdStatus {
  readonly clusterId: string;
  readonly memberId: string;
  /** Absent without a leader. */
  readonly leader?: string;
  readonly learner: boolean;
  /** Quoin's version if the member reports it, otherwise the etcd version. */
  readonly version: string;
  readonly raftTerm: number;
  readonly raftIndex: number;
  /** Revision of the key-value store. */
  readonly revision?: number;
  /** Absent for a learner that the operator can reach only without a login. */
  readonly dbSizeBytes?: number;
  /** `dbSizeBytes` without etcd's free pages. */
  readonly dbUsedBytes?: number;
  /** The ids of the peers that have a stream open to this member. Older members do not report it. */
  readonly dialledBy?: readonly string[];
  readonly alarms: readonly ("NOSPACE" | "CORRUPT")[];
  /** Keys and leases have filled the member's memory, which is one cause of NOSPACE. */
  readonly memoryFull?: boolean;
  /** A handover has closed the cluster, so the member is not ready. */
  readonly closed?: boolean;
  readonly log?: MemberLogPosition;
  readonly disk?: MemberDiskSpace;
  readonly clientPort?: MemberClientPort;
  readonly snapshotCopy?: MemberSnapshotCopy;
  /** The revision at which this process last compacted for the quota, or 0. Older versions omit it. */
  readonly quotaCompactedRevision?: number;
  /** Absent for a healthy member, and in versions before 0.6. */
  readonly sick?: MemberSickness;
}

/** What a member finds wrong with itself. A later version may name other causes. */
interface MemberSickness {
  readonly cause: string;
  /** For how long, by the member's own clock. */
  readonly seconds: number;
  /**
   * The member rejects its clients, so that they move to the other members. `out` is the released
   * name in /quoin/log.
   */
  readonly out: boolean;
}

/** How far a member is with a snapshot of the leader. `totalBytes` is 0 if it does not know them. */
interface MemberSnapshotCopy {
  readonly step: string;
  readonly doneBytes: number;
  readonly totalBytes: number;
  readonly seconds: number;
}

/**
 * "notYet" is not an error: retry later. A learner may still be catching up, or the members may
 * have been connected for less than five seconds (etcd's strict reconfiguration check).
 */
export type ChangeResult = "done" | "notYet";

/** The replicated record of a cluster's last handover. */
export interface HandoverRecord {
  readonly phase: "None" | "Prepared" | "Closed" | "Reopened";
  readonly id: string;
  /** Empty if the operator has closed the cluster itself. */
  readonly standby: string;
  /** The entry that set the record, and the store's revision after it. */
  readonly index: number;
  readonly revision: number;
}

/** A quota by prefix. A limit of 0 is none. */
export interface MemberQuota {
  readonly prefix: string;
  readonly eachChild: boolean;
  readonly bytes: number;
  readonly keys: number;
  readonly reportOnly: boolean;
}

/** The members' quotas by key prefix. */
export interface QuotaList {
  /** A rule has been set at least once, so versions before 0.8 refuse this data. */
  readonly isOn: boolean;
  readonly rules: readonly MemberQuota[];
}

/** TLS settings for dialling a member, in PEM. Its certificate must be valid for `serverName`. */
export interface DialTls {
  readonly ca: string;
  /** This and `key` are empty if there is no client certificate. */
  readonly cert: string;
  readonly key: string;
  readonly serverName: string;
}

/** The user that the operator logs in as. */
export interface MemberUser {
  readonly name: string;
  readonly password: string;
}

/** What the operator changes on a running seed. */
export interface SeedChanges extends WantedAccess {
  readonly deletedUsers: readonly string[];
}

/** The users of a restored seed. */
export interface SeedAccess {
  /** Authentication and the operator's users are as wanted. */
  readonly isPrepared: boolean;
  /** The users that are not the operator's. */
  readonly others: readonly string[];
}

/** What an import must know about an old member beyond its status. */
export interface SourceSurvey {
  /** The number of keys under the prefix that Quoin reserves, mainly for the data of the v2 API. */
  readonly reservedKeys: number;
  /** Known only if the member serves the v2 API. Otherwise the first learner finds them. */
  readonly hasV2Keys: boolean;
  /** It has TLS, and accepts clients without a certificate. */
  readonly isCertificateOptional: boolean;
  /** The names in its certificate. */
  readonly hosts: readonly string[];
}

export interface DigestRequest {
  readonly revision: number;
  /**
   * The member is an etcd, so the operator reads all keys and computes the digest. A Quoin member
   * computes it itself.
   */
  readonly isOld: boolean;
  readonly timeoutMs: number;
}

/** The member rejected the operator's credentials. `message` is the member's error text. */
export class AccessDenied extends Error {
  override readonly name = "AccessDenied";
}

/** All calls reject when the member does not answer or refuses. Ids are hexadecimal. */
export interface EtcdAdmin {
  /**
   * Returns an admin with its own credentials and connections, one for each `key`. An import's spec
   * may name any URL, including that of another cluster's member. With a shared admin, the import
   * would use or replace that cluster's login.
   */
  isolated(key: string): EtcdAdmin;
  /**
   * Sets the credentials for an endpoint. Call it before the first request. Undefined `tls` means
   * plain text.
   */
  secure(endpoint: string, tls: DialTls | undefined, user?: MemberUser): void;
  /** AccessDenied does not prove a quorum here, because the member answers without its peers. */
  status(endpoint: string, signal: AbortSignal): Promise<EtcdStatus>;
  /**
   * Linearizable, so an answer proves a quorum. So does AccessDenied, because the member completes
   * the read before it checks permissions.
   */
  memberList(endpoint: string, signal: AbortSignal): Promise<EtcdMemberList>;
  /** Also succeeds if a member with this peer URL exists already. */
  memberAddLearner(endpoint: string, peerUrl: string, signal: AbortSignal): Promise<ChangeResult>;
  memberPromote(endpoint: string, id: string, signal: AbortSignal): Promise<ChangeResult>;
  /** Also succeeds if the member was removed already. */
  memberRemove(endpoint: string, id: string, signal: AbortSignal): Promise<ChangeResult>;
  memberUpdate(
    endpoint: string,
    id: string,
    peerUrl: string,
    signal: AbortSignal,
  ): Promise<ChangeResult>;
  /** `endpoint` is the leader's. */
  moveLeader(endpoint: string, id: string, signal: AbortSignal): Promise<void>;
  /** Linearizable. Members that are too old for a handover have none. */
  handover(endpoint: string, signal: AbortSignal): Promise<HandoverRecord>;
  /**
   * Raises the cluster's revision to at least `revision`, by closing and reopening it. A call that
   * does not return "done" may leave the cluster closed, and must be repeated.
   */
  raiseRevision(endpoint: string, revision: number, signal: AbortSignal): Promise<ChangeResult>;
  /**
   * Closes the cluster to clients, without a standby that takes over. `after` is the `index` of the
   * handover record that the caller has read. Returns "notYet" if the record has changed since, or
   * if a member is too old or down.
   */
  closeCluster(
    endpoint: string,
    id: string,
    after: number,
    signal: AbortSignal,
  ): Promise<ChangeResult>;
  /** Linearizable. Rejects with AccessDenied without the role root. */
  quotas(endpoint: string, signal: AbortSignal): Promise<QuotaList | "unsupported">;
  /** A rule without a limit is removed. */
  setQuota(endpoint: string, rule: MemberQuota, signal: AbortSignal): Promise<void>;
  /** Hash of the keyspace's history from the member's last compaction up to `revision`. */
  hashKV(
    endpoint: string,
    revision: number,
    signal: AbortSignal,
    timeoutMs?: number,
  ): Promise<{ readonly hash: number; readonly compactRevision: number }>;
  /**
   * A checksum of the member's keys at a revision. An import compares members by it, because HashKV
   * would stop an etcd member's writes. It also works on a learner.
   */
  digest(endpoint: string, request: DigestRequest, signal: AbortSignal): Promise<number>;
  /**
   * Reads what an import must know of an old member. Rejects with AccessDenied unless the operator
   * has the role root.
   */
  survey(endpoint: string, signal: AbortSignal): Promise<SourceSurvey>;
  /** Rejects with AccessDenied if neither the password nor the certificate has the role root. */
  seedAccess(endpoint: string, wanted: WantedAccess, signal: AbortSignal): Promise<SeedAccess>;
  /** Makes the changes after which `seedAccess` reports the seed as prepared, and deletes the users. */
  prepareAccess(endpoint: string, wanted: SeedChanges, signal: AbortSignal): Promise<void>;
  /** Closes connections that have not been used recently. */
  tidy(): void;
  close(): void;
}
