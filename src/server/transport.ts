/** The interfaces between a member and its connections to other members. */
import type { Message } from "../core/raft/index.ts";
import type { MemberId } from "../core/types.ts";

/** Sends Raft messages; src/peer's Transport, or the simulator's network. */
export interface Transport {
  /** Connects to a member. Does nothing if the member is already a peer. */
  addPeer(id: MemberId, peerUrls: readonly string[]): void;
  updatePeer(id: MemberId, peerUrls: readonly string[]): void;
  removePeer(id: MemberId): void;
  /** Adds a member learned from peers, so that it can be answered before the log contains it. */
  addRemote(id: MemberId, peerUrls: readonly string[]): void;
  /** Never blocks; what cannot be sent is dropped and reported by onUnreachable. */
  send(messages: readonly Message[]): void;
  /** The `Clock.nowMs` at which the member connected. Undefined while it is disconnected. */
  activeSince(id: MemberId): number | undefined;
  /** The peers that have a stream open to this member. Only a real network has directions. */
  dialledBy?(): MemberId[];
}

/** etcd's bbolt file, or a copy of the sender's files (snapshots/copy.ts). */
export type SnapshotForm = "bolt" | "copy";

/** A database on its way to a member that has fallen behind; read once, in order. */
export interface OutgoingSnapshot {
  /** MsgSnap with the metadata of the state that the chunks carry. */
  readonly message: Message;
  readonly form: SnapshotForm;
  readonly sizeBytes: number;
  readonly chunks: AsyncIterable<Uint8Array>;
  /** Aborted to cancel the transfer. Raft then requests a new snapshot. */
  readonly signal: AbortSignal;
  /** Called exactly once, on success or failure. */
  close(): Promise<void>;
}

/** The callbacks of a transport. Member implements them. */
export interface TransportHandler {
  onMessages(messages: Message[]): void;
  isRemoved(id: MemberId): boolean;
  onUnreachable(id: MemberId): void;
  /** Member `id` has closed its streams, as the end of its process does. */
  onHungUp(id: MemberId): void;
  onSnapshotSent(id: MemberId, ok: boolean): void;
  openSnapshot(message: Message): Promise<OutgoingSnapshot>;
  receiveSnapshot(
    message: Message,
    body: AsyncIterable<Uint8Array>,
    form?: SnapshotForm,
  ): Promise<void>;
  onRemoved(): void;
}

/** Asks another member over HTTP on its peer URL; rejects when there is no answer. */
export type AskPeer = (
  url: string,
  question: {
    readonly method: "GET" | "POST";
    readonly path: string;
    readonly headers?: Readonly<Record<string, string>>;
    readonly body?: Uint8Array;
    readonly timeoutMs: number;
    /** Keeps the connection open for the next request. */
    readonly keepAlive?: boolean;
  },
) => Promise<PeerAnswer>;

export interface PeerAnswer {
  readonly status: number;
  /** Names in lower case. */
  readonly headers: Readonly<Record<string, string | undefined>>;
  readonly body: Uint8Array;
}
