// Sends and receives the Raft messages of one member.

import type { IncomingMessage, ServerResponse } from "node:http";
import type { Message } from "../core/raft/index.ts";
import type { MemberId } from "../core/types.ts";
import { hexId, noMember } from "../core/types.ts";
import { Peer, type PeerEvents, Remote } from "./peer.ts";
import { Receiver } from "./receiver.ts";
import { fillSettings, type Settings } from "./settings.ts";
import type { TransportOptions } from "./types.ts";

/** Limit on members known only from request headers or a join. Further ones are ignored. */
const remotesMax = 64;

/**
 * Never blocks or throws on a network failure: the message is dropped and the peer is reported
 * unreachable. Dialling starts with `addPeer`. Received messages are delivered as they are read.
 */
export class Transport {
  readonly #settings: Settings;
  readonly #receiver: Receiver;
  readonly #events: PeerEvents;
  readonly #peers = new Map<MemberId, Peer>();
  readonly #remotes = new Map<MemberId, Remote>();
  readonly #unreachable = new Set<MemberId>();
  #closed = false;

  constructor(options: TransportOptions) {
    const settings = fillSettings(options);
    this.#settings = settings;
    this.#events = {
      messages: (messages) => this.#take(messages),
      unreachable: (id) => this.#reportUnreachable(id),
      removed: () => {
        if (!this.#closed) settings.handler.onRemoved();
      },
      hungUp: (id) => {
        if (!this.#closed) settings.handler.onHungUp?.(id);
      },
    };
    this.#receiver = new Receiver(settings, {
      // In a callback of its own, because the receiver would catch a fatal error of Raft.
      messages: (messages) => settings.clock.soon(() => this.#take(messages)),
      senderUrls: (id, urls) => this.addRemote(id, urls),
      attach: (kind, from, response) => {
        const peer = this.#peers.get(from);
        if (peer === undefined) return false;
        response.writeHead(200, { "Transfer-Encoding": "chunked" });
        response.flushHeaders();
        peer.attach(kind, response);
        return true;
      },
    });
  }

  /** Connects to a member. Does nothing for a known peer or the local member. */
  addPeer(id: MemberId, urls: readonly string[]): void {
    if (this.#closed || this.#peers.has(id) || id === this.#settings.identity.localId) return;
    this.#dropRemote(id);
    const peer = new Peer(id, urls, this.#settings, this.#events);
    this.#peers.set(id, peer);
    peer.start();
    this.#settings.logger.info("added remote peer", {
      "remote-peer-id": hexId(id),
      "remote-peer-urls": urls,
    });
  }

  /** New URLs for a known peer; its streams are dialled again there. */
  updatePeer(id: MemberId, urls: readonly string[]): void {
    this.#peers.get(id)?.update(urls);
  }

  /** Closes the connections to a member and forgets it. */
  removePeer(id: MemberId): void {
    this.#dropRemote(id);
    const peer = this.#peers.get(id);
    if (peer === undefined) return;
    this.#peers.delete(id);
    peer.close();
    this.#settings.logger.info("removed remote peer", { "removed-remote-peer-id": hexId(id) });
  }

  /**
   * Adds a member that is not in the local membership yet. Until `addPeer` it is reached by POST.
   */
  addRemote(id: MemberId, urls: readonly string[]): void {
    if (this.#closed || this.#peers.has(id) || this.#remotes.has(id)) return;
    if (id === this.#settings.identity.localId || this.#remotes.size >= remotesMax) return;
    this.#remotes.set(id, new Remote(id, urls, this.#settings, this.#events));
  }

  /**
   * Sends messages, in order per peer. They are written before this returns, unless a socket is
   * full. A MsgSnap goes through the SnapshotSender.
   */
  send(messages: readonly Message[]): void {
    if (this.#closed) return;
    for (const m of messages) {
      if (m.to === noMember) continue;
      const way = this.#peers.get(m.to) ?? this.#remotes.get(m.to);
      if (way !== undefined) way.send(m);
      else this.#settings.logger.debug("ignored message send request; unknown remote peer target");
    }
    for (const peer of this.#peers.values()) peer.flush();
  }

  /** When the peer became connected (Clock.nowMs). Undefined while it is disconnected. */
  activeSince(id: MemberId): number | undefined {
    return this.#peers.get(id)?.activeSince;
  }

  dialledBy(): MemberId[] {
    return [...this.#peers].filter(([, peer]) => peer.hasDialled).map(([id]) => id);
  }

  /** Number of peers connected now. */
  activePeers(): number {
    return [...this.#peers.values()].filter((p) => p.activeSince !== undefined).length;
  }

  /** Answers a request below /raft; false when the path is not the transport's. */
  handle(path: string, request: IncomingMessage, response: ServerResponse): boolean {
    if (path !== "/raft" && !path.startsWith("/raft/")) return false;
    if (this.#closed) response.destroy();
    else this.#receiver.handle(path, request, response);
    return true;
  }

  /** Closes every connection; afterwards no callback runs and no timer is left. */
  close(): void {
    this.#closed = true;
    for (const p of [...this.#peers.values(), ...this.#remotes.values()]) p.close();
    this.#peers.clear();
    this.#remotes.clear();
    this.#unreachable.clear();
  }

  #dropRemote(id: MemberId): void {
    this.#remotes.get(id)?.close();
    this.#remotes.delete(id);
  }

  #take(messages: Message[]): void {
    const { handler } = this.#settings;
    const kept = messages.filter((m) => !handler.isRemoved(m.from));
    if (kept.length > 0 && !this.#closed) handler.onMessages(kept);
  }

  /** Reports in a callback of its own, because `send` may be the caller. */
  #reportUnreachable(id: MemberId): void {
    const isScheduled = this.#unreachable.size > 0;
    this.#unreachable.add(id);
    if (isScheduled) return;
    this.#settings.clock.soon(() => {
      const ids = [...this.#unreachable];
      this.#unreachable.clear();
      if (!this.#closed) for (const each of ids) this.#settings.handler.onUnreachable(each);
    });
  }
}
