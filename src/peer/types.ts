// Options, callbacks and routes of the peer transport.

import type { Message } from "../core/raft/index.ts";
import type { ClusterId, MemberId } from "../core/types.ts";
import type { Clock, Faults, Logger } from "../ports/index.ts";
import type { TlsContexts } from "../tls/index.ts";

/** How this member identifies itself in request headers. */
export interface PeerIdentity {
  readonly localId: MemberId;
  readonly clusterId: ClusterId;
  /** Sent in X-PeerURLs, so that a member that does not know this one can reply. */
  readonly peerURLs: readonly string[];
  /** X-Server-Version, e.g. 3.7.4. */
  readonly serverVersion: string;
  /** X-Min-Cluster-Version, e.g. 3.0.0. */
  readonly minClusterVersion: string;
  /** What the data began with, as far as this member knows. An installed snapshot changes it. */
  readonly beginning?: () => {
    /** X-Quoin-First-Revision. */
    readonly firstRevision?: number | undefined;
    /** X-Quoin-First-State: `part=checksum&part=checksum`. An empty part has the checksum 0. */
    readonly firstState?: string | undefined;
  };
  /** Whether the cluster has quotas. A peer that would ignore them is then kept away. */
  readonly hasQuotas?: () => boolean;
}

/** Callbacks from the transport to the server. */
export interface PeerHandler {
  /**
   * Messages that arrived in this turn of the loop, in order per sender, to be stepped into Raft.
   * Entries' data are views of network buffers: they may be kept, never written. A MsgSnap comes
   * after its receiveSnapshot has resolved.
   */
  onMessages(messages: Message[]): void;
  /** Whether the member was removed from the cluster. Its streams are rejected with 410. */
  isRemoved(id: MemberId): boolean;
  /** A message to this member was dropped: Raft probes it again. At most once per turn and member. */
  onUnreachable(id: MemberId): void;
  /** A snapshot transfer ended. `ok` means that the member received and accepted all of it. */
  onSnapshotSent(id: MemberId, ok: boolean): void;
  /**
   * Opens the database to send with a MsgSnap. The returned `message` is sent instead of the given
   * one, and its snapshot may be newer. A rejection counts as a failed transfer.
   */
  openSnapshot(message: Message): Promise<SnapshotToSend>;
  /**
   * Stores a peer's database durably, and resolves when the MsgSnap may be passed to Raft. On
   * rejection the sender gets an error and retries. Iterating `body` throws if the sender
   * disconnects.
   */
  receiveSnapshot(
    message: Message,
    body: AsyncIterable<Uint8Array>,
    form: SnapshotForm,
  ): Promise<void>;
  /** A peer says that we were removed from the cluster: the server stops. May come repeatedly. */
  onRemoved(): void;
  /** This member has closed the last stream from it, as the end of its process does. Silence is not reported. */
  onHungUp?(id: MemberId): void;
}

/** A copy of Quoin's files has a path of its own, so that etcd and older releases cannot take it for a bbolt file. */
export const snapshotPaths = { bolt: "/raft/snapshot", copy: "/raft/quoin-copy" } as const;
export type SnapshotForm = keyof typeof snapshotPaths;

/** A database to send. It is read once, in order. */
export interface SnapshotToSend {
  readonly message: Message;
  /** Default: bolt. */
  readonly form?: SnapshotForm;
  /** Exact size of the database; a source that ends early or late breaks the transfer. */
  readonly sizeBytes: number;
  readonly chunks: AsyncIterable<Uint8Array>;
  /** Aborting cancels the transfer, which then counts as failed. */
  readonly signal?: AbortSignal;
  /** Called once, after success or failure, to release the database view. */
  close(): void | Promise<void>;
}

/** Counters of etcd's rafthttp metrics; every method must be cheap. */
export interface PeerMetrics {
  sent(to: MemberId, bytes: number): void;
  received(from: MemberId, bytes: number): void;
  sendFailed(to: MemberId): void;
  receiveFailed(from: MemberId | undefined): void;
  /** A peer became active or inactive. */
  activity(id: MemberId, active: boolean): void;
  roundTrip(to: MemberId, seconds: number): void;
  snapshotSent(to: MemberId, ok: boolean, seconds: number): void;
  snapshotReceived(from: MemberId, ok: boolean, seconds: number): void;
}

/** Timeouts and intervals, with defaults in parentheses. They follow etcd where it has one. */
export interface PeerTimes {
  /** Timeout of a connection attempt (1000). etcd adds the election timeout. */
  readonly dialTimeoutMs: number;
  /** Close a stream after this long without incoming data (5000). It also bounds a connected dial. */
  readonly readTimeoutMs: number;
  /** Close a full stream that has taken no byte for this long (5000). */
  readonly writeTimeoutMs: number;
  /** Delay before the first redial (100). It doubles up to `dialRetryMaxMs`. */
  readonly dialRetryMs: number;
  readonly dialRetryMaxMs: number;
  /** The longest redial delay while a certificate is rejected (5000). */
  readonly refusedRetryMaxMs: number;
  /** Interval between round-trip measurements (4000). */
  readonly probeIntervalMs: number;
  /**
   * Idle timeout of keep-alive connections for posts and probes (4500). It is longer than the probe
   * interval and shorter than etcd's server-side timeout of 5000.
   */
  readonly keptIdleMs: number;
  /** A snapshot transfer without progress is given up after this (120000). */
  readonly snapshotIdleMs: number;
}

export interface PeerLimits {
  /** Messages that may wait for one stream (4096). */
  readonly queuedMessages: number;
  /** Bytes that may wait for one stream, the kernel's buffers not counted (64 MiB). */
  readonly queuedBytes: number;
  /** Messages that may wait for the pipeline (64) and posts in flight (4). */
  readonly pipelineMessages: number;
  readonly pipelinePosts: number;
  /** Largest message accepted (512 MiB on streams, as etcd). */
  readonly messageBytes: number;
  /** Largest MsgSnap envelope accepted (64 MiB). */
  readonly snapshotMessageBytes: number;
}

export interface TransportOptions {
  readonly identity: PeerIdentity;
  readonly handler: PeerHandler;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Only `raftDropHeartbeat` is hit here, once per message received by stream. */
  readonly faults?: Faults;
  readonly metrics?: PeerMetrics;
  readonly times?: Partial<PeerTimes>;
  readonly limits?: Partial<PeerLimits>;
  /** How https peers are dialled. */
  readonly tls?: TlsContexts | undefined;
  /** The address of this machine that peers are dialled from; undefined: the system's choice. */
  readonly localAddress?: string | undefined;
}

/** The server's response to a PeerRequest. */
export interface PeerReply {
  readonly status: number;
  readonly contentType: string;
  readonly body: string | Uint8Array;
}

/** A request on the peer port that the server answers. */
export interface PeerRequest {
  readonly method: string;
  /** Without the query. */
  readonly path: string;
  readonly query: URLSearchParams;
  /** The Authorization header: an auth token, where there is one. */
  readonly authorization: string | undefined;
  /** The whole body; requests above the route's limit were refused with 413. */
  readonly body: Uint8Array;
  /** `ended` turns true when the peer has closed the connection. */
  readonly caller: { readonly ended: boolean };
}

export type PeerRoute = (request: PeerRequest) => PeerReply | Promise<PeerReply>;

/**
 * The server's routes on the peer port. The listener checks method, body size and cluster id first,
 * and adds X-Etcd-Cluster-ID to every reply. A missing route returns 404.
 */
export interface PeerRoutes {
  /** GET /members: JSON of core/membership's membersJson. */
  readonly members?: PeerRoute;
  /** POST /members/promote/<decimal id>. */
  readonly promote?: (id: MemberId, request: PeerRequest) => PeerReply | Promise<PeerReply>;
  /** GET /members/hashkv with a JSON HashKVRequest as body. */
  readonly hashKv?: PeerRoute;
  /** POST /leases: LeaseKeepAliveRequest (renewal at the leader). */
  readonly leases?: PeerRoute;
  /** POST /leases/internal: leasepb.LeaseInternalRequest (time to live at the leader). */
  readonly leasesInternal?: PeerRoute;
  /** GET /version. */
  readonly version?: PeerRoute;
  /** GET /downgrade/enabled. */
  readonly downgradeEnabled?: PeerRoute;
  /** POST /quoin/leases: several renewals at the leader. */
  readonly leaseBatch?: PeerRoute;
  /** POST /quoin/v2/writes: v2 writes that another member forwards to the leader. */
  readonly v2Writes?: PeerRoute;
}
